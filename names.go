package paxoskv

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"

	"github.com/paxoskv/paxoskv/internal/base/ergoext"
	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/serve/request"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/internal/store/coord"
	"github.com/paxoskv/paxoskv/term"
)

// ErrNameTaken is returned by Register if another process has the name.
var ErrNameTaken = status.ErrTaken

// conflictShutdownTimeout is how long a process that traps exits has to terminate after a name
// conflict.
const conflictShutdownTimeout = 5 * time.Second

// Register gives a process of this node a cluster-wide name, which may be any term. It can be
// called from the process's Init. The name is freed when the process exits, when its node stops, or
// by Unregister. Erlang and Elixir share the names of the default bucket: etf.Atom("cache") is
// {via, paxos_kv_names, cache}.
//
// A node that is partitioned from the cluster loses its names. When it reconnects, a process gets
// its name back if the store can show that no other process has had it in between. The store
// remembers that for 15 minutes, unless the cluster loses its state. Otherwise the process gets an
// exit signal with the reason "name_conflict"; if it traps exits, it is killed five seconds later.
// Until then two processes may run; [Store.HoldName] prevents that.
//
// Errors: ErrNameTaken; ErrInvalidValue if pid is not a running process of this node; and those of
// Put. After an error the process does not have the name.
func (s *Store) Register(ctx context.Context, name any, pid etf.Pid) error {
	_, err := s.register(ctx, name, pid, coord.IgnoreLoss)
	return err
}

// OnLoss selects what happens to a process as soon as it may have lost its name.
type OnLoss int

const (
	// NotifyOnLoss sends the process a [MessageNameLost], and a [MessageNameReclaimed] if it gets
	// the name back.
	NotifyOnLoss OnLoss = iota
	// StopOnLoss sends the process an exit signal with the reason "name_lost". If it traps exits,
	// it is killed 500 ms later. So is its process tree: see
	// docs/reference/entities.md#process-trees.
	StopOnLoss
)

// choose returns the argument that stands for o.
func choose[T any](o OnLoss, notify, stop T) (T, error) {
	switch o {
	case NotifyOnLoss:
		return notify, nil
	case StopOnLoss:
		return stop, nil
	}
	return notify, fmt.Errorf("%w: OnLoss is %d; pass NotifyOnLoss or StopOnLoss", ErrInvalidValue, o)
}

// HoldName is like Register, but returns the fencing token of the name, and reports its loss as
// early as that of a lock: in a partition, before another process can register it. Unregister and
// the stop of the store are losses too.
//
// The token is higher than those of all earlier holders of the name, and lower than those of all
// later ones. That remains true if the process gets its name back after a loss, so it may keep the
// token.
func (s *Store) HoldName(ctx context.Context, name any, pid etf.Pid, onLoss OnLoss) (Rev, error) {
	action, err := choose(onLoss, coord.NotifyOnLoss, coord.StopOnLoss)
	if err != nil {
		return Rev{}, err
	}
	return s.register(ctx, name, pid, action)
}

// HoldName returns the request that registers the actor under a name, as [Store.HoldName] does.
// After a conflict the actor receives a [MessageNameConflict].
//
// If the servers run on another node, StopOnLoss fails with ErrInvalidValue, and a
// [MessageDisconnected] from that node also means that the actor cannot rely on the name: it must
// then exit, or unregister the name. On a node of release 0.3 the error is errors.ErrUnsupported.
func (s Servers) HoldName(name any, onLoss OnLoss) Request[Rev] {
	n, nameErr := s.encode("name", name)
	action, actionErr := choose(onLoss, request.OptNotifyOnLoss, request.OptStopOnLoss)
	c := s.forActor(func(actor etf.Pid) request.Call { return request.RegisterCall(n, actor).With(action) }, nameErr, actionErr)
	c.subscribes = true
	return s.ifNameFree(name, converted(c, request.RevOf, revOf))
}

