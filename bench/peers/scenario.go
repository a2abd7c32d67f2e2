package main

import (
	"fmt"
	"log"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"time"
)

// A scenario specifies an operation, the number of clients, the nodes that they run on, and the
// network.
type scenario struct {
	operation string
	clients   int
	at        string
	over      network
}

// A network is the topology of a cluster. Either all nodes share the loopback interface, or each
// has its own network namespace (package lan), with a round-trip time of trip between them.
type network struct {
	members int
	trip    time.Duration
	shared  bool
	// down is the number of members that are killed before a scenario. The leader is not among
	// them.
	down int
	// storage is set for the clusters of the storage scenarios, which start with three members.
	storage bool
}

// size describes the number of members, and how many are down.
func (n network) size() string {
	if n.down == 0 {
		return fmt.Sprintf("%d nodes", n.members)
	}
	return fmt.Sprintf("%d of %d nodes", n.members-n.down, n.members)
}

var here, fiveHere = network{members: nodes, shared: true}, network{members: 5, shared: true}

const (
	atLeader   = "leader"
	atFollower = "follower"
	spread     = "spread"
	atOnce     = "at once"
)

func (s scenario) String() string {
	switch {
	case s.changesMembers():
		return fmt.Sprintf("members: %s: %s", s.at, s.operation)
	case s.at == ofStorage:
		return "storage: " + s.operation
	case s.at == ofTyped:
		return "typed: " + s.operation
	case s.at == atOnce && s.over == fiveHere:
		return fmt.Sprintf("%d %s, five members", s.clients, s.operation)
	case s.at == atOnce:
		return fmt.Sprintf("%d %s", s.clients, s.operation)
	case s.at == fromErlang:
		return "Erlang: " + s.what()
	case s.at == overHTTP:
		return "HTTP: " + s.what()
	case s.at == ofEntities:
		return entityScenarioName(s)
	case slices.Contains(fiveLosses, s):
		return "fault: one of five " + s.operation
	case s.at == inPart:
		return "fault: " + s.operation
	case s.isRegional():
		return fmt.Sprintf("%v RTT, all regions: %s", s.over.trip, s.operation)
	case s.over != here && s.over.shared:
		return fmt.Sprintf("%s: %s, %s", s.over.size(), s.what(), s.at)
	case s.over != here:
		return fmt.Sprintf("%v RTT, %s: %s", s.over.trip, s.over.size(), s.what())
	}
	return fmt.Sprintf("%s, %s", s.what(), s.at)
}

// what describes the operation and the number of clients.
func (s scenario) what() string {
	switch {
	case s.operation == ended, s.operation == lost:
		return s.operation
	case s.clients == 1:
		return s.operation + ", 1 client"
	}
	return fmt.Sprintf("%s, %d clients", s.operation, s.clients)
}

// clusters returns all scenarios, grouped by the cluster that they share.
func clusters() [][]scenario {
	var all [][]scenario
	for _, group := range operationGroups {
		all = append(all, scenarios(group...))
	}
	all = append(all, lockScenarios, fiveScenarios, httpScenarios(), erlangCalls(), []scenario{firstPut, aMillion})
	all = append(all, distant...)
	all = append(all, transactionScenarios...)
	for _, s := range slices.Concat(crowds, []scenario{manyMutable}, cuts, losses, fiveLosses) {
		if s != firstPut && s != aMillion {
			all = append(all, []scenario{s})
		}
	}
	return slices.Concat(all, entityScenarios, typedScenarios(), memberScenarios(), storageScenarios)
}

// scenarios returns the scenarios of some operations with three members on loopback. In a contended
// put, each client competes with one client on every other node.
func scenarios(operations ...string) (all []scenario) {
	for _, o := range operations {
		switch o {
		case contended:
			all = append(all, scenario{o, nodes, spread, here}, scenario{o, 63, spread, here})
		case swap:
			all = append(all, oneSwap, scenario{o, 1, atFollower, here}, scenario{o, 64, spread, here})
		case increment:
			all = append(all, manyIncrements)
		case watched:
			all = append(all, manyWatchers)
		case put, read:
			all = append(all, scenario{o, 1, atLeader, here}, scenario{o, 1, atFollower, here},
				scenario{o, 64, atLeader, here}, scenario{o, 64, spread, here})
		case deleted, listed:
			all = append(all, scenario{o, 1, atLeader, here}, scenario{o, 1, atFollower, here}, scenario{o, 64, atLeader, here})
		default:
			all = append(all, scenario{o, 1, atLeader, here}, scenario{o, 64, atLeader, here})
		}
	}
	return all
}

// baseline returns the baseline scenario for s. It can differ from s, because the baseline has no
// ties or swaps.
func (s scenario) baseline() scenario {
	switch s.operation {
	case sharing, tied, swap:
		s.operation = put
	case exited:
		s.operation = deleted
	}
	return s
}

