package restore

import (
	"context"
	"fmt"

	"github.com/paxoskv/paxoskv/cmd/node/internal/archive"
	"github.com/paxoskv/paxoskv/cmd/node/internal/remote"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/serve/request"
	"github.com/paxoskv/paxoskv/term"
)

// checkOverwrite returns an error if --overwrite cannot apply to the backup. old is set if the
// contacted node runs a release up to 0.2.
func (r *restorer) checkOverwrite(old bool) error {
	if old {
		return fmt.Errorf("the version of %s cannot change keys: upgrade all nodes first, or omit --overwrite", r.contacted().Node)
	}
	record, err := r.file.Repeated()
	if record != nil {
		return fmt.Errorf("%s occurs twice, so --overwrite has no single value for it: restore one backup at a time", r.file.Describe(record))
	}
	return err
}

// mayOverwrite reports whether the value of record may replace that of an entry with the ties has.
// wanted are the ties of the record in this cluster.
//
// Only a mutable entry is replaced, and it keeps its ties. An entry with a deadline, a process or a
// node has a holder, which relies on its value, and other ties would end the tenure and erase the
// keys that are tied to it.
func mayOverwrite(record *archive.Record, has, wanted []request.Option) bool {
	if record.Permanent() && record.Version == 0 {
		return sameTies(has, []request.Option{request.OptMutable})
	}
	return record.Until == paxos.Forever && sameTies(has, wanted)
}

// overwriteKey swaps the entry with that rev, and reports whether the key has value afterwards. It
// does not repeat the swap on a newer entry, because that is a write that was acknowledged during
// the restore.
func (r *restorer) overwriteKey(ctx context.Context, key term.Raw, rev paxos.Rev, value term.Raw) (bool, error) {
	current, err := remote.RetryUnchanged(ctx, func() (request.Entry, error) {
		ctx, cancel := context.WithTimeout(ctx, r.timeoutFor(key, value))
		defer cancel()
		return r.cluster.Swap(ctx, key, request.RevTerm(rev), value)
	})
	switch request.ReasonOf(err) {
	case "changed":
		return remote.SameTerm(current.Value, value), nil
	case "not_found":
		return false, nil
	case "indeterminate":
		return false, errOverwriteIndeterminate
	}
	return err == nil, err
}

var errOverwriteIndeterminate = &request.Failure{Reason: "indeterminate",
	Text: "the outcome is unknown: the key may have been overwritten, or may still be"}
