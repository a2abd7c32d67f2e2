package bucket

import (
	"context"
	"fmt"
	"time"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
)

// connectedTimeout is how long a put waits for the members to report whether they are connected to
// the node of a tie. A member may have to dial that node first.
const connectedTimeout = driver.DialTimeout + 300*time.Millisecond

// Unconnected returns the number of members that are not connected to this incarnation of a node,
// as soon as it is known whether that is more than of - need. If it is, a key tied to the node
// would be erased immediately. A member that does not reply is not counted. Without a quorum, or if
// ctx is done first, it returns zeros: the put itself reports these conditions.
func (s *Store) Unconnected(ctx context.Context, node string, creation uint32) (without, need, of int) {
	var cfg *paxos.Config
	var quorum bool
	s.Driver.View(func(v machine.View) { cfg, quorum = v.Config(), v.Quorum() })
	monitor := s.Driver.Monitor()
	if monitor == nil || !quorum {
		return 0, 0, 0
	}
	poll := func() (any, error) { return s.pollMembers(monitor, cfg, node, creation), nil }
	select {
	case r := <-s.polls.DoChan(fmt.Sprint(node, "/", creation), poll):
		return r.Val.(int), cfg.Quorum(), len(cfg.Seats)
	case <-ctx.Done():
		return 0, 0, 0
	}
}

// pollMembers queries the members of cfg, and returns how many are not connected to this
// incarnation of a node.
func (s *Store) pollMembers(monitor driver.Monitor, cfg *paxos.Config, node string, creation uint32) int {
	votes := make(chan bool, len(cfg.Seats))
	var others []string
	for _, n := range cfg.Members() {
		if n != s.Driver.Self() {
			others = append(others, n.Name)
		}
	}
	if len(others) < len(cfg.Seats) {
		votes <- s.Driver.Creation(node) == creation
	}
	monitor.Connected(others, node, creation, func(connected bool) { votes <- connected })
	return countNoVotes(votes, cfg.Quorum(), len(cfg.Seats), time.After(connectedTimeout))
}

// countNoVotes receives the votes of up to of members until need of them have voted yes, that has
// become impossible, or the timeout fires. It returns the number that voted no.
func countNoVotes(votes <-chan bool, need, of int, timeout <-chan time.Time) (no int) {
	for yes := 0; yes < need && of-no >= need; {
		select {
		case vote := <-votes:
			if vote {
				yes++
			} else {
				no++
			}
		case <-timeout:
			return no
		}
	}
	return no
}

// aliveTimeout is how long a put waits to learn whether the process of a tie is running. After that
// it proceeds: if the process has exited, the key is erased soon afterwards.
const aliveTimeout = time.Second

// Alive reports whether a process is running. It assumes so if the process is on another node and
// no reply arrives within aliveTimeout, or before ctx is done.
func (s *Store) Alive(ctx context.Context, pid etf.Pid) bool {
	if string(pid.Node) == s.Name() {
		return s.node.ProcessByPid(pid) != nil
	}
	monitor := s.Driver.Monitor()
	if monitor == nil {
		return true
	}
	reply := make(chan bool, 1)
	monitor.Alive(pid, func(alive bool) { reply <- alive })
	select {
	case alive := <-reply:
		return alive
	case <-time.After(aliveTimeout):
	case <-ctx.Done():
	}
	return true
}
