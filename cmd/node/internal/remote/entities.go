package remote

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/base/progname"
	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/serve/request"
	"github.com/paxoskv/paxoskv/internal/store/coord"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
	"github.com/paxoskv/paxoskv/term"
)

// EntityState is what the store shows about an entity.
type EntityState string

// The states of an entity.
const (
	EntityRunning  EntityState = "running"  // Its owner is live.
	EntityOrphaned EntityState = "orphaned" // Its owner is not.
	EntityIdle     EntityState = "idle"
	EntityWanted   EntityState = "wanted"
	EntityAbsent   EntityState = "absent" // It has no record.
)

// Entity is what the store has about an entity.
type Entity struct {
	Kind  etf.Atom
	ID    string
	State EntityState
	// Record and rev are zero if the entity is absent.
	Record entitykey.Record
	rev    paxos.Rev
}

// ReadEntity reads the record of an entity and the key of its owner, within c.Timeout.
func (c *Cluster) ReadEntity(ctx context.Context, kind etf.Atom, id string) (Entity, error) {
	ctx, cancel := context.WithTimeout(ctx, c.Timeout)
	defer cancel()
	e, err := c.readRecord(ctx, kind, id)
	if err == nil && e.State != EntityAbsent {
		e.State, err = c.stateOf(ctx, kind, e.Record)
	}
	return e, err
}

// readRecord is ReadEntity without the key of the owner, so the only State is EntityAbsent.
func (c *Cluster) readRecord(ctx context.Context, kind etf.Atom, id string) (Entity, error) {
	key := entitykey.RecordKey(kind, id)
	stored, err := c.Get(ctx, request.GetCall(key), request.OptRev)
	if request.ReasonOf(err) == "not_found" {
		return Entity{Kind: kind, ID: id, State: EntityAbsent}, nil
	} else if err != nil {
		return Entity{}, err
	}
	record, err := entitykey.ParseRecord(encoded(stored.Value))
	if err != nil {
		return Entity{}, fmt.Errorf("%s: %w", status.OneLine(term.FormatStrict(key)), err)
	}
	return Entity{Kind: kind, ID: id, Record: record, rev: stored.Rev}, nil
}

func (c *Cluster) stateOf(ctx context.Context, kind etf.Atom, record entitykey.Record) (EntityState, error) {
	switch {
	case record.Idle:
		return EntityIdle, nil
	case record.Owner == entitykey.Owner{}:
		return EntityWanted, nil
	}
	lock, err := c.Get(ctx, request.GetCall(entitykey.HostKey(kind, record.Owner.Pid)), request.OptSince)
	switch {
	case err == nil && lock.Since.Counter == record.Owner.Token:
		return EntityRunning, nil
	case err == nil || request.ReasonOf(err) == "not_found":
		return EntityOrphaned, nil
	}
	return "", err
}

// HasEntities reports whether a kind has a record. c.Timeout applies to each page of the listing.
func (c *Cluster) HasEntities(ctx context.Context, kind etf.Atom) (bool, error) {
	return c.HasKeyWith(ctx, entitykey.RecordsOf(kind))
}

// HasKind reports whether a kind has a host, an index, a record, a message, a receipt or a cast.
func (c *Cluster) HasKind(ctx context.Context, kind etf.Atom) (bool, error) {
	return c.HasKeyWith(ctx, entitykey.HostsOf(kind), entitykey.RecordsOf(kind), entitykey.MessagesOf(kind), entitykey.ReceiptsOf(kind),
		entitykey.RejectedOf(kind), entitykey.CastsOf(kind))
}

// KnownKinds returns the sorted kinds that have a host or an index. Finding the others would
// require a listing of all records.
func (c *Cluster) KnownKinds(ctx context.Context) (kinds []etf.Atom, _ error) {
	prefix, err := NewPrefix(entitykey.AllHosts())
	if err != nil {
		return nil, err
	}
	err = c.ListPrefix(ctx, prefix, false, func(page []request.Entry) error {
		for _, e := range page {
			if key := request.Elements(e.Key); len(key) > 1 {
				if kind, isAtom := key[1].(etf.Atom); isAtom {
					kinds = append(kinds, kind)
				}
			}
		}
		return nil
	})
	slices.Sort(kinds)
	return slices.Compact(kinds), err
}

// EntityHost is a host key with its value.
type EntityHost struct {
	entitykey.Host
	State etf.Atom
}

// EntityHosts returns the hosts whose keys have a prefix. c.Timeout applies to each page of the
// listing.
func (c *Cluster) EntityHosts(ctx context.Context, prefix etf.Term) (hosts []EntityHost, _ error) {
	hasPrefix, err := term.Prefix(prefix) // an older node lists all keys
	if err != nil {
		return nil, err
	}
	err = c.List(ctx, true, func(page []request.Entry) error {
		for _, e := range page {
			key := encoded(e.Key)
			if host, ok := entitykey.ParseHostKey(key); ok && hasPrefix(string(key)) {
				hosts = append(hosts, EntityHost{host, entitykey.HostState(encoded(e.Value))})
			}
		}
		return nil
	}, request.OptPrefix(prefix))
	return hosts, err
}

// servingHosts returns the hosts of a kind that accept requests.
func (c *Cluster) servingHosts(ctx context.Context, kind etf.Atom) ([]EntityHost, error) {
	hosts, err := c.EntityHosts(ctx, entitykey.HostsOf(kind))
	if err != nil {
		return nil, errors.New("the hosts cannot be listed; run \"" + progname.Name + " doctor\"")
	}
	hosts = slices.DeleteFunc(hosts, func(h EntityHost) bool { return h.State != entitykey.Serving })
	if slices.ContainsFunc(hosts, func(h EntityHost) bool { return !c.Reaches(string(h.Pid.Node)) }) {
		_, _ = c.Neighbors(ctx) // it learns the addresses of Go hosts without EPMD
	}
	return hosts, nil
}

// reachHost connects to the node of a host.
func (c *Cluster) reachHost(ctx context.Context, node string) error {
	if err := c.Reach(ctx, node, 1); err != nil {
		return fmt.Errorf("cannot connect to %s (%w); if EPMD does not list it, run the command in the shell of a node", node, err)
	}
	return nil
}

// Singleton is the lock of a singleton.
type Singleton struct {
	Name any
	// Keeper is the process that runs its instance.
	Keeper etf.Pid
}

// Singletons returns the singletons that run on some node. c.Timeout applies to each page of the
// listing.
func (c *Cluster) Singletons(ctx context.Context) (singletons []Singleton, _ error) {
	prefix, err := NewPrefix(etf.Tuple{coord.SingletonModule})
	if err != nil {
		return nil, err
	}
	err = c.ListPrefix(ctx, prefix, true, func(page []request.Entry) error {
		for _, e := range page {
			key, value := request.Elements(e.Key), e.Value
			if pair, _ := value.(etf.Tuple); len(pair) == 2 { // a bare pid is the instance itself
				value = pair[0]
			}
			if keeper, isPid := value.(etf.Pid); isPid && len(key) == 2 {
				singletons = append(singletons, Singleton{key[1], keeper})
			}
		}
		return nil
	})
	return singletons, err
}

// encoded returns the canonical encoding of a term from a reply, or nil if it has none.
func encoded(v any) term.Raw {
	raw, _ := term.Key(v)
	return raw
}
