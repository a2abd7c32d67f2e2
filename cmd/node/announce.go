package main

import (
	"context"
	"fmt"
	"maps"
	"net"
	"os"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/paxoskv/paxoskv/dist/epmd"
	"github.com/paxoskv/paxoskv/internal/serve/doctor"
)

// One node of a host serves EPMD, so pausing that node would hide the healthy ones from commands.
// On Linux, each node therefore also announces its name and port in the name of an abstract Unix
// socket. The kernel lists these names for the network namespace, and removes them when their
// processes exit. As with EPMD, any local user can announce a name; the handshake authenticates the
// node.

// epmdStallTimeout is how long a command waits for EPMD before it uses the announced ports.
const epmdStallTimeout = 500 * time.Millisecond

// announcementPrefix returns the start of the socket names of the nodes that share this program's
// EPMD port.
func announcementPrefix() string { return fmt.Sprintf("@paxoskv/%d/", epmd.Port()) }

// announce announces the port of a node until ended is closed. If that fails, for example because
// the name is too long, the node is found through EPMD only.
func announce(name string, port uint16, ended <-chan struct{}) {
	if runtime.GOOS != "linux" {
		return
	}
	socket, err := net.ListenPacket("unixgram", fmt.Sprintf("%s%d/%s", announcementPrefix(), port, name))
	if err != nil {
		return
	}
	go func() {
		<-ended
		_ = socket.Close()
	}()
}

// announcedAddresses returns the addresses of the announced nodes by name.
func announcedAddresses() map[string]string {
	table, _ := os.ReadFile("/proc/net/unix") // absent on other systems
	addresses, prefix := make(map[string]string), " "+announcementPrefix()
	for line := range strings.Lines(string(table)) {
		_, announcement, _ := strings.Cut(strings.TrimSpace(line), prefix)
		if port, name, ok := strings.Cut(announcement, "/"); ok {
			addresses[name] = net.JoinHostPort(doctor.Host(name), port)
		}
	}
	return addresses
}

// bypassStalledEPMD sets a.announced if a node to query is announced and its EPMD does not respond.
// If the user has named no nodes, it selects the announced numbered nodes on the configured host.
func (a *remoteCommand) bypassStalledEPMD(ctx context.Context) {
	cfg, named, addresses := a.session.cfg, a.Nodes(), announcedAddresses()
	nodes := slices.DeleteFunc(slices.Sorted(maps.Keys(addresses)), func(name string) bool {
		if len(named) > 0 {
			return !slices.Contains(named, name)
		}
		return !numberedNode.MatchString(name) || doctor.Host(name) != cfg.Host
	})
	if len(nodes) == 0 || len(named) > 0 && cfg.Ports[nodes[0]] != 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, epmdStallTimeout)
	defer cancel()
	if _, err := epmd.Names(ctx, net.JoinHostPort(doctor.Host(nodes[0]), strconv.Itoa(int(epmd.Port())))); err == nil {
		return
	}
	a.announced = true
	if len(named) == 0 {
		a.SetNodes(nodes)
	}
}

// useAnnouncedAddress makes the next connection to node use its announced address, if it has one.
// The address is read each time, because a node that restarts gets another port.
func (a *remoteCommand) useAnnouncedAddress(node string) {
	if !a.announced || a.Reaches(node) || a.session.cfg.Ports[node] != 0 {
		return
	}
	if address, ok := announcedAddresses()[node]; ok {
		a.Wire.SetAddress(node, address)
	}
}