// clientsOf returns the number of clients that run on a node.
func (s scenario) clientsOf(node, leader int) int {
	switch {
	case s.at == spread:
		return (s.clients + s.over.members - 1 - node) / s.over.members
	case s.at == atLeader && node == leader, s.at == atFollower && node == (leader+1)%s.over.members:
		return s.clients
	}
	return 0
}

// prepare brings the cluster into the state in which a scenario starts.
func (c *cluster) prepare(s scenario, o options) error {
	if s.changesMembers() {
		return c.membership.prepare(s)
	}
	if s.at == ofStorage {
		return c.membership.prepareStorage(s)
	}
	if s.at == ofTyped {
		return c.prepareTyped(o.each)
	}
	err := c.killFollowers(s.over.down)
	if err == nil && s.operation == listed {
		err = c.prepareListings(o.listed)
	}
	if err != nil {
		return err
	}
	settled, err := c.settle(o.each)
	if err != nil {
		return err
	}
	if !settled {
		log.Printf("%s, %v: starting although the cluster has not settled", c.store.name, s)
	}
	if s.erasesAtFullSpeed() {
		_, err = c.measure(s, o)
	}
	return err
}

// measure runs a scenario, and profiles it if a profile directory is set.
func (c *cluster) measure(s scenario, o options) (figures, error) {
	switch {
	case s.changesMembers():
		return c.membership.measure(s)
	case s.at == ofStorage:
		return c.membership.measureStorage(s)
	case s.at == fromErlang:
		return c.callFromErlang(s, o.each)
	case s.at == ofEntities:
		return c.measureEntities(s, o)
	case s.at == ofTyped:
		return c.measureTyped(s, o)
	case s.operation == names:
		return c.registerNames("names:at_once", s.clients, o.most)
	case s.operation == agents:
		return c.startAgents(s.clients, o.most)
	case s.operation == filled:
		return c.fillKeys(s.clients)
	case s.operation == weighed:
		return c.weighKeys(s.clients, o.each)
	case s.operation == updated:
		return c.updateOften(s.clients)
	case s.operation == copied:
		return c.copyKeys(s.clients)
	case s.operation == ended, s.operation == lost:
		return c.succeed(s)
	case s.operation == abandoned:
		return c.readAbandoned(o.each)
	case s.at == inPart:
		return c.cut(s)
	}
	leader, err := c.leader()
	if err != nil {
		return figures{}, err
	}
	c.loads++
	orders := make([]order, len(c.processes))
	for i := range orders {
		orders[i].Load = &load{Operation: s.operation, Clients: s.clientsOf(i, leader), For: s.long(o.each), Name: strconv.Itoa(c.loads),
			Keys: o.listed, Writes: i == leader}
		if o.profiles != "" {
			orders[i].Load.Profile = filepath.Join(o.profiles, fmt.Sprintf("%s, %s, node %d.pprof", path.Base(c.store.name), s, i))
		}
	}
	if s.operation == orphans || s.operation == largeOrphans {
		return c.orphan(s, (leader+1)%nodes, orders, o.most)
	}
	if s.at == overHTTP {
		return c.callOverHTTP(s, leader, orders)
	}
	all, err := c.order(orders, s.long(o.each)+patience)
	f := newFigures(add(all))
	if s.locks() {
		recordFairness(&f, s.clients, all)
	}
	if s.isRegional() {
		recordRegions(&f, leader, all)
	}
	if s.operation == contended {
		f[rate] = 0 // the rate is fixed by the clock
	}
	if s.races() && err == nil {
		f[share] = 2 * float64(all[0].Measured.Times.count()) / float64(add(all).Times.count())
		if s.operation == transactRace {
			_, err = c.checkIncrements(orders[0].Load.Name, all)
		}
	}
	if s.operation == increment && err == nil {
		f[share], err = c.checkIncrements(orders[0].Load.Name, all)
	}
	return f, err
}

// long returns the duration of a scenario, given the default duration each.
func (s scenario) long(each time.Duration) time.Duration {
	switch {
	case s.operation == local: // millions of operations per second
		return each / 4
	case s.at == overHTTP && !s.erasesAtFullSpeed(): // so that the disk's speed changes little between two stores
		return each / 3
	case s.over != here && s.races(): // a write takes several round trips
		return 3 * each
	case s.isRegional(): // an operation may take two round trips
		return 2 * each
	case s.over != here && s.clients > 64: // TCP slow start takes several round trips
		return 4 * each
	}
	return each
}

func add(all []answer) measured {
	sum := measured{Times: make(histogram)}
	for _, a := range all {
		sum.Times.merge(a.Measured.Times)
		sum.Rate += a.Measured.Rate
		sum.Waits = append(sum.Waits, a.Measured.Waits...)
		sum.CPU += a.Measured.CPU
		sum.Allocations += a.Measured.Allocations
	}
	return sum
}
