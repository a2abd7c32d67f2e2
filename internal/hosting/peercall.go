package hosting

import (
	"slices"
	"time"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/term"
)

// This file has the call {deliver, Op, Id, Payload, TimeoutMs} between hosts. A sixth element has a
// map of options, if the receiver's info key allows that.

const (
	deliverTag = etf.Atom("deliver")
	// traceOption has a tracing.Header.
	traceOption = etf.Atom("trace")
	// pidOption is false for a start whose sender ignores the pid.
	pidOption = etf.Atom("pid")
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
	call := etf.Tuple{deliverTag, etf.Atom(r.Op), []byte(r.ID), []byte(r.Payload), timeout, options}
	if !hasOptions {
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
	if r.Op.isBatch() {
		r.batch = parseBatch(payload)
	}
	if len(parts) == 6 {
		r.parseOptions(parts[5])
	}
	return r, deadline, isTarget && isBinary && isTimeout && r.hasValidCasts()
}

// parseOptions ignores what it does not know. ergo's own codec decodes a map as an etf.Map.
func (r *Request) parseOptions(options any) {
	r.acceptsCause = true
	switch options := decodeShort(options).(type) {
	case term.Map:
		for _, option := range options {
			r.setOption(option.Key, option.Value)
		}
	case etf.Map:
		for key, value := range options {
			r.setOption(key, value)
		}
	}
}

func (r *Request) setOption(key, value any) {
	switch atom(key) {
	case traceOption:
		r.trace, _ = value.([]byte)
	case pidOption:
		r.ignoresPid = value == any(false)
	}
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
