package config

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// MostNodes is the highest number of a node. A node with the number n tries 2n names, so this
// bounds the cost of a typing error.
const MostNodes = 999

// NameOf is the name of node n under this configuration: node1@127.0.0.1.
func (c Config) NameOf(n int) string { return fmt.Sprintf("node%d@%s", n, c.Host) }

// Numbered is the configuration of node n. It is to connect to the nodes 0 to n-1 and the n nodes
// after it: of any two nodes the later one connects to the earlier. Of a launcher's nodes these are
// only those before it that have a port. The launcher names the nodes that it has already started in
// Join, and later ones connect to the others themselves.
func (c Config) Numbered(n int) Config {
	c.Name, c.Join = c.NameOf(n), slices.Clone(c.Join)
	for i := range 2*n + 1 {
		if peer := c.NameOf(i); !c.Routed || i < n && c.Ports[peer] != 0 {
			c.Join = append(c.Join, peer)
		}
	}
	return c
}

// Node reads a node that somebody is to connect to: NUMBER, NODE or either with
// :PORT, which is noted.
func (c *Config) Node(s string) (name string, err error) {
	name, port, hasPort := strings.Cut(s, ":")
	if n, ok := Number(name); ok {
		name = c.NameOf(n)
	}
	if !IsNode(name) {
		return "", fmt.Errorf("%q is not a node: a number, such as 2, a name, such as node2@127.0.0.1, or either with :PORT is expected", s)
	}
	if !hasPort {
		return name, nil
	}
	var n int
	if number(&n, 1, maxPort)(port) != nil {
		return "", fmt.Errorf("%q has no port from 1 to %d", s, maxPort)
	}
	c.Ports[name] = n
	return name, nil
}

// Number reads the number of a node.
func Number(s string) (n int, ok bool) {
	n, err := strconv.Atoi(s)
	return n, err == nil && n >= 0 && n <= MostNodes && s == strconv.Itoa(n)
}

var (
	hostPattern = regexp.MustCompile(`^[\w.-]+$`)
	nodePattern = regexp.MustCompile(`^[\w.-]+@[\w.-]+$`)
)

func isHost(host string) bool { return hostPattern.MatchString(host) }

// IsNode says whether a text is the name of a node, NAME@HOST.
func IsNode(node string) bool { return nodePattern.MatchString(node) }
