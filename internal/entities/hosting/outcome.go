package hosting

import (
	"errors"
	"fmt"
	"strings"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/base/termfmt"
	"github.com/paxoskv/paxoskv/internal/entities/hosting/messages"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
	"github.com/paxoskv/paxoskv/term"
)

// The errors that package entity adds to those of the store.
var (
	ErrUnavailable    = errors.New("no host accepted the request")
	ErrStartFailed    = errors.New("the entity failed to start")
	ErrIgnore         = errors.New("the entity declined to start")
	ErrBadRequest     = errors.New("the entity's host cannot decode the request, or its release lacks the operation")
	ErrUnknownRequest = errors.New("the entity's host has no handler for the cast; repeat it after the deploy")
	ErrNotRepeatable  = errors.New("the entity's host accepts no keyed calls; set Repeatable on all hosts of the kind")
	ErrKeyReused      = errors.New("the key of the call belongs to another request, so this one was not handled; send it with a new key")
	ErrExpired        = fmt.Errorf("%w: the time of the call's key has passed, and it has no receipt; check the entity's state", status.ErrIndeterminate)
)

// verdict is the atom that identifies a reply of a host.
type verdict etf.Atom

const (
	succeeded      verdict = "ok"
	moved          verdict = "moved"
	unavailable    verdict = "unavailable"
	indeterminate  verdict = "indeterminate"
	busy           verdict = "busy"
	full           verdict = "full"
	tooLarge       verdict = "too_large"
	badRequest     verdict = "bad_request"
	unknownRequest verdict = "unknown_request"
	ignored        verdict = "ignore"
	startFailed    verdict = "start_failed"
	expired        verdict = "expired"
	notRepeatable  verdict = "not_repeatable"
	keyReused      verdict = "key_reused"
	// noRoomForReceipt is sent as tooLarge.
	noRoomForReceipt verdict = "no_room_for_receipt"
	// obstructed is the reply to a dueMessage that cannot run.
	obstructed verdict = "obstructed"
)

// refusedTag replaces ok in a reply with outcome.isRefusal.
const refusedTag = etf.Atom("refused")

// errorOf has the error of each verdict that is a reason without details.
var errorOf = map[verdict]error{
	unavailable:    ErrUnavailable,
	ignored:        ErrIgnore,
	indeterminate:  fmt.Errorf("%w: no reply; the entity may have handled the request", status.ErrIndeterminate),
	busy:           fmt.Errorf("%w: too many requests wait for the entity or its host; retry later", status.ErrBusy),
	tooLarge:       fmt.Errorf("%w: an id is limited to %d bytes, and a request to %d", status.ErrTooLarge, entitykey.MaxIDBytes, maxPayloadBytes),
	full:           fmt.Errorf("%w: the cluster has no room for the entity's state, which is unchanged; delete data or add capacity", status.ErrFull),
	badRequest:     ErrBadRequest,
	unknownRequest: ErrUnknownRequest,
	expired:        ErrExpired,
	notRepeatable:  ErrNotRepeatable,
	keyReused:      ErrKeyReused,

	noRoomForReceipt: ErrNoRoomForReceipt,
}

// outcome is the reply of a host.
type outcome struct {
	verdict verdict
	// value belongs to succeeded, owner to moved, text to startFailed and badRequest, and obstacle
	// to obstructed.
	value    term.Raw
	owner    etf.Pid
	text     string
	obstacle *messages.Outcome
	// isRefusal is set if the value is a reply to a keyed call that has no receipt.
	isRefusal bool
	// cause may be set if verdict.mayHaveCause.
	cause *longCallback
}

// success returns the outcome with a value that is known to be a term.
func success(value any) outcome {
	raw, _ := term.Encode(value)
	return outcome{verdict: succeeded, value: raw}
}

// isUndelivered reports whether another attempt is both safe and useful.
func (o outcome) isUndelivered() bool { return o.verdict == moved || o.verdict == unavailable }

