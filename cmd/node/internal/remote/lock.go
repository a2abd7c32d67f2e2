package remote

import (
	"context"
	"errors"
	"maps"
	"sync"
	"time"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/cmd/node/client"
	"github.com/paxoskv/paxoskv/dist"
	"github.com/paxoskv/paxoskv/internal/base/sleep"
	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/serve/request"
)

// Lock is a lock that this process holds or waits for: a key that is tied to one of its ergo
// processes. Its own methods must not be called concurrently; those of its Cluster may.
type Lock struct {
	*Cluster
	dialer dialer
	key    any
	// value identifies the holder, and pid is the process that the key is tied to.
	value []byte
	pid   etf.Pid
	rev   paxos.Rev
	// exit stops that process.
	exit context.CancelFunc
}

// The errors of Acquire, besides those of its requests.
var (
	// ErrLocked means that the key has another holder.
	ErrLocked = errors.New("the key is locked")
	// ErrCanceled means that the context was canceled before the lock was acquired.
	ErrCanceled = errors.New("the key is locked, or there is no quorum")
	// ErrUnconfirmed means that attempts without waiting have failed for too long.
	ErrUnconfirmed = errors.New("no quorum confirmed the lock in time")
)

// NewLock returns the lock of a key. value identifies the holder. The caller must call Close.
func (c *Cluster) NewLock(key any, value []byte) *Lock {
	return &Lock{Cluster: c, key: key, value: value, exit: func() {},
		dialer: dialer{client: c.Client, timeout: c.Timeout, ports: maps.Clone(c.Ports)}}
}

// Close stops the process that the key is tied to, which cancels its request or erases the key.
func (l *Lock) Close() { l.exit() }

// Key returns the key of the lock.
func (l *Lock) Key() any { return l.key }

// Token returns the fencing token of an acquired lock.
func (l *Lock) Token() uint64 { return l.rev.Counter }

// Acquire repeats its attempts until the members confirm that this process holds the key. With once
// it returns ErrLocked instead of waiting for another holder. The caller must stop the guard.
func (l *Lock) Acquire(ctx context.Context, once bool) (*Guard, error) {
	for began := time.Now(); ; {
		g, err := l.attempt(ctx, once)
		reason := request.ReasonOf(err)
		transient := isUnknown(err) || reason == "no_quorum" || reason == "busy"
		switch {
		case err == nil:
			return g, nil
		case ctx.Err() != nil:
			return nil, ErrCanceled
		case errors.Is(err, errFree):
			continue
		case !transient:
			return nil, err
		case once && time.Since(began) > l.Timeout/2: // another attempt would exceed the timeout by far
			return nil, ErrUnconfirmed
		}
		time.Sleep(RetryDelay)
	}
}

// renewProcess replaces the process that the key is tied to. The exit of the old one cancels its
// request, and erases what that request has acquired or still will.
func (l *Lock) renewProcess() (err error) {
	l.exit()
	var running context.Context
	running, l.exit = context.WithCancel(context.Background())
	l.pid, _, err = l.Listen(running)
	return err
}

// attempt makes one attempt to acquire the lock, and starts its guard.
func (l *Lock) attempt(ctx context.Context, once bool) (*Guard, error) {
	short, cancel := context.WithTimeout(ctx, l.Timeout)
	defer cancel()
	r, err := l.Report(short)
	if err == nil {
		err = l.connectMembers(short, r)
	}
	if err != nil {
		return nil, err
	}
	l.prefer(l.Reaches)
	if l.pid == (etf.Pid{}) || !once { // a repeated try_lock resumes the earlier one
		if err := l.renewProcess(); err != nil {
			return nil, err
		}
	}
	if once {
		l.rev, err = l.tryLock(short)
	} else {
		l.rev, err = l.waitInQueue(ctx, r)
	}
	if request.Unsupported(err) {
		l.rev, err = l.putLock(ctx, once)
	}
	if err != nil {
		return nil, err
	}
	return l.startGuard(ctx, r)
}

// held adds the options of a lock request.
func (l *Lock) held(call request.Call) request.Call {
	return call.With(request.OptNoWait, request.OptPID(l.pid), request.OptValue(l.value), request.OptResume)
}

// tryLock returns the rev of the lock, or ErrLocked. The request is fenced like a put, so an
// attempt on a paused member cannot take effect after either result.
func (l *Lock) tryLock(ctx context.Context) (rev paxos.Rev, err error) {
	rev, err = request.RevOf(l.sendFenced(ctx, l.held(request.TryLockCall(l.key)), nil))
	if reason := request.ReasonOf(err); reason == "locked" || reason == "never_free" {
		err = ErrLocked
	}
	return rev, err
}

// waitInQueue waits for the lock on the node that has sent the report r, and returns its rev. It
// returns ErrNoReply as soon as that node stops responding.
func (l *Lock) waitInQueue(ctx context.Context, r status.Report) (rev paxos.Rev, err error) {
	node, began := l.lastNode(), time.Now()
	waiting, stop := context.WithCancel(ctx)
	var pings sync.WaitGroup
	defer pings.Wait()
	defer stop()
	pings.Go(func() {
		defer stop()
		for sleep.For(waiting, sparePingInterval) && l.responds(waiting, node) {
			_ = l.connectMembers(waiting, r) // a member cannot connect to a client
		}
	})
	call := l.held(request.LockCall(l.key))
	received, err := l.exchange(waiting, node, call, request.OptNoTimeout, request.OptBucket(l.Bucket))
	if errors.Is(err, dist.ErrTooLarge) {
		return rev, request.Failed("too_large")
	}
	replied := err == nil
	if replied {
		rev, err = request.RevOf(l.read(call, received.Term))
	}
	reason := request.ReasonOf(err)
	changed := reason == "invalid_value" && time.Since(began) > sparePingInterval // new members are not connected
	switch {
	case !replied, changed, reason == "closed", reason == "canceled":
		l.slow.Store(node)
		return rev, ErrNoReply
	case reason == "no_quorum":
		l.slow.Store(node)
	}
	return rev, err
}

// responds reports whether a node replies within half of the timeout that it has a quorum.
func (l *Lock) responds(ctx context.Context, node string) bool {
	ctx, cancel := context.WithTimeout(ctx, l.Timeout/2)
	defer cancel()
	return l.hasQuorum(ctx, node)
}

// connectMembers connects to all members concurrently, because a key can only be tied to a process
// that a quorum is connected to. Once a quorum is connected, it waits only briefly for the rest.
func (l *Lock) connectMembers(ctx context.Context, r status.Report) error {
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
			connected++
			if connected == paxos.Quorum(r.Size) {
				enough = time.After(RetryDelay)
			}
		case <-enough:
			return nil
		}
	}
	return nil
}

// dialer connects to nodes. It copies the settings that it needs, because an attempt may outlive
// the command's use of the client.
type dialer struct {
	client  *client.Client
	timeout time.Duration
	ports   map[string]int
}

// dial connects to node at its configured address or, failing that, at the address that another
// node reported for it.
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
	c.Wire.SetAddress(node, Address(d.ports, node)) // after a restart only EPMD may know the port
	return err
}

// Unlock releases the key and stops its process, and returns when another process can acquire it. g
// must have stopped.
func (l *Lock) Unlock(g *Guard) {
	l.prefer(func(node string) bool { return g.lease.responds(l.Wire.Called(node), time.Now()) })
	_, err := l.Request(context.Background(), request.UnlockCall(l.key, request.RevTerm(l.rev)).With(request.OptNoWait))
	l.exit()
	if request.Unsupported(err) {
		l.awaitRelease()
	}
}
