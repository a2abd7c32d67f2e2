package coord

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/base/sleep"
	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/term"
)

// A name is the key {paxos_kv_names, Name} with the value {Pid, Registration}. The registration is
// a second process, which claims the name again after a loss, and exits when the name is
// unregistered. The key is tied to Pid, and:
//
//   - to the registration, if both run on one node;
//   - otherwise to the registration's anchor, a key that is tied to Pid, so that the name does not
//     depend on a second node. A registration that cannot be stopped finds a marker key when it
//     claims the name again.
//
// The Erlang client of release 0.2 writes and reads the same keys.

// NameKey returns the key of a name.
func NameKey(name any) etf.Term { return etf.Tuple{etf.Atom("paxos_kv_names"), name} }

// FormatName returns a name for the log. A Go string stays text, although as a term it is a list of
// bytes.
func FormatName(name any) string {
	if text, ok := name.(string); ok {
		return strconv.Quote(text)
	}
	return term.FormatStrict(name)
}

func anchorKey(registration etf.Pid) etf.Tuple {
	return etf.Tuple{etf.Atom("paxos_kv_registration"), registration}
}

func markerKey(registration etf.Pid) etf.Term {
	return append(anchorKey(registration), etf.Atom("given_up"))
}

// ParseName decodes the value of a name's key.
func ParseName(value paxos.Value) (pid, registration etf.Pid, ok bool) {
	if len(value) > paxos.MaxNameValueBytes {
		return pid, registration, false
	}
	v, _ := term.Decode([]byte(value))
	if t, _ := v.(etf.Tuple); len(t) == 2 {
		pid, first := t[0].(etf.Pid)
		registration, second := t[1].(etf.Pid)
		return pid, registration, first && second
	}
	return pid, registration, false
}

// TakenError is ErrTaken with the process that has the name.
type TakenError struct {
	Name any
	Pid  etf.Pid
}

func (e *TakenError) Error() string {
	return fmt.Sprintf("%v: %s is registered for %s", status.ErrTaken, term.FormatStrict(e.Name), term.Format(e.Pid))
}

func (e *TakenError) Unwrap() error { return status.ErrTaken }

// errNameLost is the error of a reclaim that finds the name free, but not as its holder left it.
var errNameLost = fmt.Errorf("%w: another process may have had the name since it was lost", status.ErrErased)

// ClaimName registers a name for pid, with c.Holder as its registration. If a running process has
// the name, it returns a *TakenError. It sets the key and the value of c, and waits for
// confirmations only with c.Reliant.
//
// After it has succeeded once, the registration must set c.Reclaim. The process then gets the name
// back only if no other has had it in between. If the store cannot show that, the error is
// ErrErased.
func ClaimName(ctx context.Context, b *bucket.Bucket, name any, pid etf.Pid, c Claim) (*Hold, error) {
	registration, anchored := c.Holder, c.Holder.Node != pid.Node
	c.Key, c.Value, c.Queue, c.Resume = NameKey(name), etf.Tuple{pid, registration}, false, true
	var q bucket.Query
	if anchored {
		q.Tie(bucket.TieToKey(anchorKey(registration)))
	} else {
		q.Tie(bucket.TieToPID(registration))
	}
	q.Tie(bucket.TieToPID(pid))
	var h *Hold
	err := q.Err
	if err == nil && anchored {
		err = putAnchor(ctx, b, pid, registration, c.Policy)
	}
	if err == nil {
		nameClaim := &claim{Claim: c, kind: nameKind{name, pid}, bucket: b, ties: q.Ties, confirmed: c.Reliant != ""}
		h, err = nameClaim.run(ctx)
	}
	if errors.Is(err, errNameLost) { // Unregister may have freed it during the claim
		err = cmp.Or(checkRegistered(ctx, b, registration, c.Policy), err)
	}
	if anchored && (errors.Is(err, status.ErrTaken) || errors.Is(err, status.ErrUnregistered) || errors.Is(err, errNameLost)) {
		_ = releaseAnchor(ctx, b, registration, c.Policy) // otherwise it is erased when pid exits
	}
	return h, err
}

