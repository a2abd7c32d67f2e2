package paxoskv

import (
	"errors"
	"fmt"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/serve/request"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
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
	return Request[struct{}]{call: c, read: func(_ request.Reply, err error) (struct{}, error) { return struct{}{}, err }}
}

// converted returns a request whose result is that of read, converted to a type of the API.
func converted[R, T any](c call, read func(request.Reply, error) (R, error), convert func(R) T) Request[T] {
	return Request[T]{call: c, read: func(reply request.Reply, err error) (none T, _ error) {
		result, err := read(reply, err)
		if err != nil && request.ReasonOf(err) != "changed" && request.LostPageOf(err) == nil {
			return none, err
		}
		return convert(result), err
	}}
}

// write returns the request of a put, swap or set, which build returns for the encoded query.
// onList is as for writeEither.
func (s Servers) write(key, value any, opts []PutOption, build func(bucket.Query) request.Call, onList listWrite) Request[Entry] {
	q := s.view().write(key, value, opts)
	var keyErr, valueErr error
	q.Key, keyErr = encodePart("key", q.Key)
	q.Value, valueErr = encodePart("value", q.Value)
	c := s.fixed(build(q), keyErr, valueErr, q.Err, bucket.CheckTTL(q.Ties...))
	if forms, ties := s.view().formsOf(key), s.view().tieForms(opts); c.err == nil && (forms != nil || ties != nil) {
		return s.writeEither(key, q, forms, ties, build, onList)
	}
	return s.withEntry(c, key)
}

func putCall(q bucket.Query) request.Call {
	return request.PutCall(q.Key, q.Value).With(request.Options(q)...).With(request.OptTies)
}

func swapCall(q bucket.Query, old Rev) request.Call {
	return request.SwapCall(q.Key, old.term(), q.Value).With(request.Options(q)...).With(request.OptTies, request.OptWhy)
}

func setCall(q bucket.Query) request.Call {
	set := request.SetCall(q.Key, q.Value).With(request.Options(q)...).With(request.OptTies, request.OptWhy)
	if q.Text {
		set = set.With(request.OptText)
	}
	return set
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
