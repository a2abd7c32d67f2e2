package paxoskv

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/ergo-services/ergo/gen"

	"github.com/paxoskv/paxoskv/actors"
	"github.com/paxoskv/paxoskv/internal/base/sleep"
	"github.com/paxoskv/paxoskv/internal/base/termfmt"
	"github.com/paxoskv/paxoskv/internal/entities/hosting"
	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/serve/web/health"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
)

// EntityKind is a *entity.Type or an entity.Kind.
type EntityKind interface {
	Host() gen.SupervisorChildSpec
}

// Entities runs this node's share of the entities of some kinds, and lets the [Store] call them:
//
//	store, err := paxoskv.Start(ctx, name, paxoskv.DataDir(dir), paxoskv.Entities(orders, stocks))
//	...
//	total, err := addItem(ctx, store, "order-17", item)
//
// An entity.Kind without an Actor, such as orders.Kind, only sends requests to other nodes.
//
// Start returns, and /readyz passes, once this node accepts entities of each kind. Neither waits
// for other nodes to host a kind, for room in a full cluster, or for the upgrade of hosts that
// cannot read a Version. Handlers may run before Start returns, so they use the store through
// [Default].
//
// A host that crashes restarts after a backoff, and never stops the store. [Store.Close] hands the
// entities over to other nodes.
//
// Start returns ErrRefused for a nil, invalid or repeated kind, and for one whose name belongs to a
// bucket or another process.
func Entities(kinds ...EntityKind) StartOption {
	return startOption(func(o *startOptions) { o.kinds = append(o.kinds, kinds...) })
}

// ProcessByName returns the process that is registered under a name on the store's node. It returns
// nil if there is none, or if the store has stopped. It makes every Store an entity.Local; the
// bucket and the prefix of the handle do not affect entities.
func (s *Store) ProcessByName(name string) gen.Process {
	on := s.on
	if on == nil {
		on = s.resolveCached()
	}
	if on == nil || on.Driver.IsStopped() {
		return nil
	}
	return on.ProcessByName(name)
}

// resolveCached is resolve without its global lock, while the handle's bucket is running.
func (s *Store) resolveCached() *bucket.Store {
	if b := s.last.Load(); b != nil && b.Up() {
		return b.Store()
	}
	on := s.resolve()
	if on != nil {
		s.last.Store(on.Started(s.bucket))
	}
	return on
}

// entityHosts are the hosts of the option Entities.
type entityHosts []gen.SupervisorChildSpec

// hostsOf validates kinds, and returns their hosts.
func hostsOf(kinds []EntityKind) (hosts entityHosts, _ error) {
	for i, kind := range kinds {
		host, err := hostOf(kind)
		if err == nil && slices.ContainsFunc(hosts, func(other gen.SupervisorChildSpec) bool { return other.Name == host.Name }) {
			err = fmt.Errorf("an earlier one also has the name %q; list each kind once", host.Name)
		}
		if err != nil {
			return nil, fmt.Errorf("%w: cannot host kind %d of Entities: %w", ErrRefused, i+1, err)
		}
		hosts = append(hosts, host)
	}
	return hosts, nil
}

func hostOf(kind EntityKind) (host gen.SupervisorChildSpec, err error) {
	if v := reflect.ValueOf(kind); kind == nil || v.Kind() == reflect.Pointer && v.IsNil() {
		return host, errors.New("it is nil; create it before Start")
	}
	defer func() {
		if r := recover(); r != nil { // Host has no other way to reject its options
			err = fmt.Errorf("%v", r)
		}
	}()
	host = kind.Host()
	switch fault := termfmt.AtomFault(host.Name); {
	case !hosting.IsKind(host):
		return host, fmt.Errorf("it is a %T; pass a *entity.Type or an entity.Kind", kind)
	case host.Name == "", host.Name == "true", host.Name == "false":
		return host, errors.New("its name is empty or a boolean; set another Name")
	case fault != "":
		return host, fmt.Errorf("its name %.64q is invalid, because %s; set another Name", host.Name, fault)
	}
	return host, nil
}

// delayReadiness is a driver.Options.OnStart, so that /readyz covers the hosts before it can pass.
func (hosts entityHosts) delayReadiness(service gen.Process, _ *driver.Options) func() error {
	return func() error {
		on, err := bucket.OfProcess(service)
		if err == nil {
			health.RequireEntities(on, func() []string { return hosts.whyNotReady(on) })
		}
		return err
	}
}

// whyNotReady returns one reason for each host that is not ready.
func (hosts entityHosts) whyNotReady(on *bucket.Store) (reasons []string) {
	for _, host := range hosts {
		if reason := hosting.WhyNotReady(on, host.Name); reason != "" {
			reasons = append(reasons, fmt.Sprintf("kind %q: %s", host.Name, reason))
		}
	}
	return reasons
}

// start starts the hosts, and waits until they are ready.
func (hosts entityHosts) start(ctx context.Context, on *bucket.Store) error {
	for _, host := range hosts {
		if on.Bucket(host.Name) != nil || on.ProcessByName(host.Name) != nil {
			return fmt.Errorf("%w: cannot host the kind %q: a bucket or another process has that name; rename one of them",
				ErrRefused, host.Name)
		}
		hosting.MarkSupervised(on, host.Name)
	}
	for _, host := range hosts {
		supervisor, err := actors.Host(host)
		if err == nil {
			_, err = on.Node().Spawn("", gen.ProcessOptions{}, supervisor)
		}
		if err != nil {
			return fmt.Errorf("cannot host the kind %q: %w", host.Name, err)
		}
	}
	return hosts.wait(ctx, on)
}

// hostPollInterval is how often Start checks whether the hosts are ready.
const hostPollInterval = 5 * time.Millisecond

func (hosts entityHosts) wait(ctx context.Context, on *bucket.Store) error {
	logged := time.Now()
	for {
		cause := strings.Join(hosts.whyNotReady(on), "; ")
		if err := on.Driver.Err(); err != nil || cause == "" {
			return err
		}
		for _, host := range hosts {
			if err := hosting.LockError(on, host.Name); err != nil {
				return fmt.Errorf("%w: cannot host the kind %q: %w", ErrClosed, host.Name, err)
			}
		}
		if time.Since(logged) >= waitLogInterval {
			on.Driver.Logger().Warn("still waiting for the hosts of entities", "cause", cause)
			logged = time.Now()
		}
		if !sleep.For(ctx, hostPollInterval) {
			return fmt.Errorf("the entities cannot be called yet (%s); run paxoskv doctor: %w", cause, context.Cause(ctx))
		}
	}
}
