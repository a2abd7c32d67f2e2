package remote

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/serve/request"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
)

// DeleteOption is an option of the request delete.
type DeleteOption = etf.Atom

const (
	// Force lets the host kill an instance that has acknowledged casts.
	Force DeleteOption = "force"
	// withMessages makes the host delete the entity's messages while no instance runs.
	withMessages DeleteOption = "messages"

	// maxDeleteRounds limits the deletes of an entity that keeps getting messages.
	maxDeleteRounds = 10
)

// DeleteEntityAndMessages is DeleteEntity that also drops the messages of other senders, and
// returns how many messages and timers were pending at first. Its reason is not_found only if there
// were none either.
//
// It drops those that remain after the delete itself: if the kind has no host or one of release
// 0.6, or if they have just arrived. They may have started the entity, so it then deletes it again.
func (c *Cluster) DeleteEntityAndMessages(ctx context.Context, kind etf.Atom, id string, options ...DeleteOption) (int, error) {
	pending, err := c.TicketsTo(ctx, kind, id)
	if err != nil {
		return 0, err
	}
	options = append(slices.Clip(options), withMessages)
	for round := range maxDeleteRounds {
		err := c.DeleteEntity(ctx, kind, id, options...)
		if isUnknown(err) && c.isAbsent(ctx, kind, id) { // the host is still dropping many messages
			err = nil
		}
		if isAbsent := request.ReasonOf(err) == "not_found"; err != nil && (!isAbsent || round == 0 && len(pending) == 0) {
			return 0, err
		}
		found, err := c.dropMessagesTo(ctx, kind, id)
		if err != nil {
			return 0, StepFailed("the entity is deleted, but dropping its messages has failed", err)
		}
		// A message that was about to run may have started the entity. So may callers, at any time.
		if found == 0 && (round > 0 || c.isAbsent(ctx, kind, id)) {
			return len(pending), nil
		}
	}
	return 0, fmt.Errorf("the entity was deleted %d times, but still gets messages; stop their senders, or upgrade its hosts", maxDeleteRounds)
}

func (c *Cluster) isAbsent(ctx context.Context, kind etf.Atom, id string) bool {
	e, err := c.ReadEntity(ctx, kind, id)
	return err == nil && e.State == EntityAbsent
}

// DeleteEntity stops an entity, and deletes its state, its alarm and its timers. Its reason is
// not_found if the entity has no record. c.Timeout applies to each step.
//
// Only a host can stop an instance. If none accepts the request, DeleteEntity deletes the record
// itself, unless that has a live owner.
func (c *Cluster) DeleteEntity(ctx context.Context, kind etf.Atom, id string, options ...DeleteOption) error {
	for {
		e, err := c.ReadEntity(ctx, kind, id)
		if request.IsDamaged(err) {
			return c.deleteLostEntity(ctx, kind, id, options)
		} else if err != nil {
			return err
		} else if e.State == EntityAbsent {
			return request.Failed("not_found")
		}
		err = c.deleteThroughHost(ctx, e, options)
		if err == nil || isUnknown(err) {
			return err
		} else if e.State == EntityRunning {
			return &request.Failure{Reason: "refused",
				Text: fmt.Sprintf("the entity was not deleted, because it runs on %s and no host has stopped it: %v", e.Record.Owner.Pid.Node, err)}
		}
		err = c.deleteWithWork(ctx, kind, id, options, func() error { return c.deleteRecord(ctx, e) })
		if !isConflict(err) {
			return err
		}
	}
}

// deleteLostEntity is DeleteEntity for a record whose value is lost, so that its owner is unknown.
// An instance that no host has stopped cannot save any more.
func (c *Cluster) deleteLostEntity(ctx context.Context, kind etf.Atom, id string, options []DeleteOption) error {
	if err := c.deleteThroughHost(ctx, Entity{Kind: kind, ID: id}, options); err == nil || isUnknown(err) {
		return err
	}
	return c.deleteWithWork(ctx, kind, id, options, func() error { return c.deleteKey(ctx, entitykey.RecordKey(kind, id)) })
}

// deleteThroughHost tries the serving hosts until one deletes the entity, or may have. Any host
// routes the request to the owner. One with options goes to the owner first, because an older host
// would route it without them.
func (c *Cluster) deleteThroughHost(ctx context.Context, e Entity, options []DeleteOption) error {
	hosts, err := c.servingHosts(ctx, e.Kind)
	if err != nil {
		return err
	}
	if owner := slices.IndexFunc(hosts, func(h EntityHost) bool { return h.Pid == e.Record.Owner.Pid }); len(options) > 0 && owner > 0 {
		hosts[0], hosts[owner] = hosts[owner], hosts[0]
	}
	err = errors.New("all hosts are draining; repeat the command")
	for _, host := range hosts {
		err = c.sendDelete(ctx, string(host.Pid.Node), e, options)
		if err == nil || isUnknown(err) {
			break
		}
	}
	return err
}

// sendDelete sends the request to the host on a node.
func (c *Cluster) sendDelete(ctx context.Context, node string, e Entity, options []DeleteOption) error {
	ctx, cancel := context.WithTimeout(ctx, c.Timeout)
	defer cancel()
	if err := c.reachHost(ctx, node); err != nil {
		return err
	}
	_, err := c.Ask(ctx, node, request.DeleteEntityCall(e.Kind, e.ID, options...))
	if len(options) > 0 && request.ReasonOf(err) == "bad_request" {
		// Release 0.6 forces every delete, and release 0.5 none. Neither knows the options.
		_, err = c.Ask(ctx, node, request.DeleteEntityCall(e.Kind, e.ID))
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
