package certmagickv

import (
	"cmp"
	"context"
	"runtime"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv"
)

// walk calls visit with the file of this name and with each file below it. A file that changes
// meanwhile may be visited again. It returns ErrNotFound if there is none, except for the root.
func (c *clusterFiles) walk(ctx context.Context, name string, visit func(paxoskv.Entry) error) error {
	return read(ctx, c.kv, func(ctx context.Context) error { return c.readWatch(ctx, name, visit) })
}

// readWatch implements walk. It reads a watch of the prefix up to Current, which includes every
// write that has returned on any node. Store.Scan would list the whole bucket each time, and
// certmagic.CleanStorage walks twice for each certificate.
func (c *clusterFiles) readWatch(ctx context.Context, name string, visit func(paxoskv.Entry) error) error {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	events, err := c.kv.WithPrefix(keyOf(name)).WatchAll(ctx)
	if err == nil {
		err = c.keepIndex(ctx)
	}
	if err != nil {
		return err
	}
	found := isRoot(name)
	for e := range events {
		// This is Event.Err, which the store that go.mod requires does not have.
		if damaged, isError := e.Value.(error); isError {
			return damaged
		}
		switch {
		case e.Kind == paxoskv.Chosen:
			found = true
			if err := visit(e.Entry); err != nil {
				return err
			}
		case e.Kind == paxoskv.Current && found:
			return nil
		case e.Kind == paxoskv.Current:
			return paxoskv.ErrNotFound
		}
	}
	return cmp.Or(context.Cause(ctx), paxoskv.ErrClosed)
}

// keepIndex keeps a watch open between walks. A node reads a bucket and indexes it by prefix for
// its first such watch, and follows only the changes until its last one ends. The prefix of this
// watch matches no key. ctx limits only its start.
func (c *clusterFiles) keepIndex(ctx context.Context) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.indexWatch != nil && drain(c.indexWatch) {
		return nil
	}
	watching, stop := context.WithCancel(context.Background())
	defer context.AfterFunc(ctx, stop)()
	events, err := c.kv.WithPrefix(etf.Tuple{etf.Atom("certmagic_index")}).WatchAll(watching)
	if err != nil {
		stop()
		return err
	}
	c.indexWatch = events
	runtime.AddCleanup(c, func(stop context.CancelFunc) { stop() }, stop) // certmagic.Storage has no Close
	return nil
}

// drain discards the events that are ready, and reports whether the watch is still open.
func drain(events <-chan paxoskv.Event) (open bool) {
	for {
		select {
		case _, open := <-events:
			if !open {
				return false
			}
		default:
			return true
		}
	}
}
