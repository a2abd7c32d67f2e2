package config

import (
	"fmt"
	"net"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/paxoskv/paxoskv/internal/base/ergoext"
)

// MostNodes is the highest node number. Node n dials 2n names, so this bounds the cost of a typo.
const MostNodes = 999

// NameOf returns the name of node n, such as node1@127.0.0.1.
func (c Config) NameOf(n int) string { return fmt.Sprintf("node%d@%s", n, c.Host) }

// Numbered returns the configuration of node n. The node dials nodes 0 to 2n, so that in every pair
// the higher-numbered node dials the lower. A launcher's node dials only the lower-numbered nodes
// that have a port: the launcher lists the nodes that it has already started in Join, and later
// nodes dial for themselves. Numbers start at 1, so only nodes 1 to n-1 are expected to exist.
func (c Config) Numbered(n int) Config {
	c.Name, c.Join = c.NameOf(n), slices.Clone(c.Join)
	for i := range 2*n + 1 {
		peer := c.NameOf(i)
		if !c.Routed && (i == 0 || i > n) && !slices.Contains(c.Join, peer) {
			c.Guesses = append(c.Guesses, peer)
		}
		if !c.Routed || i < n && c.Ports[peer] != 0 {
			c.Join = append(c.Join, peer)
		}
	}
	return c
}

// Node parses a node number or name, with an optional :PORT, and returns the name. It records the
// port in c.Ports.
func (c *Config) Node(s string) (name string, err error) {
	name, port, hasPort := ergoext.SplitPort(s)
	if n, ok := Number(name); ok {
		name = c.NameOf(n)
	}
	if !IsNode(name) {
		return "", fmt.Errorf("%q is not a node: expected a number such as 2 or a name such as node2@127.0.0.1, optionally with :PORT", s)
	}
	if !hasPort {
		return name, nil
	}
	var n int
	if number(&n, 1, maxPort)(port) != nil {
		return "", fmt.Errorf("%q has an invalid port: expected 1 to %d", s, maxPort)
	}
	c.Ports[name] = n
	return name, nil
}

// Number parses a node number from 0 to MostNodes, without a sign or leading zeros.
func Number(s string) (n int, ok bool) {
	n, err := strconv.Atoi(s)
	return n, err == nil && n >= 0 && n <= MostNodes && s == strconv.Itoa(n)
}

// namePattern matches a host name, and the part of a node's name before the @.
var namePattern = regexp.MustCompile(`^[\w.-]+$`)

func isHost(host string) bool { return namePattern.MatchString(host) || net.ParseIP(host) != nil }

// IsNode reports whether node has the form NAME@HOST. HOST may be an IPv6 address, without
// brackets, as in Erlang.
func IsNode(node string) bool {
	name, host, _ := strings.Cut(node, "@")
	return namePattern.MatchString(name) && isHost(host)
}
