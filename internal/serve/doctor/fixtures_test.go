package doctor_test

import (
	"fmt"
	"slices"
	"time"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/serve/doctor"
)

func name(i int) string { return fmt.Sprintf("node%d@h", i) }

// healthy returns the facts for nodes 1 to n, all connected. The first size nodes are members and
// the rest are spares.
func healthy(n, size int) *doctor.Facts {
	f := &doctor.Facts{Mappers: []doctor.Mapper{{Host: "h", Ports: map[string]int{}}}}
	for i := 1; i <= n; i++ {
		r := &status.Report{Node: name(i), Incarnation: uint64(i), Version: "v1", Wire: 1, Port: 4000 + i, Mapper: 4369,
			Cluster: "abc", Epoch: 3, Size: size, Wished: size, Quorum: true, Voting: i <= size, VacatesSeats: true,
			Buckets:  []string{"PaxosKV"},
			Settings: []status.Number{{Name: "limit key", Value: 9}, {Name: "timing round", Value: 200}},
			Fills:    []status.Fill{{Name: "mailbox of PaxosKV.Cluster", Used: 3, Most: 8192}}}
		for s := 1; s <= min(n, size); s++ {
			r.Seats = append(r.Seats, status.Seat{Node: name(s), Incarnation: uint64(s)})
		}
		for p := 1; p <= n; p++ {
			if p != i {
				r.Peers = append(r.Peers, status.Peer{Node: name(p), Connected: true, Store: true})
			}
		}
		f.Nodes = append(f.Nodes, doctor.Node{Name: name(i), Asked: true, Reach: doctor.Answers, Report: r,
			Doubt: time.Millisecond})
		f.Mappers[0].Ports[name(i)] = 4000 + i
	}
	return f
}

// The remaining helpers inject faults into the facts.

func node(f *doctor.Facts, i int) *doctor.Node { return f.Node(name(i)) }

// gone makes node i fail with reach, and disconnects its peers from it.
func gone(f *doctor.Facts, i int, reach doctor.Reach) {
	n := node(f, i)
	n.Reach, n.Report, n.Address = reach, nil, "h:4000"
	delete(f.Mappers[0].Ports, name(i))
	for k := range f.Nodes {
		if r := f.Nodes[k].Report; r != nil {
			peer(r, i).Connected = false
		}
	}
}

func peer(r *status.Report, i int) *status.Peer {
	at := slices.IndexFunc(r.Peers, func(p status.Peer) bool { return p.Node == name(i) })
	return &r.Peers[at]
}

// cut removes a's connection to b, and also b's connection to a if both is set.
func cut(f *doctor.Facts, a, b int, both bool) {
	peer(node(f, a).Report, b).Connected = false
	if both {
		peer(node(f, b).Report, a).Connected = false
	}
}

// trouble sets the cause of from's failure to connect to to.
func trouble(f *doctor.Facts, from, to int, cause string) {
	p := peer(node(f, from).Report, to)
	p.Connected, p.Trouble, p.Cause = false, "no link", cause
}

// vacate replaces member i by its placeholder in all reports.
func vacate(f *doctor.Facts, i int) {
	for _, n := range f.Nodes {
		if r := n.Report; r != nil {
			r.Seats[i-1] = status.Seat{Node: name(i), Vacated: true}
			r.Voting = r.Voting && r.Node != name(i)
		}
	}
}

func addTombstones(f *doctor.Facts, vacatesSeats bool) {
	for _, n := range f.Nodes {
		if r := n.Report; r != nil {
			r.Counts, r.VacatesSeats = []status.Number{{Name: "tombstones", Value: 700}}, vacatesSeats
		}
	}
}

func noQuorum(f *doctor.Facts) {
	for i := range f.Nodes {
		if r := f.Nodes[i].Report; r != nil {
			r.Quorum = false
		}
	}
}

// another adds a node that no report mentions.
func another(f *doctor.Facts, n doctor.Node) {
	f.Nodes = append(f.Nodes, n)
	slices.SortFunc(f.Nodes, func(a, b doctor.Node) int { return doctor.Compare(a.Name, b.Name) })
}

func fresh(r *status.Report) {
	r.Cluster, r.Epoch, r.Seats, r.Quorum, r.Voting = "", 0, nil, false, false
}

// onlyJoins makes a node an uninitialized one that was started with --no-bootstrap.
func onlyJoins(f *doctor.Facts, i int) {
	fresh(node(f, i).Report)
	node(f, i).Report.DeclinesBootstrap = true
}

// persistent gives all nodes a data directory, except those in inMemory.
func persistent(f *doctor.Facts, inMemory ...int) {
	for i, n := range f.Nodes {
		if n.Report != nil {
			n.Report.Disk = !slices.Contains(inMemory, i+1)
		}
	}
}