func (s *Store) register(ctx context.Context, name any, pid etf.Pid, onLoss coord.OnLoss) (Rev, error) {
	b, err := s.admit(ctx)
	if err != nil {
		return Rev{}, err
	}
	defer leave(b)
	on := b.Store()
	p, err := coord.LocalProcess(on, pid)
	if err != nil {
		return Rev{}, err
	}
	if forms := s.formsOf(name); forms != nil {
		if err := s.locator(ctx, b, driver.Retry).checkNameFree(forms); err != nil {
			return Rev{}, explain(on, err)
		}
	}
	r, err := coord.Register(ctx, b, s.toTerm(name), pid, coord.NameOptions{
		Policy: driver.Retry,
		OnLoss: onLoss,
		Lost:   func(why error) { ergoext.Deliver(p, MessageNameLost{Bucket: b.Name(), Name: name, Err: why}) },
		Reclaimed: func(rev paxos.Rev) {
			ergoext.Deliver(p, MessageNameReclaimed{Bucket: b.Name(), Name: name, Rev: revOf(rev)})
		},
		Conflict: func(other etf.Pid) { terminateOnConflict(on, p, name, other) },
	})
	if err != nil {
		return Rev{}, explain(on, err)
	}
	return revOf(r.Rev), nil
}

// terminateOnConflict starts to terminate a process whose name other has taken. other is zero if
// the name is free.
func terminateOnConflict(on *bucket.Store, p gen.Process, name any, other etf.Pid) {
	if other == (etf.Pid{}) {
		on.Driver.Logger().Warn("terminating a process, because its name was erased and another process may have had it since",
			"name", coord.FormatName(name), "pid", term.Format(p.Self()))
	} else {
		on.Driver.Logger().Warn("terminating a process, because its name was lost in a partition and another process has registered it",
			"name", coord.FormatName(name), "pid", term.Format(p.Self()), "other", term.Format(other))
	}
	go ergoext.Shutdown(p, "name_conflict", conflictShutdownTimeout)
}

// Unregister frees a name, whichever node or client has registered it. The process keeps running,
// unless it has chosen StopOnLoss. It returns nil if the name is not registered. Errors are those
// of Put.
func (s *Store) Unregister(ctx context.Context, name any) error {
	b, err := s.admit(ctx)
	if err != nil {
		return err
	}
	defer leave(b)
	if forms := s.formsOf(name); forms != nil {
		return explain(b.Store(), forms.eraseBoth(func(form any) error { return coord.Unregister(ctx, b, form, driver.Retry) }))
	}
	return explain(b.Store(), coord.Unregister(ctx, b, s.toTerm(name), driver.Retry))
}

// Whereis returns the Go or Erlang process that is registered under name, or ErrNotFound. Options
// and other errors are those of Get.
//
// With [Stale], a member replies from memory. Members are notified of each change, so the result is
// usually one message delay old. But there is no bound on a spare, after a lost notification or
// during a partition: if the process is gone, look the name up again without the option.
func (s *Store) Whereis(ctx context.Context, name any, opts ...GetOption) (etf.Pid, error) {
	e, err := s.Get(ctx, coord.NameKey(name), opts...)
	if err != nil && !errors.Is(err, ErrNotFound) {
		return etf.Pid{}, err
	}
	if pid, _, ok := coord.ParseName(paxos.Value(e.Raw)); ok {
		return pid, nil
	}
	return etf.Pid{}, fmt.Errorf("%w: no process is registered as %s", ErrNotFound, term.FormatStrict(name))
}

// WhereisSingleton returns the running instance of a singleton, which sup.Singleton or the Erlang
// or Elixir client has started. It asks the singleton's node, so it costs one round trip more than
// Whereis.
//
// It returns ErrNotFound if no instance runs, as during a failover, or if this node cannot connect
// to the instance's node. Other errors are those of Get.
func (s *Store) WhereisSingleton(ctx context.Context, name any) (etf.Pid, error) {
	b, err := s.admit(ctx)
	if err != nil {
		return etf.Pid{}, err
	}
	defer leave(b)
	pid, err := coord.FindSingleton(ctx, b, s.toTerm(name))
	if forms := s.formsOf(name); forms != nil && errors.Is(err, ErrNotFound) {
		pid, err = coord.FindSingleton(ctx, b, forms.list)
	}
	return pid, explain(b.Store(), err)
}
