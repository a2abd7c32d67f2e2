package main

import (
	"context"
	"errors"
	"io"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/raft"
)

// A raftNode is hashicorp/raft with an in-memory log. The library does not forward requests, so a
// follower sends them to the leader over a link.
type raftNode struct {
	table
	raft  *raft.Raft
	hosts []string
	links []*link // indexed by node
}

// raftSettings tunes the library as the comments of its Config and NetworkTransportConfig advise.
// The method in docs/performance.md states these settings.
func raftSettings(s seat) (*raft.Config, *raft.NetworkTransportConfig) {
	config := raft.DefaultConfig()
	config.LocalID = raft.ServerID(s.Hosts[s.Number])
	config.LogLevel = "ERROR"
	config.SnapshotThreshold = math.MaxUint64
	config.BatchApplyCh = true
	config.MaxAppendEntries = 1024 // the maximum; it bounds the puts per message, and so per round trip
	network := &raft.NetworkTransportConfig{MaxPool: 3, Timeout: 10 * time.Second}
	if s.RTT > 0 {
		network.MaxRPCsInFlight = 130 // a deep pipeline helps only at high latency; the default is 2
	}
	return config, network
}

func startRaft(ctx context.Context, s seat) (node, error) {
	n := &raftNode{table: table{values: make(map[string]string)}, hosts: s.Hosts}
	config, network := raftSettings(s)
	transport, err := raft.NewTCPTransportWithConfig(s.Hosts[s.Number]+peerPort, nil, network)
	if err != nil {
		return nil, err
	}
	store := raft.NewInmemStore()
	n.raft, err = raft.NewRaft(config, machine{&n.table}, store, store, raft.NewInmemSnapshotStore(), transport)
	if err != nil {
		return nil, err
	}
	var servers []raft.Server
	for _, host := range s.Hosts {
		servers = append(servers, raft.Server{ID: raft.ServerID(host), Address: raft.ServerAddress(host + peerPort)})
	}
	err = n.raft.BootstrapCluster(raft.Configuration{Servers: servers}).Error()
	if err != nil && !errors.Is(err, raft.ErrCantBootstrap) { // another node bootstrapped first and requested a vote
		return nil, err
	}
	if err := serve(s.Hosts[s.Number]+requestPort, n.forwarded); err != nil {
		return nil, err
	}
	for _, host := range s.Hosts {
		l, err := dial(ctx, host+requestPort)
		if err != nil {
			return nil, err
		}
		n.links = append(n.links, l)
	}
	return n, nil
}

// notLeader is a follower's reply to a forwarded request.
const notLeader = "\x00"

func (n *raftNode) forwarded(from *link, id uint64, request []byte) {
	c := slices.Clone(request)
	go func() {
		inFlight.Add(1)
		defer inFlight.Add(-1)
		held, err := n.lead(c)
		if err != nil {
			held = notLeader
		}
		from.queue(id, held)
		from.flush()
	}()
}

// lead runs a command on the leader, and returns the key's previous value.
func (n *raftNode) lead(c []byte) (string, error) {
	if c[0] == cmdGet || c[0] == cmdList {
		if err := n.raft.VerifyLeader().Error(); err != nil {
			return "", err
		}
		return n.apply(c), nil
	}
	applied := n.raft.Apply(c, 0)
	if err := applied.Error(); err != nil {
		return "", err
	}
	return applied.Response().(string), nil
}

// follow forwards a command to the leader.
func (n *raftNode) follow(ctx context.Context, c []byte) (string, error) {
	leader, _ := n.raft.LeaderWithID()
	i := slices.Index(n.hosts, strings.TrimSuffix(string(leader), peerPort))
	if i < 0 {
		return "", raft.ErrNotLeader
	}
	inFlight.Add(1)
	defer inFlight.Add(-1)
	answer := make(chan string, 1)
	n.links[i].ask(c, answer)
	select {
	case held := <-answer:
		if held == notLeader {
			return "", raft.ErrNotLeader
		}
		return held, nil
	case <-ctx.Done():
		return "", ctx.Err()
	}
}

// do retries a command until a leader has run it.
func (n *raftNode) do(ctx context.Context, op byte, key, value string) (string, error) {
	c := command(op, key, value)
	for {
		try := func(c []byte) (string, error) { return n.follow(ctx, c) }
		if n.Leads() {
			try = n.lead
		}
		held, err := try(c)
		if err == nil || ctx.Err() != nil {
			return held, err
		}
		time.Sleep(10 * time.Millisecond)
	}
}

func (n *raftNode) Put(ctx context.Context, key, value string) (string, error) {
	held, err := n.do(ctx, cmdPut, key, value)
	if held == "" {
		held = value
	}
	return held, err
}

func (n *raftNode) Hold(ctx context.Context, key, value string) (string, error) {
	return n.Put(ctx, key, value)
}

func (n *raftNode) Create(ctx context.Context, key, value string) (func() error, error) {
	return createByHold(ctx, n, key, value)
}

func (n *raftNode) Erase(ctx context.Context, key string) error {
	_, err := n.do(ctx, cmdErase, key, "")
	return err
}

func (n *raftNode) Get(ctx context.Context, key string) (string, error) {
	return n.do(ctx, cmdGet, key, "")
}

func (n *raftNode) Local(_ context.Context, key string) (string, error) { return n.get(key), nil }

func (n *raftNode) Leads() bool { return n.raft.State() == raft.Leader }

// machine adapts table to raft.FSM. A run is too short to need snapshots.
type machine struct{ *table }

var errSnapshot = errors.New("no snapshots are taken in a benchmark")

func (m machine) Apply(entry *raft.Log) any            { return m.apply(entry.Data) }
func (m machine) Snapshot() (raft.FSMSnapshot, error)  { return nil, errSnapshot }
func (m machine) Restore(snapshot io.ReadCloser) error { return errSnapshot }
