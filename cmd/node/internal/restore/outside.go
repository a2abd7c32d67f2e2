package restore

import (
	"context"

	"github.com/paxoskv/paxoskv/cmd/node/internal/archive"
	"github.com/paxoskv/paxoskv/internal/serve/request"
	"github.com/paxoskv/paxoskv/term"
)

// findOutside looks for a record outside the prefix in the cluster, so that keys can be tied to it.
// The entry must be in the saved tenure, or else have the saved value and ties, as after a restore.
func (r *restorer) findOutside(ctx context.Context, record *archive.Record, key term.Raw, ties []request.Option) error {
	e, err := r.get(ctx, key, request.OptTies)
	if err != nil || e.Rev.IsZero() {
		return err
	}
	hasValue, err := r.file.HasValue(record, e.Value)
	if err != nil {
		return err
	}
	if record.HasTenure(archive.RevOf(e.Since)) || hasValue && sameTies(e.Ties, ties) {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.revs[record] = e.Since
	}
	return nil
}
