package coord

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"

	"github.com/paxoskv/paxoskv/internal/base/ergoext"
	"github.com/paxoskv/paxoskv/internal/base/sleep"
	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/term"
)

// A Registration keeps a name registered for a process. The members erase the names of a node that
// they have lost, although its processes keep running, so the registration reclaims its name after
// each loss.
type Registration struct {
	// Rev is the entry of the first claim.
	Rev    paxos.Rev
	bucket *bucket.Bucket
	name   any
	pid    etf.Pid
	NameOptions
	// process is the named process if OnLoss is StopOnLoss.
	process gen.Process
	// self is the registration's process. ctx is canceled when it exits, and stop makes it exit.
	self etf.Pid
	ctx  context.Context
	stop context.CancelFunc
}

// OnLoss is what a registration does as soon as its name may be lost, before it reclaims the name.
type OnLoss int

const (
	// IgnoreLoss does nothing.
	IgnoreLoss OnLoss = iota
	// NotifyOnLoss calls Lost, and Reclaimed if the name returns.
	NotifyOnLoss
	// StopOnLoss terminates the process, which must run on this node.
	StopOnLoss
)

// NameOptions are the options of Register. Its functions are called one at a time, and may block.
type NameOptions struct {
	// Policy applies to the first claim.
	Policy driver.WithoutQuorum
	OnLoss OnLoss
	// Lost receives ErrErased, ErrNoQuorum or ErrClosed. Reclaimed receives the entry that the
	// process may rely on again.
	Lost      func(why error)
	Reclaimed func(paxos.Rev)
	// Conflict is called before the registration stops if another process may have had the name
	// since a loss. other is the process that has the name, or zero if it is free.
	Conflict func(other etf.Pid)
}

const (
	// lossShutdownTimeout is how long a process that traps exits has to terminate after StopOnLoss.
	// A partitioned node detects the loss 0.7 s before another process can register the name.
	lossShutdownTimeout = 500 * time.Millisecond
	// reclaimInterval is the shortest time between two claims of a name.
	reclaimInterval = 500 * time.Millisecond
	// maxUnreachable is how long a registration waits for the node of its process to reconnect. It
	// outlasts the name's tombstone, so that a process that returns too late is notified of the
	// conflict.
	maxUnreachable = 4 * paxos.NameRetention * time.Millisecond
)

// reclaimDelay returns the delay between two claims for a process that has been unreachable for
// some time. It grows, because most such nodes never return.
func reclaimDelay(unreachable time.Duration) time.Duration { return reclaimInterval + unreachable/200 }

// Register registers a name for a process on any node, as ClaimName does, and keeps it registered
// until the process exits or the name is unregistered. ctx bounds only the first claim.
func Register(ctx context.Context, b *bucket.Bucket, name any, pid etf.Pid, o NameOptions) (*Registration, error) {
	s := b.Store()
	r := &Registration{bucket: b, name: name, pid: pid, NameOptions: o}
	if o.OnLoss == StopOnLoss {
		p, err := LocalProcess(s, pid)
		if err != nil {
			return nil, fmt.Errorf("%w; only its own node can stop it in a partition", err)
		}
		r.process = p
	}
	r.ctx, r.stop = context.WithCancel(s.Driver.Context())
	process, err := s.Node().Spawn("", ergoext.IdleOptions, &ergoext.Idle{End: r.ctx.Done(), Terminable: true, Ended: func(self etf.Pid) {
		r.stop()
		s.ProcessEnded(self)
	}})
	if err != nil {
		r.stop()
		return nil, fmt.Errorf("%w: cannot spawn the registration process: %w", status.ErrClosed, err)
	}
	r.self = process.Self()
	h, err := r.claim(ctx, Claim{Policy: o.Policy})
	if err != nil {
		go r.abandon()
		return nil, err
	}
	r.Rev = h.Rev
	r.keep(h)
	return r, nil
}

