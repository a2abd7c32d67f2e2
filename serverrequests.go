package paxoskv

import (
	"errors"
	"fmt"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/request"
	"github.com/paxoskv/paxoskv/term"
)

// The functions in this file assemble the requests of Servers, and convert their results.

// encode is encodePart for a key or a value as the caller has given it.
func (s Servers) encode(part string, v any) (term.Raw, error) {
	return encodePart(part, s.view().toTerm(v))
}

// encodePart encodes the key or the value of a request.
func encodePart(part string, v any) (term.Raw, error) {
	encoded, err := term.Encode(v)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", part, err)
	}
	return encoded, nil
}

func (r Rev) term() etf.Term { return request.RevTerm(r.internal()) }

// forActor returns a call that depends on the actor that sends it. It cannot be sent if one of errs
// is set.
func (s Servers) forActor(build func(actor etf.Pid) request.Call, errs ...error) call {
	form := build(etf.Pid{})
	return call{to: s, server: form.Server(s.bucket()), form: form, build: build, err: errors.Join(errs...)}
}

// fixed is forActor for a call that is the same for every actor.
func (s Servers) fixed(c request.Call, errs ...error) call {
	return s.forActor(func(etf.Pid) request.Call { return c }, errs...)
}

// subscribe returns a request that starts a subscription of the actor.
func (s Servers) subscribe(build func(actor etf.Pid) request.Call) Request[struct{}] {
	r := acknowledged(s.forActor(build))
	r.subscribes = true
	return r
}

// acknowledged returns a request whose reply is ok.
func acknowledged(c call) Request[struct{}] {
	return Request[struct{}]{c, func(_ request.Reply, err error) (struct{}, error) { return struct{}{}, err }}
}

// converted returns a request whose result is that of read, converted to a type of the API.
func converted[R, T any](c call, read func(request.Reply, error) (R, error), convert func(R) T) Request[T] {
	return Request[T]{c, func(reply request.Reply, err error) (none T, _ error) {
		result, err := read(reply, err)
		if err != nil && request.ReasonOf(err) != "changed" {
			return none, err
		}
		return convert(result), err
	}}
}

// withEntry returns a request whose result is the entry of key.
func (s Servers) withEntry(c call, key any) Request[Entry] {
	return converted(c, request.EntryOf, func(e request.Entry) Entry { return s.entry(key, e) })
}

// entry converts the entry in a reply or a notification.
func (s Servers) entry(key any, e request.Entry) Entry {
	entry := Entry{Key: key, Value: e.Value, Raw: e.Raw, Rev: revOf(e.Rev), Since: revOf(e.Since), Ties: Ties(e.Tied),
		Created: e.Created, Stale: e.Stale}
	s.view().convert(&entry)
	return entry
}
