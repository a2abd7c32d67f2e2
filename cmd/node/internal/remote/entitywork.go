package remote

import (
	"context"
	"fmt"
	"slices"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/serve/request"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
)

// This file deletes the timers and the stored casts of an entity that no host deletes.

// deleteWithWork lists the timers and the stored casts of an entity, deletes its record, and then
// deletes them. In that order it cannot delete those of a later entity with the id. After a failure
// in between, the next host deletes the timers, because their record has no state.
func (c *Cluster) deleteWithWork(ctx context.Context, kind etf.Atom, id string, options []DeleteOption, deleteRecord func() error) error {
	casts, err := c.keysWith(ctx, entitykey.CastsOfEntity(kind, id))
	if err != nil {
		return err
	}
	if len(casts) > 0 && !slices.Contains(options, Force) {
		return &request.Failure{Reason: "refused", Text: "the entity was not deleted, because it has acknowledged casts " +
			"that no host has run; start a host, or add --force, which drops them"}
	}
	timers, err := c.keysWith(ctx, entitykey.TimersOf(kind, id))
	if err != nil {
		return err
	}
	if err := deleteRecord(); err != nil {
		return err
	}
	for _, key := range slices.Backward(casts) { // an interruption leaves the first casts readable
		if err := ignoreAbsence(c.deleteKey(ctx, key)); err != nil {
			return StepFailed("the entity is deleted, but dropping its casts has failed", err)
		}
	}
	for _, key := range slices.Backward(timers) { // the follower of a dropped timer would run
		if t, isTimer := entitykey.ParseTimerKey(encoded(key)); isTimer {
			if err := ignoreAbsence(c.dropPending(ctx, t)); err != nil {
				return StepFailed(fmt.Sprint("the entity is deleted, but dropping its timer ", t, " has failed"), err)
			}
		}
	}
	return nil
}

// keysWith returns the sorted keys that begin with a term. c.Timeout applies to each page.
func (c *Cluster) keysWith(ctx context.Context, start etf.Term) (keys []any, _ error) {
	prefix, err := NewPrefix(start)
	if err != nil {
		return nil, err
	}
	err = c.ListPrefix(ctx, prefix, false, func(page []request.Entry) error {
		for _, e := range page {
			keys = append(keys, e.Key)
		}
		return nil
	}, request.OptSorted)
	return keys, err
}
