package hosting

import (
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/entities/hosting/fenced"
	"github.com/paxoskv/paxoskv/internal/entities/statemerge"
	"github.com/paxoskv/paxoskv/term"
)

// errEnded is the error of a save after the end of its instance.
var errEnded = fmt.Errorf("%w: the instance has ended", status.ErrErased)

// loadedTypes converts the state of an instance, by the types into which it has been loaded.
type loadedTypes struct {
	// mu protects codec. It is held from the merge of a save to its result, because the processes
	// below an instance may save concurrently.
	mu    sync.Mutex
	codec statemerge.Codec
}

// Logger returns a logger that names the entity.
func (in *Instance) Logger() *slog.Logger { return in.host.log().With(in.entity.logID()...) }

// Token returns the instance's fencing token.
func (in *Instance) Token() uint64 { return in.token }

// Load decodes the state that was saved last, if any, into the variable that v points to. It
// migrates a state of an earlier version. An error of the store kills the instance.
func (in *Instance) Load(v any) error {
	in.loaded.mu.Lock() // no save separates the state from its version
	defer in.loaded.mu.Unlock()
	state, err := in.record.Load()
	if err != nil {
		err = fmt.Errorf("cannot load the state: %w", err)
		in.fence(err)
		return err
	}
	err = in.loaded.codec.LoadVersion(state, in.record.Meta().Version, in.host.Schema, v)
	if err != nil && in.host.singleton {
		return fmt.Errorf("%w; a singleton has no Version, so load its earlier type after this error, and convert that", err)
	}
	return err
}

// Save replaces the state, and changes the alarm as commit does. Any error but ErrOldHosts and
// ErrBadAlarm kills the instance.
func (in *Instance) Save(state any, alarm *time.Time) error {
	if err := in.checkNoPanic(); err != nil {
		return in.afterSave(err)
	}
	raw, err := term.Encode(state)
	in.loaded.mu.Lock()
	defer in.loaded.mu.Unlock()
	if err == nil {
		err = in.mergeAndWrite(statemerge.Change{State: state, Encoded: raw}, func(merged term.Raw) error { return in.commit(merged, alarm, fenced.Writes{}) })
	}
	return in.afterSave(err)
}

// mergeAndWrite saves a state, and keeps what the code did not know or change. A change without a
// stored term replaces that of the record. It is called with loaded.mu held.
func (in *Instance) mergeAndWrite(change statemerge.Change, write func(merged term.Raw) error) (err error) {
	if change.Stored == nil {
		change.Stored, err = in.record.Load()
		if err != nil {
			return err
		}
		change.IsOlder = in.record.IsOlder()
	}
	return in.noteSave(in.loaded.codec.Save(change, write))
}

// Erase removes the state and the alarm. An error kills the instance.
func (in *Instance) Erase() error {
	if err := in.checkNoPanic(); err != nil {
		return in.afterSave(err)
	}
	in.loaded.mu.Lock()
	defer in.loaded.mu.Unlock()
	return in.afterSave(in.noteSave(in.commit(nil, nil, fenced.Writes{})))
}

// checkNoPanic refuses a save in Terminate after a panic. The memory may then have half of a
// change, or lack one that the callback has saved.
func (in *Instance) checkNoPanic() error {
	if text := in.panicText.Load(); text != nil {
		return fmt.Errorf(`it may be outdated after a crash (%s); save in the callbacks, or in Terminate only for the reason "shutdown"`, *text)
	}
	return nil
}

func (in *Instance) afterSave(err error) error {
	if err == nil || errors.Is(err, ErrOldHosts) || errors.Is(err, ErrBadAlarm) {
		return err
	}
	in.host.stats.FailedSaves.Add(1)
	if previous := in.record.Failure(); previous != nil && errors.Is(err, previous) {
		return err
	}
	err = fmt.Errorf("cannot save the state: %w", err)
	switch {
	case in.entity.mandate.isOver(): // the loss is logged once for all instances
	case fenced.IsFull(err):
		in.isFailureLogged.Store(true)
		in.entity.logRefusal(err.Error())
	default:
		in.logFailure("save failed, so the instance is killed", "err", err)
	}
	in.fence(err)
	return err
}

// fence kills an instance whose memory may differ from the store.
func (in *Instance) fence(cause error) {
	in.record.Fence(cause)
	in.kill()
}
