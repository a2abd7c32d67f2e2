package backup

import (
	"context"
	"maps"
	"slices"

	"github.com/paxoskv/paxoskv/internal/serve/request"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
	"github.com/paxoskv/paxoskv/term"
)

// A host deletes stored casts before it runs them, but in no transaction with the state. So a
// backup reads them after all other keys. Those that still exist then have had no effect on a saved
// state, and a restore cannot repeat them.

// deferCasts records a key of the default bucket if it has stored casts, and reports that.
func (saved *references) deferCasts(key any) bool {
	canonical, _ := term.Key(key) // it is a stored key
	if !entitykey.IsChunkKey(canonical) {
		return false
	}
	saved.casts[string(canonical)] = true
	return true
}

// saveCasts saves the keys of deferCasts that still exist.
func (b *backupWriter) saveCasts(ctx context.Context, from source, saved *references) error {
	for _, key := range slices.Sorted(maps.Keys(saved.casts)) {
		e, err := from.get(ctx, term.Raw(key))
		if err == nil {
			err = b.save(e)
		}
		if err != nil && request.ReasonOf(err) != "not_found" {
			return err
		}
	}
	return nil
}