// putAnchor puts the anchor of a registration, and returns ErrUnregistered if its name was
// unregistered.
func putAnchor(ctx context.Context, b *bucket.Bucket, pid, registration etf.Pid, p driver.WithoutQuorum) error {
	if !b.Store().Alive(ctx, registration) {
		return status.ErrUnregistered
	}
	q := bucket.Query{Key: anchorKey(registration), Value: pid, Policy: p}
	q.Tie(bucket.TieToPID(pid))
	if _, err := bucket.Propose(ctx, b, q); err != nil {
		return b.Store().WithoutIndeterminate(err)
	}
	return checkMarker(ctx, b, registration, p)
}

// checkRegistered returns ErrUnregistered if Unregister has stopped a registration, or has put its
// marker.
func checkRegistered(ctx context.Context, b *bucket.Bucket, registration etf.Pid, p driver.WithoutQuorum) error {
	if !b.Store().Alive(ctx, registration) {
		return status.ErrUnregistered
	}
	return checkMarker(ctx, b, registration, p)
}

// checkMarker returns ErrUnregistered if a registration has a marker.
func checkMarker(ctx context.Context, b *bucket.Bucket, registration etf.Pid, p driver.WithoutQuorum) error {
	_, err := bucket.Read(ctx, b, bucket.Query{Key: markerKey(registration), Policy: p})
	switch {
	case err == nil:
		return status.ErrUnregistered
	case !errors.Is(err, status.ErrNotFound):
		return err
	}
	return nil
}

func releaseAnchor(ctx context.Context, b *bucket.Bucket, registration etf.Pid, p driver.WithoutQuorum) error {
	q := bucket.Query{Key: anchorKey(registration), Policy: p, WithoutValue: true}
	a, err := bucket.Read(ctx, b, q)
	if errors.Is(err, status.ErrNotFound) {
		return nil
	} else if err != nil {
		return err
	}
	return b.Release(ctx, q.Key, a.Since(), p)
}

type nameKind struct {
	name any
	pid  etf.Pid
}

func (k nameKind) isOwn(c *claim, e *paxos.Entry) bool {
	pid, registration, ok := ParseName(e.Value)
	return ok && pid == k.pid && registration == c.Holder
}

// refusal waits only for an entry whose process has exited: a supervisor restarts a process before
// its name is erased.
func (k nameKind) refusal(ctx context.Context, c *claim, e *paxos.Entry) error {
	pid, _, ok := ParseName(e.Value)
	tied, _, _, _ := bucket.TiedTo(e.Ties)
	switch {
	case !ok:
		return fmt.Errorf("%w: cannot register the name: %s, which is not a registration",
			status.ErrInvalidValue, describeValue(c.Key, e.Value))
	case slices.ContainsFunc(tied, func(p etf.Pid) bool { return !c.bucket.Store().Alive(ctx, p) }):
		return nil
	}
	return &TakenError{k.name, pid}
}

// Unregister frees a name, whichever node or client has registered it. The named process keeps
// running. After an error the name may still become free.
func Unregister(ctx context.Context, b *bucket.Bucket, name any, p driver.WithoutQuorum) error {
	q := bucket.Query{Key: NameKey(name), Policy: p}
	a, err := bucket.Read(ctx, b, q)
	if errors.Is(err, status.ErrNotFound) {
		return nil
	} else if err != nil {
		return err
	}
	pid, registration, ok := ParseName(a.Value)
	if !ok || pid == registration {
		return bucket.Release(ctx, b, q, a.Since())
	}
	if pid.Node == registration.Node {
		err = stopRegistration(ctx, b.Store(), registration)
	} else {
		err = stopAnchored(ctx, b, pid, registration, p)
	}
	if err == nil {
		err = relinquish(ctx, b, name, a.Since(), p)
	}
	if err == nil && pid.Node != registration.Node {
		err = DropRegistration(ctx, b, name, registration, p)
	}
	if errors.Is(err, status.ErrNodeDown) {
		return err
	}
	return status.Indeterminate(err)
}

