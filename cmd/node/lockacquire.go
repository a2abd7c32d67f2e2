package main

import (
	"context"
	"errors"
	"net"
	"slices"
	"strconv"
	"time"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/cmd/node/client"
	"github.com/paxoskv/paxoskv/dist"
	"github.com/paxoskv/paxoskv/internal/doctor"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/status"
)

// clusterLock is a lock that this process holds or waits for: a key that is tied to one of its ergo processes.
type clusterLock struct {
	*remoteCommand
	dialer dialer
	key    any
	// value identifies the holder, and pid is the process that the key is tied to.
	value []byte
	pid   etf.Pid
	rev   any
}

var (
	errFree   = errors.New("the key is free")
	errLocked = outcome{status: statusTaken, text: "the key is locked, so the command did not run"}
)

// acquire puts the key each time it becomes free, until the members confirm that this process holds it. With
// once it returns errLocked instead of waiting for another holder.
func (l *clusterLock) acquire(ctx context.Context, once bool) (*guard, error) {
	for began := time.Now(); ; {
		g, err := l.attempt(ctx)
		switch {
		case err == nil:
			return g, nil
		case errors.Is(err, errLocked) && !once:
			if err = l.watch(ctx, etf.List{l.key}, l.untilFree()); errors.Is(err, errFree) {
				continue
			}
		}
		transient := errors.Is(err, outcomes["indeterminate"]) || errors.Is(err, outcomes["no_quorum"]) ||
			errors.Is(err, outcomes["busy"]) || errors.Is(err, errNoReply)
		switch {
		case ctx.Err() != nil:
			return nil, outcome{status: statusTaken, text: "the key is locked, or there is no quorum, so the command did not run"}
		case err != nil && !transient:
			return nil, err
		case once && time.Since(began) > l.timeout/2: // another attempt would exceed the timeout by far
			return nil, outcome{status: statusNoQuorum, text: "no quorum confirmed the lock in time, so the command did not run; \"./node doctor\" reports why"}
		}
		time.Sleep(retryDelay)
	}
}

// attempt makes one attempt to acquire the lock, and starts its guard. It returns errLocked if another process holds
// it.
func (l *clusterLock) attempt(ctx context.Context) (*guard, error) {
	ctx, cancel := context.WithTimeout(ctx, l.timeout)
	defer cancel()
	r, err := l.report(ctx)
	if err != nil {
		return nil, err
	}
	if err := l.connectMembers(ctx, r); err != nil {
		return nil, err
	}
	l.prefer(l.Reaches)
	if l.rev, err = l.putKey(ctx); err != nil {
		return nil, err
	}
	if tied, err := l.queryLearner(ctx, "pid", l.key); errors.Is(err, outcomes["not_found"]) || err == nil && tied[0] != etf.Term(l.pid) {
		return nil, errLocked // held by an earlier process with the same host name and process ID
	} else if err != nil {
		return nil, err
	}
	return l.startGuard(ctx, r)
}

// putKey puts the key and returns its rev, or errLocked if it has another value. The put is fenced, so an attempt on a
// paused member cannot take effect after either result.
func (l *clusterLock) putKey(ctx context.Context) (rev any, err error) {
	reply, err := l.put(ctx, l.value, true, func(opts etf.List) etf.Term {
		return etf.Tuple{etf.Atom("put"), l.key, l.value, append(opts, returnOnNoQuorum, etf.Atom("rev"), l.tie())}
	})
	if err != nil {
		return nil, err
	} else if !sameTerm(reply[0], l.value) {
		return nil, errLocked
	}
	return reply[1], nil
}

// tie returns the tie of the lock, as it appears in requests and events.
func (l *clusterLock) tie() etf.Term { return etf.Tuple{etf.Atom("pid"), l.pid} }

// connectMembers connects to all members concurrently, because a key can only be tied to a process that a quorum is
// connected to. Once a quorum is connected, it waits only briefly for the rest.
func (l *clusterLock) connectMembers(ctx context.Context, r status.Report) error {
	results := make(chan error, len(r.Seats))
	d := l.dialer
	for _, seat := range r.Seats {
		p, _ := r.Peer(seat.Node)
		go func() { results <- d.dial(ctx, seat.Node, p.Address) }()
	}
	var enough <-chan time.Time
	connected := 0
	for range r.Seats {
		select {
		case err := <-results:
			if errors.Is(err, dist.ErrNameTaken) {
				return err
			} else if err != nil {
				continue
			}
			if connected++; connected == paxos.Quorum(r.Size) {
				enough = time.After(retryDelay)
			}
		case <-enough:
			return nil
		}
	}
	return nil
}

// dialer connects to nodes. It copies the settings that it needs, because an attempt may outlive the command's use of
// the client.
type dialer struct {
	client  *client.Client
	timeout time.Duration
	ports   map[string]int
}

// dial connects to node at its configured address or, failing that, at the address that another node reported for it.
func (d dialer) dial(ctx context.Context, node, reported string) error {
	c := d.client
	connect := func() error {
		ctx, cancel := context.WithTimeout(ctx, d.timeout/3)
		defer cancel()
		return c.Connect(ctx, node)
	}
	err := connect()
	if err == nil || errors.Is(err, dist.ErrNameTaken) || ctx.Err() != nil {
		return err
	}
	if reported != "" {
		c.Wire.SetAddress(node, reported)
		if err = connect(); err == nil {
			return nil
		}
	}
	configured := "" // after a restart only EPMD may know the port
	if port, ok := d.ports[node]; ok {
		configured = net.JoinHostPort(doctor.Host(node), strconv.Itoa(port))
	}
	c.Wire.SetAddress(node, configured)
	return err
}

// prefer moves the nodes that respond to the front of the list of nodes to try.
func (l *clusterLock) prefer(responds func(node string) bool) {
	var first, last []string
	for _, node := range l.nodes {
		if responds(node) {
			first = append(first, node)
		} else {
			last = append(last, node)
		}
	}
	l.nodes = slices.Concat(first, last)
}

// untilFree returns a watch handler that returns errFree when the key has no value. It also does so when an
// indeterminate put of this process has acquired the key, because the process would otherwise wait for itself.
func (l *clusterLock) untilFree() func(event any) error {
	taken := false
	return func(event any) error {
		t, _ := event.(etf.Tuple)
		switch {
		case len(t) == 0:
		case t[0] == etf.Atom("chosen") && len(list(t[4])) == 0:
			return errors.New("cannot lock the key: it has a permanent value, so it is never free; use another key")
		case t[0] == etf.Atom("chosen") && sameTerm(list(t[4])[0], l.tie()):
			return errFree
		case t[0] == etf.Atom("chosen"):
			taken = true
		case t[0] == etf.Atom("missed"):
			taken = false
		case t[0] == etf.Atom("erased"), t[0] == etf.Atom("current") && !taken:
			return errFree
		}
		return nil
	}
}

// awaitRelease waits until the key is no longer tied to this process, so that the next command acquires it at once.
func (l *clusterLock) awaitRelease() {
	ctx, cancel := context.WithTimeout(context.Background(), l.timeout)
	defer cancel()
	for ctx.Err() == nil {
		if tied, err := l.queryLearner(ctx, "pid", l.key); err != nil || tied[0] != etf.Term(l.pid) {
			return
		}
		time.Sleep(time.Millisecond)
	}
}
