package driver

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/node/codec"
	"github.com/paxoskv/paxoskv/internal/node/disk"
	"github.com/paxoskv/paxoskv/internal/node/disk/disktest"
	"github.com/paxoskv/paxoskv/internal/node/driver/drivertest"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
)

// fakeDisk tracks what is durable on it, and can be made to fail.
type fakeDisk struct {
	name   string
	memory disktest.Memory

	mu sync.Mutex
	// before, if not nil, is called before a batch is written, and can make it fail.
	before func() error
	// skipsSync makes Append return before the batch is durable.
	skipsSync bool
	durable   *machine.Replica // what is safe
	member    paxos.MemberState
	highest   map[paxos.Key]paxos.Ballot // the highest that was ever safe
}

// fakeDiskStore is a fakeDisk as opened by one incarnation.
type fakeDiskStore struct {
	disk.Store
	p *fakeDisk
}

var incarnations atomic.Uint64

// open opens the disk for a new incarnation.
func (p *fakeDisk) open() disk.Store {
	s := p.memory.Open(p.name, 1<<20+incarnations.Add(1))
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.durable == nil {
		p.durable, p.highest = machine.NewReplica(s.Self(), 1, 1, 1, paxos.DefaultTiming), make(map[paxos.Key]paxos.Ballot)
	}
	return &fakeDiskStore{s, p}
}

func (s *fakeDiskStore) Append(ws []paxos.Write) error {
	s.p.mu.Lock()
	lies := s.p.skipsSync
	s.p.mu.Unlock()
	if lies {
		time.AfterFunc(5*time.Millisecond, func() { _ = s.append(ws) })
		return nil
	}
	return s.append(ws)
}

func (s *fakeDiskStore) append(ws []paxos.Write) error {
	s.p.mu.Lock()
	before := s.p.before
	s.p.mu.Unlock()
	if before != nil {
		if err := before(); err != nil {
			return err
		}
	}
	s.p.mu.Lock()
	defer s.p.mu.Unlock()
	if err := s.Store.Append(ws); err != nil {
		return err
	}
	for _, w := range ws {
		s.p.durable.Load(w)
		switch k := w.Record.Key; {
		case w.Kind == paxos.WriteMember:
			s.p.member = *w.Member
		case w.Kind == paxos.WriteRecord && w.Record.Held.Own && s.p.highest[k].Less(w.Record.Held.Ballot):
			s.p.highest[k] = w.Record.Held.Ballot
		}
	}
	return nil
}

// set changes how the fakeDisk behaves.
func (p *fakeDisk) set(before func() error, lies bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.before, p.skipsSync = before, lies
}

// diskLatency sleeps for up to 3 ms.
func diskLatency() error {
	time.Sleep(time.Duration(rand.IntN(3000)) * time.Microsecond)
	return nil
}

// record is what is safe for a key: what was accepted, and what was promised.
func (p *fakeDisk) record(key paxos.Key) (held paxos.Held, promised paxos.Ballot) {
	slot := p.durable.Acceptor.State(paxos.SlotOf(key))
	i := slices.IndexFunc(slot.Records, func(r paxos.KeyRecord) bool { return r.Key == key })
	if i < 0 {
		return held, paxos.MaxBallot(slot.Floor, paxos.Ballot{Counter: slot.Reserved})
	}
	return slot.Records[i].Held, slot.Records[i].Promised
}

// accepted says whether it is safe that a ballot was accepted for a key. A later ballot,
// or a collect, is as good.
func (p *fakeDisk) accepted(key paxos.Key, b paxos.Ballot) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	held, promised := p.record(key)
	if held.Entry == nil {
		return !promised.Less(b)
	}
	return !held.Ballot.Less(b)
}

func (p *fakeDisk) promised(key paxos.Key, b paxos.Ballot) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	_, promised := p.record(key)
	return !promised.Less(b) || !(paxos.Ballot{Counter: p.member.Reserved}).Less(b)
}

// reached says whether it is safe that the node has adopted an epoch and, if it has not
// adopted a later one, whether rest holds too.
func (p *fakeDisk) reached(env paxos.Envelope, rest func(paxos.MemberState) bool) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	cfg := p.durable.Member.Config()
	switch {
	case cfg.Cluster != env.Cluster:
		return cfg.Cluster != 0 && env.Cluster == 0 || env.Epoch == 0 && rest(p.member) // an instance that is over, or the bootstrap
	case cfg.Epoch != env.Epoch:
		return cfg.Epoch > env.Epoch
	}
	return rest(p.member)
}

// diskCluster is a network of nodes with fakeDisks. It checks every frame that they send.
type diskCluster struct {
	*drivertest.Net[*Driver]
	t         testing.TB
	fakeDisks map[string]*fakeDisk
	made      []*fakeDisk // including those that are no longer in use
	mu        sync.Mutex
	kinds     map[string]int
	unsafe    []string
}

