package hosting

import (
	"errors"
	"fmt"
	"time"

	"github.com/paxoskv/paxoskv/internal/handlerenv"
	"github.com/paxoskv/paxoskv/internal/statemerge"
	"github.com/paxoskv/paxoskv/internal/status"
	"github.com/paxoskv/paxoskv/term"
)

// Typed prepares the instance for the handlers of an entity.Type. It must precede the first Load.
func (in *Instance) Typed() handlerenv.Host {
	in.loaded.codec.Mode = statemerge.Elixir
	return typedInstance{in}
}

type typedInstance struct{ *Instance }

// Commit is like Save, but an invalid state or one without room does not kill the instance, because
// the caller undoes its changes.
func (in typedInstance) Commit(state any, encoded term.Raw, alarm *time.Time) error {
	in.loaded.mu.Lock()
	defer in.loaded.mu.Unlock()
	err := in.mergeAndCommit(state, encoded, alarm)
	isRejected := errors.Is(err, status.ErrTooLarge) || errors.Is(err, status.ErrFull) || errors.Is(err, term.ErrBadTerm)
	if !isRejected || errors.Is(err, status.ErrIndeterminate) {
		return in.afterSave(err)
	}
	in.host.stats.FailedSaves.Add(1)
	return fmt.Errorf("cannot save the state: %w", err)
}