func (o outcome) err() error {
	if o.verdict == badRequest && o.text != "" {
		return misfitError(o.text)
	}
	if cause, isDamaged := strings.CutPrefix(o.text, status.ErrDamaged.Error()+": "); isDamaged {
		return fmt.Errorf("%w: %w: %s", ErrStartFailed, status.ErrDamaged, cause)
	}
	if o.verdict == startFailed {
		return fmt.Errorf("%w: %s", ErrStartFailed, o.text)
	}
	if o.cause != nil {
		return blockedError{o.verdict, o.cause}
	}
	return errorOf[o.verdict]
}

// hostReply returns the outcome as a reply to another host.
func (o outcome) hostReply(withCause bool) etf.Term {
	if withCause && o.cause != nil {
		return etf.Tuple{etf.Atom("error"), etf.Atom(o.verdict), o.cause.term()}
	}
	if o.verdict == badRequest && o.text != "" { // older hosts take another reason as indeterminate
		if withCause {
			return etf.Tuple{etf.Atom("error"), etf.Atom(badRequest), etf.Tuple{misfitTag, []byte(o.text)}}
		}
		o.text = ""
	}
	return o.term()
}

// term returns the outcome as a reply to a gen_server request. It omits the cause.
func (o outcome) term() etf.Term {
	switch o.verdict {
	case succeeded:
		if o.isRefusal {
			return etf.Tuple{refusedTag, []byte(o.value)}
		}
		return etf.Tuple{etf.Atom(succeeded), []byte(o.value)}
	case noRoomForReceipt:
		return outcome{verdict: tooLarge}.term()
	case moved:
		return etf.Tuple{etf.Atom(moved), o.owner}
	}
	if o.verdict == startFailed || o.verdict == badRequest && o.text != "" {
		return etf.Tuple{etf.Atom("error"), etf.Tuple{etf.Atom(o.verdict), []byte(o.text)}}
	}
	return etf.Tuple{etf.Atom("error"), etf.Atom(o.verdict)}
}

// parseOutcome is the inverse of hostReply. A reply that it does not know proves nothing about the
// delivery.
func parseOutcome(reply any) outcome {
	parts := elements(decodeShort(reply), 3)
	if len(parts) == 3 && atom(parts[0]) == "error" {
		o := parseReason(parts[1])
		o.cause = parseCause(parts[2])
		if o.verdict == badRequest {
			o.text = parseMisfit(parts[2])
		}
		return o
	}
	if len(parts) != 2 {
		return outcome{verdict: indeterminate}
	}
	switch tag := atom(parts[0]); tag {
	case etf.Atom(succeeded), refusedTag:
		if value, ok := as[[]byte](parts[1]); ok {
			return outcome{verdict: succeeded, value: value, isRefusal: tag == refusedTag}
		}
	case etf.Atom(moved):
		if owner, ok := as[etf.Pid](parts[1]); ok {
			return outcome{verdict: moved, owner: owner}
		}
	case "error":
		return parseReason(parts[1])
	}
	return outcome{verdict: indeterminate}
}

func parseReason(reason any) outcome {
	if v := verdict(atom(reason)); errorOf[v] != nil {
		return outcome{verdict: v}
	}
	if parts := elements(reason, 2); len(parts) == 2 && atom(parts[0]) == etf.Atom(startFailed) {
		text, _ := as[[]byte](parts[1])
		return outcome{verdict: startFailed, text: string(text)}
	}
	return outcome{verdict: indeterminate}
}

// DecodeReply decodes the reply of an entity. Every error but term.ErrMisfit is indeterminate,
// because any other error would mean that the request was not delivered.
func DecodeReply(reply term.Raw, v any) error {
	err := term.DecodeInto(reply, termfmt.Nullable{Value: v})
	if err == nil || errors.Is(err, term.ErrMisfit) {
		return err
	}
	return status.Indeterminate(fmt.Errorf("cannot decode the reply: %w", err))
}
