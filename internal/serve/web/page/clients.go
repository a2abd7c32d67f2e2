package page

import (
	"cmp"
	"slices"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/serve/doctor"
)

// maxClients is the number of client nodes that the page lists.
const maxClients = 20

// client is a node that does not run the store, and is connected to it or has keys tied to it.
type client struct {
	Name string `json:"name"`
	// Connections is the number of store nodes that report a connection to the client.
	Connections int `json:"connections"`
	// Tied is the number of keys that are tied to the node or to its processes.
	Tied int64 `json:"tied"`
}

// clientsOf returns the client nodes, in descending order of their tied keys.
func clientsOf(f *doctor.Facts, stores []node, tied []status.Number) []client {
	byName := make(map[string]client)
	for _, t := range tied {
		byName[t.Name] = client{Tied: t.Value}
	}
	for _, n := range f.Nodes {
		if n.Report == nil {
			continue
		}
		for _, p := range n.Report.Peers {
			if p.Connected && !p.Store {
				c := byName[p.Node]
				c.Connections++
				byName[p.Node] = c
			}
		}
	}
	for _, n := range stores { // a store node looks like a client until its first message
		delete(byName, n.Name)
	}
	clients := make([]client, 0, len(byName))
	for name, c := range byName {
		c.Name = name
		clients = append(clients, c)
	}
	slices.SortFunc(clients, func(a, b client) int { return cmp.Or(cmp.Compare(b.Tied, a.Tied), cmp.Compare(a.Name, b.Name)) })
	return clients
}
