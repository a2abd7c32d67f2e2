package cluster

import (
	"context"
	"errors"
	"fmt"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"

	"github.com/paxoskv/paxoskv/internal/request"
	"github.com/paxoskv/paxoskv/internal/server"
	"github.com/paxoskv/paxoskv/internal/status"
	"github.com/paxoskv/paxoskv/internal/store"
)

// bucketsMost is how many buckets a node may have for requests to start more. Each takes a few
// hundred kilobytes, and somebody may take buckets for keys.
const bucketsMost = 100

// startBucket starts a bucket on this node, unless it runs here.
func (st *state) startBucket(p gen.Process, from gen.ServerFrom, name string) {
	go func() {
		answer := etf.Term(etf.Atom("ok"))
		if err := st.start(name); err != nil {
			answer = request.Error(err)
		}
		server.Reply(st.store, p, from, answer, 0)
	}()
}

func (st *state) start(name string) error {
	st.starting.Lock()
	defer st.starting.Unlock()
	if st.store.Bucket(name) != nil {
		return nil
	}
	if st.bucket == nil {
		return fmt.Errorf("%w: the cluster service of this node starts no buckets", request.ErrBadRequest)
	}
	if n := len(st.store.Buckets()); n >= bucketsMost {
		return fmt.Errorf("%w: this node has %d buckets, and for more it has to be told at its start", request.ErrBadRequest, n)
	}
	// Somebody else may be starting it.
	if _, err := st.store.Node().Spawn("", gen.ProcessOptions{}, st.bucket(name)); err != nil && !errors.Is(err, status.ErrAlreadyStarted) {
		return err
	}
	ctx, cancel := context.WithTimeout(context.Background(), request.DefaultTimeout)
	defer cancel()
	return store.Await(ctx, func() *store.Store { return st.store }, func(on *store.Store) bool { return on.Bucket(name) != nil })
}

// connect connects this node to another, which may be one of the store or not.
func (st *state) connect(p gen.Process, from gen.ServerFrom, name string) {
	go func() {
		answer := etf.Term(etf.Atom("ok"))
		if st.store.Reach(context.Background(), name, 0) == 0 {
			answer = etf.Tuple{etf.Atom("error"), etf.Atom("no_connection")}
		}
		server.Reply(st.store, p, from, answer, 0)
	}()
}

var errCallerEnded = errors.New("the caller has ended")

// resize works on a request until its time is over or its caller ends. Nobody would hear of
// what it did after that.
func (st *state) resize(p *gen.ServerProcess, from gen.ServerFrom, r request.Resize) {
	if r.Policy != store.Retry && !st.store.Quorum() {
		server.Reply(st.store, p, from, request.Error(status.ErrNoQuorum), 0)
		return
	}
	ctx, cancel := context.WithCancelCause(p.Context())
	timed, stop := context.WithTimeout(ctx, r.Timeout)
	monitor := p.MonitorProcess(from.Pid)
	st.mu.Lock()
	st.resizes[monitor] = cancel
	st.mu.Unlock()
	st.store.Resize(timed, r.Size, func(err error) {
		stop()
		cancel(nil)
		if st.leave(monitor) {
			p.DemonitorProcess(monitor)
		}
		server.Reply(st.store, p, from, resized(err, r.Why), 0)
	})
}

// leave ends the resize whose caller has this monitor, if there is one.
func (st *state) leave(monitor etf.Ref) bool {
	st.mu.Lock()
	cancel, known := st.resizes[monitor]
	delete(st.resizes, monitor)
	st.mu.Unlock()
	if known {
		cancel(errCallerEnded)
	}
	return known
}

func resized(err error, why bool) etf.Term {
	switch {
	case err == nil:
		return etf.Atom("ok")
	case why:
		return request.Explained(err)
	}
	return request.Error(err)
}