// LocalProcess returns the process that is to be registered, or ErrInvalidValue unless it runs on
// the store's node.
func LocalProcess(s *bucket.Store, pid etf.Pid) (gen.Process, error) {
	p := s.Node().ProcessByPid(pid)
	if p == nil || p.Self() != pid { // ergo compares only the ID
		return nil, fmt.Errorf("%w: cannot register %s: it is not a running process of %s", status.ErrInvalidValue, term.Format(pid), s.Name())
	}
	return p, nil
}

func (r *Registration) claim(ctx context.Context, c Claim) (*Hold, error) {
	c.Holder, c.Lifetime = r.self, r.ctx
	if r.OnLoss != IgnoreLoss {
		c.Reliant = string(r.pid.Node)
	}
	return ClaimName(ctx, r.bucket, r.name, r.pid, c)
}

// keep claims the name again when it is lost. It uses no goroutine until then.
func (r *Registration) keep(h *Hold) {
	claimed := time.Now()
	h.OnLoss(func(why error) {
		go func() {
			r.reportLoss(why)
			if !r.hasExited() {
				sleep.For(r.ctx, time.Until(claimed.Add(reclaimInterval)))
			}
			r.reclaim()
		}()
	})
}

// reportLoss notifies or terminates the process, given the cause for which its Hold has ended.
func (r *Registration) reportLoss(why error) {
	switch {
	case r.bucket.Context().Err() != nil:
		why = status.ErrClosed
	case errors.Is(why, context.Canceled): // Unregister has stopped the registration
		why = status.ErrErased
	}
	switch {
	case r.OnLoss == NotifyOnLoss:
		r.Lost(why)
	case r.OnLoss == StopOnLoss && r.process.IsAlive():
		go r.bucket.Store().Driver.Logger().Warn("terminating a process, because it may have lost its name",
			"name", FormatName(r.name), "pid", term.Format(r.pid), "cause", why)
		ergoext.Shutdown(r.process, "name_lost", lossShutdownTimeout)
		ergoext.AwaitGone(r.process) // the registration's exit would free a name that is still live, during Terminate
	}
}

// reclaim repeats the claim until it succeeds or the registration has to stop.
func (r *Registration) reclaim() {
	reached := time.Now()
	for r.ctx.Err() == nil && !r.hasExited() && time.Since(reached) < maxUnreachable {
		h, err := r.claim(r.ctx, Claim{Reclaim: true, Policy: driver.Retry})
		var taken *TakenError
		switch {
		case err == nil:
			if r.OnLoss == NotifyOnLoss {
				r.Reclaimed(h.Rev)
			}
			r.keep(h)
			return
		case errors.As(err, &taken):
			if taken.Pid != r.pid { // otherwise another registration has the name for the process
				r.Conflict(taken.Pid)
			}
			r.stop()
		case errors.Is(err, errNameLost):
			if !r.hasExited() {
				r.Conflict(etf.Pid{})
			}
			r.stop()
		case errors.Is(err, status.ErrUnregistered), errors.Is(err, status.ErrUnknownBucket):
			r.stop()
		case r.bucket.Store().Driver.Creation(string(r.pid.Node)) != 0:
			reached = time.Now()
		}
		sleep.For(r.ctx, reclaimDelay(time.Since(reached)))
	}
	r.abandon()
}

// hasExited reports whether the named process is known to have exited.
func (r *Registration) hasExited() bool {
	s := r.bucket.Store()
	creation := s.Driver.Creation(string(r.pid.Node))
	return creation != 0 && (creation != r.pid.Creation || !s.Alive(r.ctx, r.pid))
}

// abandon stops the registration, and frees what is not tied to its process.
func (r *Registration) abandon() {
	r.stop()
	if r.self.Node != r.pid.Node {
		_ = DropRegistration(r.bucket.Store().Driver.Context(), r.bucket, r.name, r.self, driver.Retry) // it fails only if the bucket has stopped
	}
}
