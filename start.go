package paxoskv

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/paxoskv/paxoskv/actors"
	"github.com/paxoskv/paxoskv/dist"
	"github.com/paxoskv/paxoskv/dist/epmd"
	"github.com/paxoskv/paxoskv/internal/base/cookie"
	"github.com/paxoskv/paxoskv/internal/base/sleep"
	"github.com/paxoskv/paxoskv/internal/base/status/logqueue"
	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/serve/boot"
	"github.com/paxoskv/paxoskv/internal/serve/report"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
)

// Start starts a node and its store, and returns once a quorum is reachable. name has the form
// NAME@HOST, where HOST is the address at which other nodes reach this machine. If ctx is canceled
// first, Start stops the node and returns an error that lists the unreachable nodes and the causes.
// After Start has returned, ctx has no effect: call Close to stop the node.
//
// Every node needs one of the options [DataDir], [InMemory] and [NoSeat]. A node whose HOST is not
// a loopback address also needs [TLS] or [Plaintext].
//
// With the [Standby] option, Start also waits until the node has the data. With [Entities], it
// waits until they can be called.
//
// The nodes of a cluster authenticate with a shared secret, the cookie. Without the [Cookie] option
// it is read from the file .erlang.cookie, as in Erlang, so machines with different files cannot
// connect. Nodes look up each other's ports in EPMD, whose own port ERL_EPMD_PORT overrides. If a
// machine runs no EPMD, its first node provides one.
//
// A program should run only one node, because ergo has global state.
func Start(ctx context.Context, name string, opts ...StartOption) (*Store, error) {
	o := startOptions{node: boot.Options{
		Store: driver.Options{Logger: slog.Default()},
		Links: dist.Options{EPMD: dist.EPMD{Port: epmd.Port()}, Addresses: make(map[string]string)},
	}}
	for _, opt := range opts {
		opt.start(&o)
	}
	s, err := o.run(ctx, name)
	if why := context.Cause(ctx); err != nil && why != nil && !errors.Is(err, why) {
		err = fmt.Errorf("%w: %w", why, err) // canceling ctx stops the node
	}
	if err != nil {
		return nil, fmt.Errorf("start %s: %w", name, err)
	}
	return s, nil
}

// check returns the errors of the options, and of the choice of storage.
func (o *startOptions) check() error {
	if o.err != nil {
		return o.err
	}
	choice := boot.Storage{DataDir: o.node.DataDir, InMemory: o.inMemory, NoSeat: o.node.Store.NoSeat}
	names := boot.StorageNames{DataDir: "paxoskv.DataDir(dir)", InMemory: "paxoskv.InMemory()", NoSeat: "paxoskv.NoSeat()"}
	if err := choice.Check(names); err != nil {
		return fmt.Errorf("%w: %w", ErrRefused, err)
	}
	return nil
}

func (o *startOptions) run(ctx context.Context, name string) (_ *Store, err error) {
	if err := o.check(); err != nil {
		return nil, err
	}
	o.node.Store.Logger = logqueue.Wrap(o.node.Store.Logger)
	o.node.Links.Log = o.node.Store.Logger // one queue keeps the lines in order
	if o.node.Links.Cookie == "" {
		o.node.Links.Cookie, err = cookie.Default()
		if err != nil {
			return nil, err
		}
	}
	// A cookie read from a file often has a trailing newline. Nodes of releases 0.1 and 0.2 treat
	// the newline as part of the cookie, so the untrimmed form is accepted too.
	if links := &o.node.Links; cookie.Line(links.Cookie) != links.Cookie {
		links.FormerCookies = append(links.FormerCookies, links.Cookie)
		links.Cookie = cookie.Line(links.Cookie)
	}
	if warning := cookie.Warning(o.node.Links.Cookie); warning != "" {
		o.node.Store.Logger.Warn(warning)
	}
	if err := o.node.Store.Check(); err != nil {
		return nil, err
	}
	buckets := slices.Concat(o.buckets, o.emptiable)
	for _, name := range buckets {
		if err := bucket.CheckBucket(name); err != nil {
			return nil, err
		}
	}
	hosts, err := hostsOf(o.kinds)
	if err != nil {
		return nil, err
	}
	if len(hosts) > 0 {
		o.node.Store.OnStart = hosts.delayReadiness
	}
	o.node.Application = actors.Standalone(o.buckets, o.emptiable)
	on, _, err := boot.Node(ctx, name, o.node)
	if err != nil {
		return nil, err
	}
	s := &Store{on: on, bucket: bucket.DefaultBucket}
	err = s.waitReady(ctx, buckets)
	if err == nil && o.node.Store.Standby {
		err = s.waitForData(ctx)
	}
	if err == nil && len(hosts) > 0 {
		err = hosts.start(ctx, on)
	}
	if err != nil {
		on.StopState.Drain() // some kinds may already have taken entities over
		on.Stop()
		return nil, err
	}
	return s, nil
}

// waitLogInterval is how often Start logs that it is still waiting.
const waitLogInterval = 10 * time.Second

// waitReady waits until all buckets are running and a quorum is reachable.
func (s *Store) waitReady(ctx context.Context, buckets []string) error {
	for _, name := range append([]string{s.bucket}, buckets...) {
		if err := s.Bucket(name).WaitForBucket(ctx); err != nil {
			return err
		}
	}
	for {
		short, cancel := context.WithTimeout(ctx, waitLogInterval)
		err := s.WaitForQuorum(short)
		cancel()
		if !errors.Is(err, ErrNoQuorum) {
			return err
		}
		r := report.Of(s.on)
		missing := r.WithoutQuorum()
		if ctx.Err() != nil {
			return fmt.Errorf("%w: %s (%w)", ErrNoQuorum, missing, context.Cause(ctx))
		}
		s.on.Driver.Logger().Warn("still waiting for a quorum", "cause", missing)
	}
}

// dataPollInterval is how often Start checks whether a standby has the data.
const dataPollInterval = 50 * time.Millisecond

// waitForData waits until this node, a standby, has the data.
func (s *Store) waitForData(ctx context.Context) error {
	logged := time.Now()
	for {
		r := report.Of(s.on)
		if err := s.on.Driver.Err(); err != nil || !r.AwaitsData {
			return err
		}
		if time.Since(logged) >= waitLogInterval {
			s.on.Driver.Logger().Info("still copying the data", "progress", r.CopyProgress())
			logged = time.Now()
		}
		if !sleep.For(ctx, dataPollInterval) {
			return fmt.Errorf("this standby does not have the data yet (%s); allow more time: %w", r.CopyProgress(), context.Cause(ctx))
		}
	}
}
