package hosting

import (
	"context"
	"crypto/rand"
	"slices"
	"time"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/base/sleep"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
	"github.com/paxoskv/paxoskv/term"
)

// This file has the caller's side of a keyed call. verify.go has the entity's side.

const (
	// KeyedTimeout is the timeout of a keyed call that has none. It outlasts the detection of a
	// failed host.
	KeyedTimeout = 15 * time.Second
	// maxChosenUntil bounds how long the receipt of a call with a long timeout lasts.
	maxChosenUntil = time.Hour
	// firstRepeatDelay is the delay before the first repetition. Each further one is four times as
	// long.
	firstRepeatDelay = 100 * time.Millisecond
	// maxRepeats limits the repetitions while the host keys are unchanged, because the request
	// itself may crash the instance.
	maxRepeats = 3
)

// The options that have the key of a call.
const (
	keyOption, untilOption, retentionOption = etf.Atom("key"), etf.Atom("until"), etf.Atom("retention")
	// fingerprintOption is sent only between hosts.
	fingerprintOption = etf.Atom("fingerprint")
)

// NewCallKey returns a unique key that lasts for the timeout of its call.
func NewCallKey() entitykey.CallKey { return entitykey.CallKey{ID: rand.Text()} }

// routeKeyed is route for a keyed call, which it repeats after an indeterminate attempt. From then
// on, no error claims that the call was not handled.
func (h *Host) routeKeyed(ctx context.Context, r Request, deadline time.Time) outcome {
	ctx, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	r.acceptsRefusal = true
	choosesUntil, isUncertain := r.Key.Until == 0, false
	repeats := repetitions{hosts: h.members.Load()}
	for {
		if choosesUntil && !isUncertain && !h.chooseUntil(ctx, &r.Key, deadline) {
			return outcome{verdict: unavailable}
		}
		o := h.route(ctx, r, deadline)
		isUncertain = isUncertain || o.verdict == indeterminate
		hasJumped := o.verdict == expired && choosesUntil && !isUncertain // the clocks, so Until may be later
		switch {
		case o.verdict == succeeded && !(o.isRefusal && isUncertain):
			return o
		case (o.verdict == indeterminate || hasJumped) && repeats.await(ctx, h.members.Load()):
		case o.verdict == notRepeatable && h.awaitDeploy(ctx, deadline):
		case isUncertain && o.verdict != expired:
			return outcome{verdict: indeterminate, cause: o.cause}
		case o.verdict == tooLarge && !r.isTooLarge():
			return outcome{verdict: noRoomForReceipt}
		default:
			return o
		}
	}
}

// chooseUntil lets a key last until the deadline, and reports whether the quorum's time is known.
func (h *Host) chooseUntil(ctx context.Context, key *entitykey.CallKey, deadline time.Time) bool {
	latest, err := h.store.Driver.Clocks.Now(ctx)
	key.Until = UntilOf(latest, deadline)
	return err == nil
}

// UntilOf returns the Until for a key without one, from the quorum's time and the call's deadline.
func UntilOf(now, deadline time.Time) int64 {
	return now.Add(min(time.Until(deadline), maxChosenUntil)).UnixMilli()
}

// repetitions counts those of a keyed call since the host keys have last changed.
type repetitions struct {
	hosts *members
	count int
}

// await waits before a repetition, and reports whether there is one.
func (r *repetitions) await(ctx context.Context, hosts *members) bool {
	if !hosts.hasSameOwners(r.hosts) {
		*r = repetitions{hosts: hosts}
	}
	r.count++
	return r.count <= maxRepeats && sleep.Jittered(ctx, firstRepeatDelay<<(2*(r.count-1)))
}

// awaitDeploy waits before the next attempt at an entity whose host is not repeatable, and reports
// whether there is one. If another host is, a deploy is likely to move the entity.
func (h *Host) awaitDeploy(ctx context.Context, deadline time.Time) bool {
	isDeploying := slices.ContainsFunc(*h.members.Load(), func(m member) bool { return m.serving && m.isRepeatable() })
	return isDeploying && time.Until(deadline) > 2*maxAttemptDelay+minAttemptTime && sleep.Jittered(ctx, maxAttemptDelay)
}

// repeatKeyedCallsTo ends the attempts of keyed calls at a host that has lost its key. The store
// may detect a partition before this node's connection does.
func (h *Host) repeatKeyedCallsTo(peer etf.Pid) {
	h.mu.Lock()
	defer h.unlock()
	for _, a := range h.awaiting {
		if a.Op == Once && a.peer == peer {
			h.answer(a, outcome{verdict: indeterminate})
		}
	}
}

// setKeyOption parses an option with a part of the key, and reports whether it is a valid one.
func (r *Request) setKeyOption(name etf.Atom, value any) (ok bool) {
	var number int64
	encoded, err := encode(value)
	isNumber := err == nil && term.DecodeInto(encoded, &number) == nil
	switch name {
	case keyOption:
		id, isBinary := as[[]byte](value)
		r.Key.ID, ok = string(id), isBinary
	case untilOption:
		r.Key.Until, ok = max(number, 1), isNumber
	case retentionOption:
		r.Key.Retention, ok = number, isNumber
	}
	return ok
}

// parsePlainKey parses the options of the request {once, Id, Request, Options}, after the payload
// has been set.
func (r *Request) parsePlainKey(options any) (deadline time.Time, ok bool) {
	generated := NewCallKey()
	r.Key, deadline = generated, time.Now().Add(KeyedTimeout)
	pairs, ok := pairsOf(options)
	for _, option := range pairs {
		switch name := atom(option.Key); name {
		case "timeout":
			deadline, ok = parseDeadline(option.Value)
		default:
			ok = r.setKeyOption(name, option.Value)
		}
		if !ok {
			return deadline, false
		}
	}
	isGenerated := r.Key.ID == generated.ID
	if !isGenerated {
		r.Key.Fingerprint = entitykey.Fingerprint(r.Payload)
	}
	hasEnd := isGenerated || r.Key.Until != 0 || r.Key.Retention != 0
	return deadline, ok && hasEnd && r.Key.Validate() == nil
}

// completeFingerprint adds the fingerprint that a caller of release 0.7 or earlier omits. Only a
// retention shows that the key is the caller's own, because a generated key has an Until too.
func (r *Request) completeFingerprint() {
	if r.Op == Once && r.Key.Fingerprint == "" && r.Key.Retention > 0 {
		r.Key.Fingerprint = entitykey.Fingerprint(r.Payload)
	}
}

// malformed returns the reply to a gen_server request that parsePlain does not accept.
func malformed(message any) outcome {
	o := outcome{verdict: badRequest}
	if parts := elements(message, 4); len(parts) == 4 && Op(atom(parts[0])) == Once {
		options, _ := pairsOf(parts[3])
		if slices.ContainsFunc(options, func(option term.Pair) bool { return atom(option.Key) == "compare" }) {
			o.text = "the option compare does not exist, because keyed calls are always compared; remove it"
		}
	}
	return o
}
