package entities

import (
	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"
)

var singletonScenarios = []scenario{
	{"singleton: handover", singletonHandover},
	{"singleton: crash", singletonCrash},
	{"singleton: failing init", func(s *scene) { singletonCannotStart(s, initFails) }},
	{"singleton: ignore", func(s *scene) { singletonCannotStart(s, initIgnores) }},
	{"singleton: lost key", singletonLosesKey},
}

func (s *scene) standBy(d driver) {
	d.standBy(s.kind)
	s.supervising = append(s.supervising, d)
}

func (s *scene) resign(d driver) {
	d.stop(s.kind)
	s.forget(d)
}

// elect runs the singleton on the first node, and makes the others stand by.
func (s *scene) elect(first driver, others ...driver) {
	s.Helper()
	s.standBy(first)
	s.awaitSingleton(first)
	for _, d := range others {
		s.standBy(d)
	}
}

// ask calls the singleton.
func (s *scene) ask(message string) pending {
	return s.send(s.caller, s.request(opSingleton, "", message))
}

// awaitSingleton waits until the caller finds the singleton on d. It asks only once an instance has
// started there, because ergo does not notice that the process of a call exits.
func (s *scene) awaitSingleton(d driver) {
	s.Helper()
	s.awaitPasses(d, inInit, s.kind, 1)
	await(s, "the node of the singleton", on(d), func() string { return s.ask("node").result() })
}

func (s *scene) singletonName() etf.Term { return etf.Atom(s.kind) }

func (s *scene) singletonKey() etf.Term {
	return etf.Tuple{etf.Atom("paxos_kv_singleton"), s.singletonName()}
}

// The successor starts after terminate has saved.
func singletonHandover(s *scene) {
	s.elect(s.a, s.b)
	s.ask("bump").returns("{ok,1}")
	before := s.ask("token").number()
	require.Zero(s, s.b.passes(inInit, s.kind))
	s.resign(s.a)
	s.awaitSingleton(s.b)
	s.ask("get").returns("{ok,1}")
	require.Greater(s, s.ask("token").number(), before)
}

func singletonCrash(s *scene) {
	s.elect(s.a)
	s.ask("add").returns("{ok,1}")
	s.ask("bump").returns("{ok,2}")
	s.send(s.a, s.request(opSingletonCast, "", "crash")).returns("ok")
	s.awaitPasses(s.a, inInit, s.kind, 2)
	s.awaitSingleton(s.a)
	s.ask("add").returns("{ok,2}")
}

// Each node tries again and again, and its supervisor keeps running. The singleton runs on the
// first node that can start it.
func singletonCannotStart(s *scene, fault point) {
	for _, d := range []driver{s.a, s.b} {
		d.set(fault, s.kind, true)
		s.standBy(d)
	}
	for _, d := range []driver{s.a, s.b} {
		s.awaitPasses(d, inInit, s.kind, 2)
	}
	s.b.set(fault, s.kind, false)
	s.awaitSingleton(s.b)
	s.a.set(fault, s.kind, false)
	s.resign(s.b)
	s.awaitSingleton(s.a)
}

// A node that gets the key back loads what the node in between has saved.
func singletonLosesKey(s *scene) {
	s.elect(s.a, s.b)
	s.ask("add").returns("{ok,1}")
	s.a.set(initFails, s.kind, true)
	s.erase(s.singletonKey())
	s.awaitSingleton(s.b)
	s.ask("add").returns("{ok,2}")
	s.a.set(initFails, s.kind, false)
	s.resign(s.b)
	s.awaitSingleton(s.a)
	s.ask("get").returns("{ok,2}")
	s.ask("add").returns("{ok,3}")
}
