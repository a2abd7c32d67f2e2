package web

import (
	"cmp"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/paxoskv/paxoskv/internal/bucket"
	"github.com/paxoskv/paxoskv/internal/status"
	"github.com/paxoskv/paxoskv/internal/typed"
	"github.com/paxoskv/paxoskv/term"
)

// defaultTimeout bounds a request to the store, and maxTimeout the parameter timeout, with which a write changes that.
const defaultTimeout, maxTimeout = 5 * time.Second, time.Minute

// params reads the query of a request, never its body. Its methods record the first error in err.
type params struct {
	url.Values
	err error
}

// strictParams returns the query of r. Any parameter but the accepted ones is an error, because a misspelled until
// would create a permanent key.
func strictParams(r *http.Request, accepted ...string) *params {
	values, err := url.ParseQuery(r.URL.RawQuery)
	p := &params{Values: values}
	p.check("the query", err)
	for name, all := range values {
		if !slices.Contains(accepted, name) {
			p.err = badRequest("unknown parameter %.40q: expected %s", name, strings.Join(accepted, ", "))
		} else if len(all) > 1 && name != "tie" {
			p.err = badRequest("the parameter %s is given %d times", name, len(all))
		}
	}
	return p
}

func (p *params) check(name string, err error) {
	if err != nil && p.err == nil {
		p.err = badRequest("%s is invalid: %v", name, err)
	}
}

// bucket returns the bucket that the request names.
func (p *params) bucket(s *bucket.Store) *bucket.Bucket {
	name := cmp.Or(p.Get("bucket"), bucket.DefaultBucket)
	b := s.Bucket(name)
	if b == nil && p.err == nil {
		p.err = fmt.Errorf("%w: %q", status.ErrUnknownBucket, name)
	}
	return b
}

// term parses a required parameter as an Erlang term.
func (p *params) term(name string) any { return p.parseTerm(name, p.required(name)) }

// required returns the text of a parameter that the request must have.
func (p *params) required(name string) string {
	if !p.Has(name) && p.err == nil {
		p.err = badRequest("the parameter %s is missing; add it to the query of the URL", name)
	}
	return p.Get(name)
}

func (p *params) parseTerm(name, text string) any {
	v, err := term.Parse(text)
	if err != nil && p.err == nil {
		p.err = badRequest("%s is not an Erlang term: %v; put text in quotes, as in %%22a/b%%22", name, err)
	}
	return v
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

// until parses the required parameter until. A duration counts from now on this node's clock.
func (p *params) until() time.Time {
	t, err := typed.Time(p.required("until"), time.Now())
	p.check("until", err)
	return t
}

// timeout returns how long a write may take.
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
		q.Until(p.until())
	}
	for _, key := range p.Values["tie"] {
		q.Tie(bucket.TieToKey(p.parseTerm("tie", key)))
	}
	if p.flag("mutable") {
		q.Mutable()
	}
}
