package web

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/base/typed"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/term"
)

// defaultTimeout bounds a request to the store, and maxTimeout the parameter timeout, which changes
// that.
const defaultTimeout, maxTimeout = 5 * time.Second, time.Minute

// params reads the query of a request, never its body. Its methods record the first error in err.
type params struct {
	url.Values
	*service
	request *http.Request
	// account has the claims of the request.
	account *account
	err     error
}

// operation serves a request whose query has been checked.
type operation func(http.ResponseWriter, *http.Request, *params) error

// route returns the handler of an operation with the named parameters.
func (s *service) route(serve operation, accepted ...string) endpoint {
	return func(w http.ResponseWriter, r *http.Request) error {
		values, err := parseQuery(r, accepted)
		if err != nil {
			return err
		}
		if err := s.store.Gate.Enter(); err != nil {
			return err
		}
		defer s.store.Gate.Leave()
		p := &params{Values: values, service: s, request: r, account: s.memory.open(r.Context(), s.clientOf(r))}
		defer p.account.close()
		p.account.patience = p.timeout()
		if p.err != nil {
			return p.err
		}
		return p.explainMissingBucket(serve(w, r, p))
	}
}

// explainMissingBucket replaces ErrUnknownBucket with ErrClosed if the bucket has crashed or the
// node is exiting. A client takes a 404 for an absent key, and would not try another node.
func (p *params) explainMissingBucket(err error) error {
	if !errors.Is(err, status.ErrUnknownBucket) || errors.Is(err, status.ErrIndeterminate) {
		return err
	}
	if p.store.Driver.Attached() && p.store.Started(p.bucketName()) == nil {
		return err
	}
	return fmt.Errorf("%w: the bucket %.300q is down on this node; retry, or use another node", status.ErrClosed, p.bucketName())
}

func (p *params) check(name string, err error) {
	switch {
	case err == nil, p.err != nil:
	case errors.Is(err, status.ErrTooLarge):
		p.err = fmt.Errorf("%s: %w", name, err)
	default:
		p.err = badRequest("%s is invalid: %v", name, err)
	}
}

// exclude rejects the other parameters beside the named one.
func (p *params) exclude(name string, others ...string) {
	for _, other := range others {
		if p.Has(other) && p.err == nil {
			p.err = badRequest("%s and %s exclude each other", name, other)
		}
	}
}

func (p *params) bucketName() string { return cmp.Or(p.Get("bucket"), bucket.DefaultBucket) }

// bucketUnless returns the bucket that the request names, unless the client was denied access.
func (p *params) bucketUnless(denied error) *bucket.Bucket {
	if denied != nil {
		p.err = cmp.Or(p.err, denied)
		return nil
	}
	name := p.bucketName()
	b := p.store.Bucket(name)
	if b == nil && p.err == nil {
		p.err = fmt.Errorf("%w: %.300q", status.ErrUnknownBucket, name)
	}
	return b
}

// term parses a required parameter as an Erlang term.
func (p *params) term(name string) term.Raw { return p.parseTerm(name, p.required(name)) }

// required returns the text of a parameter that the request must have.
func (p *params) required(name string) string {
	if !p.Has(name) && p.err == nil {
		p.err = badRequest("the parameter %s is missing; add it to the query of the URL", name)
	}
	return p.Get(name)
}

func (p *params) parseTerm(name, text string) term.Raw {
	if p.err != nil {
		return nil
	}
	if losesPlus(p.request.URL.RawQuery, text) {
		p.err = badRequest("%s begins or ends with a +, which in a URL stands for a space: put text in quotes, and write a plus as %%2B", name)
		return nil
	}
	encoded, err := p.account.parse(text)
	p.err = err
	if errors.Is(err, term.ErrSyntax) {
		p.err = badRequest("%s is not an Erlang term: %v; put text in quotes, as in %%22a/b%%22, "+
			"or for a key of /v1/kv, as in %%3C%%3C%%22a/b%%22%%3E%%3E", name, err)
	}
	return encoded
}

// flag reports whether a parameter is true, or is present without a value.
func (p *params) flag(name string) bool {
	if p.Get(name) == "" {
		return p.Has(name)
	}
	on, err := strconv.ParseBool(p.Get(name))
	p.check(name, err)
	return on
}

// flagUnlessOff is flag for a parameter that is true by default.
func (p *params) flagUnlessOff(name string) bool { return !p.Has(name) || p.flag(name) }

// deadline parses the required parameter until. A duration counts from the time of a quorum.
func (p *params) deadline() paxos.Tie {
	text := p.required("until")
	if ttl, isOffset := typed.Offset(text); isOffset {
		return bucket.After(ttl)
	}
	t, err := typed.Time(text, time.Now())
	p.check("until", err)
	return bucket.At(t)
}

// duration parses a required parameter as a positive duration.
func (p *params) duration(name string) time.Duration {
	d, err := typed.Duration(p.required(name))
	p.check(name, err)
	return d
}

// timeout returns how long the request may wait for memory, and then for the store.
func (p *params) timeout() time.Duration {
	if !p.Has("timeout") {
		return defaultTimeout
	}
	d, err := typed.Duration(p.Get("timeout"))
	if err == nil && d > maxTimeout {
		err = fmt.Errorf("the maximum is %v", maxTimeout)
	}
	p.check("timeout", err)
	return d
}

// addTies adds the parameters until, tie and mutable to a write.
func (p *params) addTies(q *bucket.Query) {
	if p.Has("until") {
		q.Expire(p.deadline())
	}
	for _, key := range p.Values["tie"] {
		q.Tie(bucket.TieToKey(p.parseTerm("tie", key)))
	}
	if p.flag("mutable") {
		q.Mutable()
	}
}
