package restore

import (
	"context"

	"github.com/paxoskv/paxoskv/cmd/node/internal/archive"
	"github.com/paxoskv/paxoskv/internal/serve/request"
	"github.com/paxoskv/paxoskv/term"
)

// keepLost counts and reports a key with a lost value that the restore does not replace.
func (r *restorer) keepLost(key term.Raw) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.result.Taken++
	r.notifyOfKey(key, "is damaged, and is kept, because its value may be newer than that of the backup; "+
		"start all nodes that are down, or else delete the key and repeat the restore")
}

// replaceLost restores a key whose put has failed with cause, because its value in the cluster is
// lost. It returns the results of putKey, or cause if the key is kept.
//
// A permanent key is deleted and put again: it cannot have had a newer value, and the cluster
// deletes it only if no member has the value. A mutable one is replaced only with --overwrite.
func (r *restorer) replaceLost(ctx context.Context, record *archive.Record, key, value term.Raw, ties []request.Option,
	cause error) (request.Entry, error) {
	lost, err := r.get(ctx, key, request.OptNoValue, request.OptTies)
	switch {
	case err != nil:
		return lost, err
	case lost.Rev.IsZero():
	case record.Permanent() && sameTies(lost.Ties, nil):
		err = r.deleteLost(ctx, key, lost)
	case r.Overwrite && mayOverwrite(record, lost.Ties, ties):
		_, err = r.overwriteKey(ctx, key, lost.Rev, value)
	default:
		err = cause
	}
	if err != nil {
		return request.Entry{}, err
	}
	restored, err := r.putKey(ctx, key, value, ties)
	if err == nil {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.notifyOfKey(key, "was damaged, and is readable again")
	}
	return restored, err
}

// deleteLost deletes a permanent entry, unless it has been replaced or repaired meanwhile.
func (r *restorer) deleteLost(ctx context.Context, key term.Raw, lost request.Entry) error {
	ctx, cancel := context.WithTimeout(ctx, r.cluster.Timeout)
	defer cancel()
	_, err := r.cluster.Delete(ctx, key, request.RevTerm(lost.Rev))
	switch request.ReasonOf(err) {
	case "changed", "not_found", "refused":
		return nil
	}
	return err
}
