package remote

import (
	"context"
	"errors"
	"fmt"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/entitykey"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/request"
	"github.com/paxoskv/paxoskv/internal/status"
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
	state, err := c.stateOf(ctx, kind, record)
	return Entity{Kind: kind, ID: id, State: state, Record: record, rev: stored.Rev}, err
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

// errFound stops a listing at its first match.
var errFound = errors.New("a key was found")

// HasEntities reports whether a kind has a record. c.Timeout applies to each page of the listing.
func (c *Cluster) HasEntities(ctx context.Context, kind etf.Atom) (bool, error) {
	err := c.List(ctx, false, func(page []request.Entry) error {
		for _, e := range page { // an older node lists all keys
			if found, _, ok := entitykey.ParseRecordKey(encoded(e.Key)); ok && found == kind {
				return errFound
			}
		}
		return nil
	}, request.OptPrefix(entitykey.RecordsOf(kind)))
	if errors.Is(err, errFound) {
		return true, nil
	}
	return false, err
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

// encoded returns the canonical encoding of a term from a reply, or nil if it has none.
func encoded(v any) term.Raw {
	raw, _ := term.Key(v)
	return raw
}
