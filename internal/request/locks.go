package request

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/bucket"
	"github.com/paxoskv/paxoskv/internal/coord"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/status"
)

// Lock is {lock | try_lock, Key, Opts}. The reply is {ok, Rev}, and the holder later receives the message of Lost at most
// once. Besides bucket, timeout and no_quorum, the options are:
//
//	{pid, P}        the holder, to which the key is tied; by default the caller
//	{value, V}      the value of the key; by default the name of the holder's node
//	{held, [Pid]}   processes that cannot exit while the request waits
//	{unless, K}     fail with {found, Value} as soon as the key K has a value
//	resume          accept an entry that is already tied to the holder
//
// The timeout of lock may be infinity. try_lock also takes window and earlier, which imply resume. The further errors
// are never_free, canceled and, for try_lock, {locked, Value}.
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

// Unlock is {unlock, Key, Rev | any, Opts}. With any it cancels the request of the process {pid, P}, by default the caller,
// and releases the key if it is tied to that process.
type Unlock struct {
	Target
	Query bucket.Query
	// Rev is zero for any.
	Rev    paxos.Rev
	Holder etf.Pid
}

// Register is {register, Name, Pid, Opts}. The reply is {ok, Rev} or, among the errors, {taken, Other}. With the option
// {registration, R}, R maintains the name: it receives the message of Lost, and repeats the request with the option reclaim.
// The error is then unregistered if the name has been unregistered meanwhile, and erased if another process may have had it.
// Without the option the node maintains the name, and Pid receives the result of Conflict if it cannot get the name back.
// With {on_loss, notify} it also receives those of Lost and Reclaimed. With {on_loss, stop} it is terminated instead.
type Register struct {
	Target
	Name any
	PID  etf.Pid
	// Claim.Holder is the registration, or zero.
	Claim    coord.Claim
	OnLoss   coord.OnLoss
	Encoding Encoding
}

// Unregister is {unregister, Name, Opts}. With the option {registration, R} it frees only a name that R has registered,
// and does not stop R. A further error is nodedown.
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

// ClaimContext is Context for a lock or a registration, which may have no timeout, and which a later request may cancel with
// a cause. Only its context.Cause shows a timeout. That saves a second, nested context.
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

// claimArities are the tuple sizes of the requests in this file.
var claimArities = map[etf.Atom]int{"lock": 3, "try_lock": 3, "unlock": 4, "register": 4, "unregister": 3}

// parseClaim decodes one of the requests in this file.
func parseClaim(name etf.Atom, t etf.Tuple, encoding Encoding) (Request, error) {
	var rev paxos.Rev
	var pid etf.Pid
	valid := claimArities[name] == len(t)
	if valid && name == "unlock" {
		valid = parseRev(t[2], &rev) || isAtom(t[2], "any")
	} else if valid && name == "register" {
		pid, valid = t[2].(etf.Pid)
	}
	if !valid {
		return nil, bad("expected {lock | try_lock, Key, Opts}, {unlock, Key, Rev | any, Opts}, {register, Name, Pid, Opts} or {unregister, Name, Opts}, got %s", show(t))
	}
	o, err := parseOptions(string(name), t[len(t)-1])
	if err != nil {
		return nil, err
	}
	o.Query.Key = t[1]
	fenced := !o.Query.Window.IsZero() || !o.Query.Earlier.IsZero()
	c := coord.Claim{Key: t[1], Value: o.claim.value, Holder: o.claim.holder, Queue: name == "lock", Resume: o.claim.resume || fenced,
		Reclaim: o.claim.reclaim, Policy: o.Query.Policy, Window: o.Query.Window, Earlier: o.Query.Earlier}
	if held := o.claim.held; len(held) > 0 {
		c.Held = func(p etf.Pid) bool { return slices.Contains(held, p) }
	}
	switch {
	case name == "unlock":
		return Unlock{o.Target, o.Query, rev, c.Holder}, nil
	case name == "unregister":
		return Unregister{o.Target, o.Query, c.Holder}, nil
	case name != "register":
		return Lock{o.Target, c, o.claim.hasValue, o.claim.unless, o.claim.hasUnless, encoding}, nil
	case c.Holder == pid:
		return nil, bad("the registration must be another process than the named one, because unregister stops it")
	case (fenced || c.Reclaim) && c.Holder == (etf.Pid{}):
		return nil, bad("the options reclaim, window and earlier of register need the option registration")
	case o.claim.onLoss != coord.IgnoreLoss && c.Holder != (etf.Pid{}):
		return nil, bad("the option on_loss of register excludes the option registration, which receives lost itself")
	}
	return Register{o.Target, t[1], pid, c, o.claim.onLoss, encoding}, nil
}

