package remote

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/entitykey"
	"github.com/paxoskv/paxoskv/internal/progname"
	"github.com/paxoskv/paxoskv/internal/request"
)

// DeleteEntity stops an entity, and deletes its state and its alarm. Its reason is not_found if the
// entity has no record. c.Timeout applies to each step. With force, the host may kill an instance
// that has acknowledged casts.
//
// Only a host can stop an instance. If none accepts the request, DeleteEntity deletes the record
// itself, unless that has a live owner.
func (c *Cluster) DeleteEntity(ctx context.Context, kind etf.Atom, id string, force bool) error {
	for {
		e, err := c.ReadEntity(ctx, kind, id)
		if request.IsDamaged(err) {
			return c.deleteLostEntity(ctx, kind, id, force)
		} else if err != nil {
			return err
		} else if e.State == EntityAbsent {
			return request.Failed("not_found")
		}
		err = c.deleteThroughHost(ctx, e, force)
		if err == nil || isUnknown(err) {
			return err
		} else if e.State == EntityRunning {
			return &request.Failure{Reason: "refused",
				Text: fmt.Sprintf("the entity was not deleted, because it runs on %s and no host has stopped it: %v", e.Record.Owner.Pid.Node, err)}
		}
		if err := c.deleteRecord(ctx, e); !isConflict(err) {
			return err
		}
	}
}

// deleteLostEntity is DeleteEntity for a record whose value is lost, so that its owner is unknown.
// An instance that no host has stopped cannot save any more.
func (c *Cluster) deleteLostEntity(ctx context.Context, kind etf.Atom, id string, force bool) error {
	if err := c.deleteThroughHost(ctx, Entity{Kind: kind, ID: id}, force); err == nil || isUnknown(err) {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, c.Timeout)
	defer cancel()
	_, err := c.Delete(ctx, entitykey.RecordKey(kind, id), nil)
	return err
}

// deleteThroughHost tries the serving hosts until one deletes the entity, or may have. Any host
// routes the request to the owner. A forced one goes to the owner first, because an older host
// would route it without the option.
func (c *Cluster) deleteThroughHost(ctx context.Context, e Entity, force bool) error {
	hosts, err := c.EntityHosts(ctx, entitykey.HostsOf(e.Kind))
	if err != nil {
		return errors.New("the hosts cannot be listed; run \"" + progname.Name + " doctor\"")
	}
	hosts = slices.DeleteFunc(hosts, func(h EntityHost) bool { return h.State != entitykey.Serving })
	if slices.ContainsFunc(hosts, func(h EntityHost) bool { return !c.Reaches(string(h.Pid.Node)) }) {
		_, _ = c.Neighbors(ctx) // it learns the addresses of Go hosts without EPMD
	}
	if owner := slices.IndexFunc(hosts, func(h EntityHost) bool { return h.Pid == e.Record.Owner.Pid }); force && owner > 0 {
		hosts[0], hosts[owner] = hosts[owner], hosts[0]
	}
	err = errors.New("all hosts are draining; repeat the command")
	for _, host := range hosts {
		err = c.sendDelete(ctx, string(host.Pid.Node), e, force)
		if err == nil || isUnknown(err) {
			break
		}
	}
	return err
}

// sendDelete sends the request to the host on a node.
func (c *Cluster) sendDelete(ctx context.Context, node string, e Entity, force bool) error {
	ctx, cancel := context.WithTimeout(ctx, c.Timeout)
	defer cancel()
	if err := c.Reach(ctx, node, 1); err != nil {
		return fmt.Errorf("cannot connect to %s (%w); if EPMD does not list it, run the command in the shell of a node", node, err)
	}
	_, err := c.Ask(ctx, node, request.DeleteEntityCall(e.Kind, e.ID, force))
	if force && request.ReasonOf(err) == "bad_request" {
		// Release 0.6 forces every delete, and release 0.5 none. Neither knows the option.
		_, err = c.Ask(ctx, node, request.DeleteEntityCall(e.Kind, e.ID, false))
	}
	if err == nil {
		return nil
	}
	switch reason := request.ReasonOf(err); reason {
	case "bad_request":
		return errors.New("a host of release 0.4 cannot delete entities; upgrade all hosts")
	case "unavailable", "busy", "start_failed":
		return fmt.Errorf("%s returned %s; check its log, and repeat the command", node, reason)
	}
	return errIndeterminate
}

// deleteRecord deletes the record of an entity unless it has changed, and then its hints. It reads
// their revs first, so that it cannot delete the hints of a later record. A host deletes any hint
// that remains when it is due.
func (c *Cluster) deleteRecord(ctx context.Context, e Entity) error {
	ctx, cancel := context.WithTimeout(ctx, c.Timeout)
	defer cancel()
	hints := []entitykey.Hint{entitykey.Remembered(e.ID)}
	if alarm := e.Record.Alarm; alarm.IsSet() {
		hints = append(hints, alarm.Hint(e.ID))
	}
	revs := make(map[entitykey.Hint]etf.Term)
	for _, hint := range hints {
		if found, err := c.Get(ctx, request.GetCall(hint.Key(e.Kind)), request.OptRev); err == nil {
			revs[hint] = request.RevTerm(found.Rev)
		}
	}
	if _, err := c.Delete(ctx, entitykey.RecordKey(e.Kind, e.ID), request.RevTerm(e.rev)); err != nil {
		return err
	}
	for hint, rev := range revs {
		_, _ = c.Delete(ctx, hint.Key(e.Kind), rev)
	}
	return nil
}