// DropRegistration frees a name if it belongs to a registration that has stopped claiming it, and
// releases the anchor.
func DropRegistration(ctx context.Context, b *bucket.Bucket, name any, registration etf.Pid, p driver.WithoutQuorum) error {
	anchor, err := bucket.Read(ctx, b, bucket.Query{Key: anchorKey(registration), Policy: p, WithoutValue: true})
	if errors.Is(err, status.ErrNotFound) {
		return dropName(ctx, b, name, registration, p)
	}
	if err == nil { // first the name, whose tombstone would be retained if it were erased with the anchor
		err = dropName(ctx, b, name, registration, p)
	}
	if err == nil {
		err = b.Release(ctx, anchorKey(registration), anchor.Since(), p)
	}
	if err == nil { // a delayed claim may have succeeded while the anchor existed
		err = dropName(ctx, b, name, registration, p)
	}
	return err
}

// dropName frees a name if it belongs to a registration.
func dropName(ctx context.Context, b *bucket.Bucket, name any, registration etf.Pid, p driver.WithoutQuorum) error {
	a, err := bucket.Read(ctx, b, bucket.Query{Key: NameKey(name), Policy: p})
	if errors.Is(err, status.ErrNotFound) {
		return nil
	} else if _, holder, _ := ParseName(a.Value); err != nil || holder != registration {
		return err
	}
	return relinquish(ctx, b, name, a.Since(), p)
}

// relinquish releases the tenure of a name that its registration will not reclaim, so that no
// tombstone is retained.
func relinquish(ctx context.Context, b *bucket.Bucket, name any, since paxos.Rev, p driver.WithoutQuorum) error {
	key, err := b.Key(NameKey(name))
	if err != nil {
		return err
	}
	_, err = b.Run(ctx, paxos.Request{Kind: paxos.Release, Key: key, Rev: since, Relinquished: true}, p)
	return err
}

// anchoredStopTimeout is how long Unregister waits for the exit of a registration before it puts
// the marker instead.
const anchoredStopTimeout = time.Second

// stopAnchored keeps a registration with an anchor from claiming its name again.
func stopAnchored(ctx context.Context, b *bucket.Bucket, pid, registration etf.Pid, p driver.WithoutQuorum) error {
	short, cancel := context.WithTimeout(ctx, anchoredStopTimeout)
	defer cancel()
	if stopRegistration(short, b.Store(), registration) != nil {
		q := bucket.Query{Key: markerKey(registration), Value: true, Policy: p}
		q.Tie(bucket.TieToPID(pid))
		if _, err := bucket.Propose(ctx, b, q); err != nil && !errors.Is(err, status.ErrInvalidValue) { // pid may have exited
			return err
		}
	}
	return nil
}

// stopRegistration stops a registration on any node, and waits until it has exited. ergo cannot
// send an exit signal to an unlinked remote process, so it sends the message of OTP's
// sys:terminate.
func stopRegistration(ctx context.Context, s *bucket.Store, registration etf.Pid) error {
	node := string(registration.Node)
	terminate := etf.Tuple{etf.Atom("system"), etf.Tuple{registration, etf.Atom("paxos_kv")}, etf.Tuple{etf.Atom("terminate"), etf.Atom("shutdown")}}
	for delay := 100 * time.Microsecond; ; delay = min(2*delay, retryDelay) {
		switch s.Driver.Reach(ctx, node, registration.Creation) {
		case 0:
			return fmt.Errorf("%w: cannot stop the registration of the name, because %s is not connected", status.ErrNodeDown, node)
		case registration.Creation:
		default:
			return nil // its node has restarted
		}
		s.Driver.Send(node, registration, terminate)
		if !s.Alive(ctx, registration) {
			return nil
		}
		if !sleep.For(ctx, delay) {
			return context.Cause(ctx)
		}
	}
}