func isAtom(v any, name etf.Atom) bool {
	a, ok := v.(etf.Atom)
	return ok && a == name
}

// claimOptionTable has the options that only locks and names have, or that differ from those of a put.
var claimOptionTable = map[etf.Atom]option{
	"pid":          {"lock try_lock unlock", "a pid", setHolder},
	"registration": {"register unregister", "a pid", setHolder},
	"value": {"lock try_lock", "a term", func(r *optionValues, v any) bool {
		r.claim.value, r.claim.hasValue = v, true
		_, missing := v.(none)
		return !missing
	}},
	"unless": {"lock try_lock", "a key", func(r *optionValues, v any) bool {
		r.claim.unless, r.claim.hasUnless = v, true
		_, missing := v.(none)
		return !missing
	}},
	"resume":  flag("lock try_lock", func(r *optionValues) *bool { return &r.claim.resume }),
	"reclaim": flag("register", func(r *optionValues) *bool { return &r.claim.reclaim }),
	"on_loss": {"register", "notify or stop", func(r *optionValues, v any) (ok bool) {
		action, _ := v.(etf.Atom)
		r.claim.onLoss, ok = lossActions[action]
		return ok
	}},
	"held": {"lock try_lock", "a list of up to 1000 pids", func(r *optionValues, v any) bool {
		v, err := Opened(v)
		list, ok := v.(etf.List)
		for _, p := range list {
			pid, isPID := p.(etf.Pid)
			r.claim.held, ok = append(r.claim.held, pid), ok && isPID
		}
		return ok && err == nil && len(r.claim.held) <= maxElements
	}},
	"timeout": {"", "milliseconds, from 1 to 86400000, or for lock also infinity", func(r *optionValues, v any) bool {
		if r.request == "lock" && isAtom(v, "infinity") {
			r.Timeout = noTimeout
			return true
		}
		return options["timeout"].set(r, v)
	}},
	"no_quorum": borrowed("no_quorum", ""),
	"window":    borrowed("window", "try_lock register"),
	"earlier":   borrowed("earlier", "try_lock register"),
}

// lossActions are the values of the option on_loss.
var lossActions = map[etf.Atom]coord.OnLoss{"notify": coord.NotifyOnLoss, "stop": coord.StopOnLoss}

// borrowed returns an option of put for other requests.
func borrowed(name etf.Atom, of string) option {
	return option{of, options[name].takes, options[name].set}
}

func setHolder(r *optionValues, v any) (ok bool) {
	r.claim.holder, ok = v.(etf.Pid)
	return ok
}

// lookupOption returns the option with a name, as the request understands it.
func (r *optionValues) lookupOption(name etf.Atom) (option, bool) {
	if opt, known := claimOptionTable[name]; known && claimArities[etf.Atom(r.request)] != 0 {
		return opt, true
	}
	opt, known := options[name]
	return opt, known
}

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

// refusingValue returns the stored value because of which a claim has failed, and its tag in the reply. ok is false for
// other errors.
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

// Conflict returns the message for a process whose name was erased and may since have been another's:
//
//	{paxos_kv, Bucket, {name_conflict, Name, Other}}
//
// If other is zero, because the name is free again, Other is undefined. In an envelope it is the zero pid, because the
// DecodeMessage of release 0.3 requires a pid.
func (r Register) Conflict(bucketName string, other etf.Pid) etf.Term {
	holder := etf.Term(other)
	if other == (etf.Pid{}) && !r.Encoding.Sealed {
		holder = etf.Atom("undefined")
	}
	return notification(bucketName, etf.Tuple{etf.Atom("name_conflict"), r.Name, holder})
}
