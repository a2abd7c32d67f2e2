package hosting

import (
	"slices"
	"time"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/store/entitykey"
	"github.com/paxoskv/paxoskv/term"
)

// This file has the call {deliver, Op, Id, Payload, TimeoutMs} between hosts. A sixth element has a
// map of options, if the receiver's info key allows that, and always in a keyed call.

const (
	deliverTag = etf.Atom("deliver")
	// traceOption has a tracing.Header.
	traceOption = etf.Atom("trace")
	// pidOption is false for a start whose sender ignores the pid.
	pidOption = etf.Atom("pid")
	// staleOption is true for a call with Request.AcceptsStale.
	staleOption = etf.Atom("stale")
	// refusalsOption is true for a keyed call with Request.acceptsRefusal.
	refusalsOption = etf.Atom("refusals")
)

// deliverCall returns the call for a request.
func deliverCall(r *Request, cutoff time.Time, hasOptions bool) etf.Tuple {
	timeout := max(time.Until(cutoff).Milliseconds()+1, 0) // rounded up
	options := etf.Map{}
	if r.trace != nil {
		options[traceOption] = []byte(r.trace)
	}
	if r.ignoresPid {
		options[pidOption] = false
	}
	if r.AcceptsStale {
		options[staleOption] = true
	}
	if r.Op == Once {
		options[keyOption], options[untilOption], options[retentionOption] = []byte(r.Key.ID), r.Key.Until, r.Key.Retention
		options[refusalsOption] = r.acceptsRefusal
	}
	if r.Key.Fingerprint != "" {
		options[fingerprintOption] = []byte(r.Key.Fingerprint)
	}
	payload := []byte(r.Payload)
	if r.Op == Delete {
		payload = r.deletePayload()
	}
	call := etf.Tuple{deliverTag, etf.Atom(r.Op), []byte(r.ID), payload, timeout, options}
	if !hasOptions && r.Op != Once {
		return call[:5]
	}
	return call
}

func parseDeliver(message any) (r Request, deadline time.Time, ok bool) {
	parts := elements(decodeShort(message), 6)
	if len(parts) < 5 || atom(parts[0]) != deliverTag {
		return r, deadline, false
	}
	r, isTarget := parseTarget(parts[1], parts[2])
	payload, isBinary := as[[]byte](parts[3])
	deadline, isTimeout := parseDeadline(parts[4])
	r.Payload = payload
	if r.Op == Delete {
		r.parseDeletePayload(payload)
	}
	if r.Op.isBatch() {
		r.batch = parseBatch(payload)
	}
	hasValidOptions := len(parts) == 5 || r.parseOptions(parts[5])
	return r, deadline, isTarget && isBinary && isTimeout && hasValidOptions && r.isValid()
}

// parseOptions ignores what it does not know, and returns false for a malformed part of a key.
func (r *Request) parseOptions(options any) (ok bool) {
	r.acceptsCause = true
	pairs, _ := pairsOf(options)
	for _, option := range pairs {
		switch name := atom(option.Key); name {
		case traceOption:
			r.trace, _ = option.Value.([]byte)
		case pidOption:
			r.ignoresPid = option.Value == any(false)
		case staleOption:
			r.AcceptsStale = r.Op == Call && option.Value == any(true)
		case refusalsOption:
			r.acceptsRefusal = r.Op == Once && option.Value == any(true)
		case fingerprintOption:
			fingerprint, _ := as[[]byte](option.Value)
			r.Key.Fingerprint = string(fingerprint)
			if len(fingerprint) != entitykey.FingerprintBytes {
				return false
			}
		case keyOption, untilOption, retentionOption:
			if r.Op == Once && !r.setKeyOption(name, option.Value) {
				return false
			}
		}
	}
	return true
}

// isValid reports whether the request of another host has what its operation needs.
func (r *Request) isValid() bool {
	switch r.Op {
	case Once:
		return r.Key.Until != 0 && r.Key.Validate() == nil
	case Mail:
		return isNotification(r.Payload)
	}
	return r.hasValidCasts()
}

// hasValidCasts reports whether the casts of a request, if any, may be acknowledged. A BEAM node
// can send a term that Go cannot decode, such as one that is nested too deeply.
func (r *Request) hasValidCasts() bool {
	if r.Op.isBatch() && len(r.batch) == 0 {
		return false
	}
	isInvalid := func(cast term.Raw) bool { return term.Valid(cast) != nil }
	return r.Op == adopt || !slices.ContainsFunc(r.casts(), isInvalid)
}
