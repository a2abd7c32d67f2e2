package request

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/internal/store/coord"
)

// Lock is {lock | try_lock, Key, Opts}. The reply is {ok, Rev}, and the holder later receives the
// message of Lost at most once. Besides bucket, timeout and no_quorum, the options are:
//
//	{pid, P}        the holder, to which the key is tied; by default the caller
//	{value, V}      the value of the key; by default the name of the holder's node
//	{held, [Pid]}   processes that cannot exit while the request waits
//	{unless, K}     fail with {found, Value} as soon as the key K has a value
//	resume          accept an entry that is already tied to the holder
//
// The timeout of lock may be infinity. try_lock also takes window and earlier, which imply resume.
// The further errors are never_free, canceled and, for try_lock, {locked, Value}.
type Lock struct {
	Target
	// Claim has no Holder unless the request names one.
	Claim coord.Claim
	// HasValue reports that the request has set Claim.Value.
	HasValue bool
	// Unless is the key of coord.LockUnless, if HasUnless is set.
	Unless    any
	HasUnless bool
	Encoding  Encoding
}

// Unlock is {unlock, Key, Rev | any, Opts}. With any it cancels the request of the process
// {pid, P}, by default the caller, and releases the key if it is tied to that process.
type Unlock struct {
	Target
	Query bucket.Query
	// Rev is zero for any.
	Rev    paxos.Rev
	Holder etf.Pid
}

// Register is {register, Name, Pid, Opts}. The reply is {ok, Rev} or, among the errors,
// {taken, Other}. With the option {registration, R}, R maintains the name: it receives the message
// of Lost, and repeats the request with the option reclaim. The error is then unregistered if the
// name has been unregistered meanwhile, and erased if another process may have had it. Without the
// option the node maintains the name, and Pid receives the result of Conflict if it cannot get the
// name back. With {on_loss, notify} it also receives those of Lost and Reclaimed. With
// {on_loss, stop} it is terminated instead.
type Register struct {
	Target
	Name any
	PID  etf.Pid
	// Claim.Holder is the registration, or zero.
	Claim    coord.Claim
	OnLoss   coord.OnLoss
	Encoding Encoding
}

// Unregister is {unregister, Name, Opts}. With the option {registration, R} it frees only a name
// that R has registered, and does not stop R. A further error is nodedown.
type Unregister struct {
	Target
	Query        bucket.Query
	Registration etf.Pid
}

func (Lock) toProposer()       {}
func (Unlock) toProposer()     {}
func (Register) toProposer()   {}
func (Unregister) toProposer() {}

// noTimeout is the Timeout of a request with {timeout, infinity}.
const noTimeout = -1

// ClaimContext is Context for a lock or a registration, which may have no timeout, and which a
// later request may cancel with a cause. Only its context.Cause shows a timeout. That saves a
// second, nested context.
func (t Target) ClaimContext(parent context.Context) (context.Context, context.CancelCauseFunc) {
	ctx, cancel := context.WithCancelCause(parent)
	if t.Timeout == noTimeout {
		return ctx, cancel
	}
	timer := time.AfterFunc(t.Timeout, func() { cancel(context.DeadlineExceeded) })
	return ctx, func(cause error) {
		timer.Stop()
		cancel(cause)
	}
}

// claimOptions are the values of the options of locks and names.
type claimOptions struct {
	holder                      etf.Pid
	value, unless               any
	hasValue, hasUnless, resume bool
	reclaim                     bool
	held                        []etf.Pid
	onLoss                      coord.OnLoss
}

// coordClaim returns the claim of a lock or a registration.
func (p *parsed) coordClaim() coord.Claim {
	q := &p.Query
	c := coord.Claim{Key: q.Key, Value: p.claim.value, Holder: p.claim.holder, Resume: p.claim.resume || p.isFenced(),
		Reclaim: p.claim.reclaim, Policy: q.Policy, Window: q.Window, Earlier: q.Earlier}
	if held := p.claim.held; len(held) > 0 {
		c.Held = func(pid etf.Pid) bool { return slices.Contains(held, pid) }
	}
	return c
}

func (p *parsed) isFenced() bool { return !p.Query.Window.IsZero() || !p.Query.Earlier.IsZero() }

func (p *parsed) lock() Lock {
	return Lock{p.Target, p.coordClaim(), p.claim.hasValue, p.claim.unless, p.claim.hasUnless, p.encoding}
}

