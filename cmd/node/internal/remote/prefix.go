package remote

import (
	"context"
	"errors"
	"slices"

	"github.com/paxoskv/paxoskv/internal/serve/request"
	"github.com/paxoskv/paxoskv/term"
)

// A Prefix selects keys. Its zero value selects all.
type Prefix struct {
	term   any
	begins func(key string) bool
}

// NewPrefix returns the Prefix of the keys that begin with a term.
func NewPrefix(start any) (Prefix, error) {
	begins, err := term.Prefix(start)
	return Prefix{start, begins}, err
}

// Term returns the term that the keys begin with, or nil if all are selected.
func (p Prefix) Term() any { return p.term }

// SelectsCanonical is Selects for the canonical encoding of a key.
func (p Prefix) SelectsCanonical(key string) bool { return p.begins == nil || p.begins(key) }

// Selects reports whether a key has the prefix. The command checks every key, because older nodes
// cannot filter.
func (p Prefix) Selects(key any) bool {
	if p.begins == nil {
		return true
	}
	canonical, err := term.Key(key)
	return err == nil && p.SelectsCanonical(string(canonical))
}

// ListPrefix is List for the keys with a prefix.
func (c *Cluster) ListPrefix(ctx context.Context, prefix Prefix, withValues bool, yield func([]request.Entry) error, extensions ...request.Option) error {
	if prefix.term != nil {
		extensions = append(slices.Clip(extensions), request.OptPrefix(prefix.term))
	}
	return c.List(ctx, withValues, func(page []request.Entry) error {
		return yield(slices.DeleteFunc(page, func(e request.Entry) bool { return !prefix.Selects(e.Key) }))
	}, extensions...)
}

// errFound stops a listing at its first match.
var errFound = errors.New("a key was found")

// HasKeyWith reports whether a key of the bucket begins with one of the terms. A key whose value is
// lost counts.
func (c *Cluster) HasKeyWith(ctx context.Context, starts ...any) (bool, error) {
	for _, start := range starts {
		prefix, err := NewPrefix(start)
		if err != nil {
			return false, err
		}
		err = c.ListPrefix(ctx, prefix, false, func(page []request.Entry) error {
			if len(page) > 0 {
				return errFound
			}
			return nil
		})
		if _, hasLost := errors.AsType[*LostKeysError](err); hasLost || errors.Is(err, errFound) {
			return true, nil
		} else if err != nil {
			return false, err
		}
	}
	return false, nil
}