func newDiskCluster(t *testing.T) *diskCluster {
	c := &diskCluster{Net: drivertest.NewNet[*Driver](t), t: t, fakeDisks: make(map[string]*fakeDisk), kinds: make(map[string]int)}
	c.Leaves = c.checkFrame
	return c
}

// fastTiming makes the membership protocol recover quickly from lost messages.
var fastTiming = paxos.Timing{BootstrapDelay: 200, Settle: 50, Replace: 10000, Recover: 2000, Round: 200, HelloInterval: 100}

// add starts a new node with a fakeDisk of its own.
func (c *diskCluster) add(size int) *netNode {
	name := drivertest.NodeName(c.t)
	c.replaceDisk(name)
	return c.restart(name, size)
}

// replaceDisk gives a node another fakeDisk.
func (c *diskCluster) replaceDisk(name string) {
	p := &fakeDisk{name: name, before: diskLatency}
	c.mu.Lock()
	c.fakeDisks[name], c.made = p, append(c.made, p)
	c.mu.Unlock()
}

// restart starts a node on its current disk.
func (c *diskCluster) restart(name string, size int) *netNode {
	return c.Start(name, withOptions(c.t, Options{Size: size, Storage: c.fakeDisks[name].open(), Timing: fastTiming}))
}

// crash ends a node at any moment: a batch that is being written is written or not.
func (c *diskCluster) crash(l *netNode) {
	require.NoError(c.t, l.Store.disk.disk.Close())
	c.Kill(l)
	l.Store.Close()
}

// fakeDiskOf returns the disk of this incarnation; a later one may have another.
func fakeDiskOf(p *netNode) *fakeDisk {
	p.Store.mu.Lock()
	defer p.Store.mu.Unlock()
	return p.Store.disk.disk.(*fakeDiskStore).p
}

// checkFrame records each message that depends on a write that is not durable.
func (c *diskCluster) checkFrame(from *netNode, frame []byte) {
	var dec codec.Decoder
	sender, _, envs, err := dec.Decode(frame)
	require.NoError(c.t, err)
	if sender.Name != from.Node.Called {
		return // from is only the relay
	}
	p := fakeDiskOf(from)
	c.mu.Lock()
	made := slices.Clone(c.made)
	c.mu.Unlock()
	for _, env := range envs {
		safe := p.safe(env)
		if b, ok := env.Body.(paxos.Chosen); ok {
			safe = chosen(made, b.Key, b.Ballot) >= 2
		}
		kind := fmt.Sprintf("%T", env.Body)
		c.mu.Lock()
		c.kinds[kind]++
		if !safe {
			c.unsafe = append(c.unsafe, fmt.Sprintf("%s: %s %+v", p.name, kind, env))
		}
		c.mu.Unlock()
	}
}

func (p *fakeDisk) safe(env paxos.Envelope) bool {
	switch b := env.Body.(type) {
	case paxos.Promise:
		return p.promised(b.Key, b.Ballot) && p.accepted(b.Key, b.Vote.Ballot)
	case paxos.Nack:
		return p.promised(b.Key, b.Promised)
	case paxos.Accepted:
		return p.accepted(b.Key, b.Ballot)
	case paxos.Answer:
		return p.accepted(b.Key, b.Vote.Ballot) && p.promised(b.Key, b.Floor)
	case paxos.MergeState:
		for _, s := range b.States {
			for _, r := range s.Records {
				if !p.promised(r.Key, r.Promised) || !p.accepted(r.Key, r.Held.Ballot) {
					return false
				}
			}
		}
		return p.reached(env, func(paxos.MemberState) bool { return true })
	case paxos.Hello:
		env.Cluster, env.Epoch = b.Config.Cluster, b.Config.Epoch
		return p.reached(env, func(m paxos.MemberState) bool { return b.Done <= m.Done })
	case paxos.ConfigPromise:
		return p.reached(env, func(m paxos.MemberState) bool { return !box(env, m).Promised.Less(b.Ballot) })
	case paxos.ConfigAccepted:
		return p.reached(env, func(m paxos.MemberState) bool { return !box(env, m).Vote.Ballot.Less(b.Ballot) })
	}
	return true
}

func box(env paxos.Envelope, m paxos.MemberState) paxos.ConfigAcceptor {
	if env.Epoch == 0 {
		return m.Bootstrap
	}
	return m.Next
}

// chosen is the number of fakeDisks on which it was safe that a ballot, or a later one,
// was accepted.
func chosen(made []*fakeDisk, key paxos.Key, b paxos.Ballot) (n int) {
	for _, p := range made {
		p.mu.Lock()
		if !p.highest[key].Less(b) {
			n++
		}
		p.mu.Unlock()
	}
	return n
}

func (c *diskCluster) violations() []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.unsafe)
}
