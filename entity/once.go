package entity

import (
	"context"
	"fmt"
	"time"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/internal/entities/hosting"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
)

// The errors of keyed calls. Test for them with errors.Is.
var (
	// ErrExpired: the time of the key has passed, and there is no receipt. An earlier call with the
	// key may have taken effect, so the error also matches paxoskv.ErrIndeterminate.
	ErrExpired = hosting.ErrExpired
	// ErrNotRepeatable: the entity's host lacks Type.Repeatable. The call was not delivered.
	ErrNotRepeatable = hosting.ErrNotRepeatable
	// ErrKeyReused: the key has the receipt of another Method or another request. The call was not
	// delivered.
	ErrKeyReused = hosting.ErrKeyReused
)

// Key identifies a call among those of one entity. It needs an ID, and Until or Retention.
type Key struct {
	// ID has at most 256 bytes.
	ID string
	// Until is the last time at which the call may begin, on the clocks of a quorum. A later one
	// gets the saved reply or [ErrExpired], and never a second effect. Repeat a key with the same
	// Until.
	Until time.Time
	// Retention is for a caller that has only an id, such as an Idempotency-Key header. The reply
	// is kept for at least this long, and at most 366 days, after the call or its Until. Without
	// Until, a call that comes later counts as new.
	Retention time.Duration
}

// Once sends a keyed call to an entity of a Type with Repeatable. It generates a key, and repeats
// the call through crashes and moves. The call takes effect at most once, and exactly once if Once
// returns a reply. If ctx has no deadline, the timeout is 15 s, which outlasts a failover.
//
// The handler may run several times, until one run commits, and so may its requests and other
// external effects. Use [Method.Post] for those. The reply is limited to 64 KiB.
//
// The error is paxoskv.ErrIndeterminate if an attempt may have taken effect, and no later one has
// got a reply. Only [Method.OnceAs] can then be repeated safely.
func (m Method[Q, R]) Once(ctx context.Context, on Local, id string, request Q) (R, error) {
	return m(ctx, keying{Local: on, key: hosting.NewCallKey()}, id, request)
}

// OnceAs is [Method.Once] with the caller's key. Any node can repeat the call with that key, and
// gets the first reply, even if that was an [Error] or the entity has been deleted. A call that was
// not delivered, as with [ErrUnknownRequest], leaves the key unused.
//
// A call with another Method or another request under the same Key.ID returns [ErrKeyReused]. The
// requests are compared as terms, so a repetition must not differ in a timestamp or a field.
func (m Method[Q, R]) OnceAs(ctx context.Context, on Local, id string, request Q, key Key) (reply R, _ error) {
	callKey, err := key.internal()
	if err != nil {
		return reply, err
	}
	return m(ctx, keying{Local: on, key: callKey, isCallers: true}, id, request)
}

// keying makes a Method send a keyed call.
type keying struct {
	Local
	key entitykey.CallKey
	// isCallers is false for a generated key, which no other request can have.
	isCallers bool
}

// keyFor returns the key of the call with a request.
func (k keying) keyFor(request any) entitykey.CallKey {
	if k.isCallers {
		k.key.Fingerprint = entitykey.Fingerprint(request)
	}
	return k.key
}

func (k Key) internal() (entitykey.CallKey, error) {
	key := entitykey.CallKey{ID: k.ID, Retention: k.Retention.Milliseconds()}
	if k.Retention%time.Millisecond > 0 {
		key.Retention++
	}
	switch {
	case k.Until.After(time.UnixMilli(entitykey.MaxTime)): // UnixMilli could overflow
		key.Until = entitykey.MaxTime + 1
	case !k.Until.IsZero():
		key.Until = max(k.Until.UnixMilli(), 1)
	case key.Retention == 0:
		return key, fmt.Errorf("%w: the key of the call has no end; set its Until or its Retention", paxoskv.ErrInvalidValue)
	}
	return key, key.Validate()
}