func parseLock(p *parsed) (Request, error) {
	r := p.lock()
	r.Claim.Queue = true
	return r, nil
}

func parseTryLock(p *parsed) (Request, error) { return p.lock(), nil }

func parseUnlock(p *parsed) (Request, error) {
	var rev paxos.Rev
	if !parseRev(p.tuple[2], &rev) && !isAtom(p.tuple[2], AnyRev) {
		return nil, p.errMalformed()
	}
	return Unlock{p.Target, bucket.Query{Key: p.Query.Key, Policy: p.Query.Policy}, rev, p.claim.holder}, nil
}

func parseRegister(p *parsed) (Request, error) {
	pid, isPID := p.tuple[2].(etf.Pid)
	c := p.coordClaim()
	switch {
	case !isPID:
		return nil, p.errMalformed()
	case c.Holder == pid:
		return nil, bad("the registration must be another process than the named one, because unregister stops it")
	case (p.isFenced() || c.Reclaim) && c.Holder == (etf.Pid{}):
		return nil, bad("the options reclaim, window and earlier of register need the option registration")
	case p.claim.onLoss != coord.IgnoreLoss && c.Holder != (etf.Pid{}):
		return nil, bad("the option on_loss of register excludes the option registration, which receives lost itself")
	}
	return Register{p.Target, c.Key, pid, c, p.claim.onLoss, p.encoding}, nil
}

func parseUnregister(p *parsed) (Request, error) {
	return Unregister{p.Target, p.Query, p.claim.holder}, nil
}

// lossActions are the values of the option on_loss.
var lossActions = map[etf.Atom]coord.OnLoss{"notify": coord.NotifyOnLoss, "stop": coord.StopOnLoss}

// Claimed returns the reply to a lock or a registration with this result.
func Claimed(r paxos.Rev, err error, enc Encoding) etf.Term {
	if err == nil {
		return OK(rev(r))
	}
	if reason, value, ok := refusingValue(err); ok {
		return etf.Tuple{etf.Atom("error"), etf.Tuple{reason, enc.term([]byte(value))}}
	}
	var taken *coord.TakenError
	if errors.As(err, &taken) {
		return etf.Tuple{etf.Atom("error"), etf.Tuple{etf.Atom("taken"), taken.Pid}}
	}
	return Error(err)
}

// refusingValue returns the stored value because of which a claim has failed, and its tag in the
// reply. ok is false for other errors.
func refusingValue(err error) (reason etf.Atom, value paxos.Value, ok bool) {
	var locked *coord.LockedError
	var found *coord.FoundError
	switch {
	case errors.As(err, &found) && !errors.Is(err, status.ErrIndeterminate):
		return "found", found.Value, true
	case errors.As(err, &locked):
		return "locked", locked.Value, true
	}
	return "", "", false
}

// ReplyToFailedClaim sends the reply of Claimed for an error, which may contain the holder's value.
func (c Caller) ReplyToFailedClaim(err error) {
	_, value, _ := refusingValue(err)
	c.ReplyWith(len(value), func() etf.Term { return Claimed(paxos.Rev{}, err, c.EncodingFor(c.PID())) })
}

// Lost returns the message for a process that may have lost its name:
//
//	{paxos_kv, Bucket, {name_lost, Name, erased | no_quorum | closed}}
func (r Register) Lost(bucketName string, why error) etf.Term {
	return notification(bucketName, tagged("name_lost", r.Name, reasonOr(why, "closed")))
}

// Reclaimed returns the message for a process that may rely on its name again:
//
//	{paxos_kv, Bucket, {name_reclaimed, Name, Rev}}
func (r Register) Reclaimed(bucketName string, current paxos.Rev) etf.Term {
	return notification(bucketName, tagged("name_reclaimed", r.Name, rev(current)))
}

// Conflict returns the message for a process whose name was erased and may since have been
// another's:
//
//	{paxos_kv, Bucket, {name_conflict, Name, Other}}
//
// If other is zero, because the name is free again, Other is undefined. In an envelope it is the
// zero pid, because the DecodeMessage of release 0.3 requires a pid.
func (r Register) Conflict(bucketName string, other etf.Pid) etf.Term {
	holder := etf.Term(other)
	if other == (etf.Pid{}) && !r.Encoding.Sealed {
		holder = etf.Atom("undefined")
	}
	return notification(bucketName, etf.Tuple{etf.Atom("name_conflict"), r.Name, holder})
}
