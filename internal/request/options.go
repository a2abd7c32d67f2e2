package request

import (
	"math"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/bucket"
	"github.com/paxoskv/paxoskv/internal/driver"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/term"
)

// option is one of the options of requests.
type option struct {
	// of is the space-separated list of the requests that accept the option; empty means all.
	of string
	// takes describes the value, for errors.
	takes string
	// set stores the value, and returns whether it is valid.
	set func(r *optionValues, v any) bool
}

// appliesTo reports whether o.of lists a request.
func (o option) appliesTo(request string) bool {
	for name := range strings.SplitSeq(o.of, " ") {
		if name == request {
			return true
		}
	}
	return false
}

// none is the value of an option without a value, such as stale.
type none struct{}

// keyAndRev is the value of the option {key, Key, Rev}.
type keyAndRev struct{ key, rev any }

// optionValues collects the options of one request. The request types document the fields.
type optionValues struct {
	request string
	Target
	Query                                    bucket.Query
	Generation                               paxos.Rev
	Rev, Marked, Created, Entries, Ties, Why bool
	Since                                    bool
	Default                                  any
	HasDefault                               bool
	Some                                     *bucket.Selection
	Sorted                                   bool
	StartAfter                               *any
	Paged                                    bool
	After                                    []byte
	Limit                                    int
	claim                                    claimOptions
	config                                   configOptions
}

// parseOptions decodes the proplist opts of the named request.
func parseOptions(request string, opts any) (*optionValues, error) {
	opts, err := Opened(opts)
	if err != nil {
		return nil, bad("%v", err)
	}
	list, ok := opts.(etf.List)
	if !ok {
		return nil, bad("expected a list of options, got %s", show(opts))
	}
	r := &optionValues{request: request, Target: Target{Timeout: DefaultTimeout}}
	for _, o := range list {
		if err := r.option(o); err != nil {
			return nil, err
		}
	}
	return r, nil
}

func (r *optionValues) option(o any) error {
	o, err := Opened(o)
	if err != nil {
		return bad("%v", err)
	}
	name, _ := o.(etf.Atom)
	value := any(none{})
	if t, ok := o.(etf.Tuple); ok && len(t) == 2 {
		name, _ = t[0].(etf.Atom)
		value = t[1]
	} else if ok && len(t) == 3 && t[0] == etf.Atom("key") {
		name, value = "key", keyAndRev{t[1], t[2]}
	}
	opt, known := r.lookupOption(name)
	switch {
	case !known:
		return bad("unknown option %s", show(o))
	case (opt.of != "" || r.request == createStep) && !opt.appliesTo(r.request):
		return bad("%s has no option %s", r.request, name)
	case !opt.set(r, value):
		return bad("option %s takes %s, got %s", name, opt.takes, show(o))
	}
	return nil
}

// flag is an option without a value, which sets a field.
func flag(of string, field func(*optionValues) *bool) option {
	return option{of, "no value", func(r *optionValues, v any) bool {
		*field(r) = true
		return v == none{}
	}}
}

// window is an option of put whose value is a range of ballot counters, which sets a field.
func window(field func(*bucket.Query) *paxos.Window) option {
	return option{"put swap delete renew", "{From, To}, two ballot counters with From < To", func(r *optionValues, v any) bool {
		bounds, err := tuple(v)
		if err != nil || len(bounds) != 2 {
			return false
		}
		from, fromOK := Integer(bounds[0])
		to, toOK := Integer(bounds[1])
		*field(&r.Query) = paxos.Window{From: uint64(from), To: uint64(to)}
		return fromOK && toOK && 0 <= from && from < to && to <= paxos.MaxCounter
	}}
}

const reads = "get pid node"

// tying lists the requests and the step that take ties.
const tying = "put swap set " + createStep

// ttlValue describes a TTL, for errors.
const ttlValue = "positive milliseconds, up to 292 years"

// maxTTL is the longest Duration in milliseconds, rounded down.
const maxTTL = math.MaxInt64 / int64(time.Millisecond)

// parseTTL decodes the milliseconds of a TTL. It accepts every Duration, rounded up.
func parseTTL(v any) (deadline paxos.Tie, ok bool) {
	ms, ok := Integer(v)
	ttl := time.Duration(min(ms, maxTTL)) * time.Millisecond
	return bucket.After(ttl), ok && ms > 0 && ms <= maxTTL+1
}

// policies has the values of the option no_quorum.
var policies = map[etf.Atom]driver.WithoutQuorum{"retry": driver.Retry, "return": driver.Return, "fail": driver.Return}

var options = map[etf.Atom]option{
	"pid": {tying, "a pid", func(r *optionValues, v any) bool {
		v, _ = Opened(v) // Options leaves it encoded
		p, ok := v.(etf.Pid)
		r.Query.Tie(bucket.TieToPID(p))
		return ok
	}},
	"node": {tying, "the name of a node, an atom", func(r *optionValues, v any) bool {
		n, ok := v.(etf.Atom)
		r.Query.Tie(paxos.Tie{Kind: paxos.TieNode, Node: string(n)}, nil)
		return ok
	}},
	"key": {tying, "a key, and optionally a rev", func(r *optionValues, v any) bool {
		var rev paxos.Rev
		if exact, ok := v.(keyAndRev); ok {
			if v = exact.key; !parseRev(exact.rev, &rev) {
				return false
			}
		}
		g, err := bucket.TieToKey(v)
		g.Rev = rev
		r.Query.Tie(g, err)
		return v != none{}
	}},
	"until": {tying, "a system time in milliseconds", func(r *optionValues, v any) bool {
		ms, ok := Integer(v)
		r.Query.Until(time.UnixMilli(ms))
		return ok
	}},
	"ttl_ms": {tying, ttlValue, func(r *optionValues, v any) bool {
		deadline, ok := parseTTL(v)
		r.Query.Expire(deadline)
		return ok
	}},
	"mutable": {tying, "no value, or true", func(r *optionValues, v any) bool {
		r.Query.Mutable()
		return v == none{} || v == true || v == etf.Atom("true")
	}},
	"window":  window(func(q *bucket.Query) *paxos.Window { return &q.Window }),
	"earlier": window(func(q *bucket.Query) *paxos.Window { return &q.Earlier }),
	"generation": {"empty", "a rev, as the request generation returns it", func(r *optionValues, v any) bool {
		return parseRev(v, &r.Generation) && !r.Generation.IsZero()
	}},
	"default": {reads, "a term", func(r *optionValues, v any) bool {
		r.Default, r.HasDefault = v, true
		return v != none{}
	}},
	"stale":     flag(reads, func(r *optionValues) *bool { return &r.Query.Stale }),
	"marked":    flag(reads, func(r *optionValues) *bool { return &r.Marked }),
	"rev":       flag("put "+reads, func(r *optionValues) *bool { return &r.Rev }),
	"since":     flag("put swap set delete renew keys "+reads, func(r *optionValues) *bool { return &r.Since }),
	"created":   flag("put", func(r *optionValues) *bool { return &r.Created }),
	"entries":   flag("keys", func(r *optionValues) *bool { return &r.Entries }),
	"ties":      flag("put swap set renew keys "+reads, func(r *optionValues) *bool { return &r.Ties }),
	"unstarted": flag("put keys backup pause_commits resume_commits "+reads, func(r *optionValues) *bool { return &r.Unstarted }),
	"wait":      flag("config", func(r *optionValues) *bool { return &r.config.wait }),
	"search":    flag("config", func(r *optionValues) *bool { return &r.config.search }),
	"latest":    flag("config", func(r *optionValues) *bool { return &r.config.latest }),
	"prefix": {"keys backup", "a key prefix: a string or binary, or a tuple or list of the first elements", func(r *optionValues, v any) bool {
		some, err := bucket.WithPrefix(v)
		r.Some = some
		return err == nil && v != none{}
	}},
	"text":   flag("set commit", func(r *optionValues) *bool { return &r.Query.Text }),
	"sorted": flag("keys", func(r *optionValues) *bool { return &r.Sorted }),
	"start_after": {"keys", "a key", func(r *optionValues, v any) bool {
		r.Sorted, r.StartAfter = true, new(v)
		return v != none{}
	}},
	"page": {"keys config backup", "a cursor: <<>>, or the one returned with the previous page", func(r *optionValues, v any) bool {
		cursor, ok := v.([]byte)
		if raw, long := v.(term.Raw); long {
			cursor, ok = binaryOf(raw)
		}
		r.Paged, r.After = true, cursor
		return ok
	}},
	"limit": {"keys", "a number of keys, from 1 to 4000", func(r *optionValues, v any) bool {
		n, ok := Integer(v)
		r.Limit = int(n)
		return ok && n > 0 && n <= bucket.MaxPageSize
	}},
	"bucket": {"", "the name of a bucket: an atom, a string or a binary", func(r *optionValues, v any) bool {
		name, ok := bucketName(v)
		r.Bucket = name
		return ok
	}},
	"why": flag("swap set delete delete_prefix renew commit pause_commits resume_commits resize_cluster", func(r *optionValues) *bool { return &r.Why }),
	"no_quorum": {"put swap set delete renew commit release resize_cluster time_left " + reads, "retry, fail or return", func(r *optionValues, v any) bool {
		a, _ := v.(etf.Atom)
		p, ok := policies[a]
		r.Query.Policy = p
		return ok
	}},
	"timeout": {"", "milliseconds, from 1 to 86400000", func(r *optionValues, v any) bool {
		ms, ok := Integer(v)
		r.Timeout = time.Duration(ms) * time.Millisecond
		return ok && ms > 0 && ms <= int64(24*time.Hour/time.Millisecond)
	}},
}

// binaryOf decodes a large binary that Opened left encoded.
func binaryOf(raw term.Raw) ([]byte, bool) {
	v, err := term.Decode(raw)
	b, ok := v.([]byte)
	return b, err == nil && ok
}

// bucketName reads the name of a bucket: an atom, or any text.
func bucketName(v any) (string, bool) {
	v, err := Opened(v)
	name, ok := v.(etf.Atom)
	if !ok && err == nil {
		var b []byte
		b, ok = appendText(nil, v)
		name = etf.Atom(b)
	}
	return string(name), ok && bucket.CheckBucket(string(name)) == nil
}

// appendText appends Erlang chardata as UTF-8: a binary, or a list of characters and chardata.
func appendText(b []byte, v any) (_ []byte, ok bool) {
	switch t := v.(type) {
	case []byte:
		return append(b, t...), true
	case etf.Charlist:
		return append(b, t...), true
	case string: // in UTF-8 if a program in Go has sent it, and in Latin-1 if Erlang has
		if utf8.ValidString(t) {
			return append(b, t...), true
		}
		for i := range len(t) {
			b = utf8.AppendRune(b, rune(t[i]))
		}
		return b, true
	case etf.List:
		for _, e := range t {
			if n, character := Integer(e); !character {
				b, ok = appendText(b, e)
			} else if ok = n == int64(rune(n)) && utf8.ValidRune(rune(n)); ok {
				b = utf8.AppendRune(b, rune(n))
			}
			if !ok {
				return nil, false
			}
		}
		return b, true
	}
	return nil, false
}

// Integer converts a decoded integer of any Go type to int64, and reports whether v is one that fits.
func Integer(v any) (int64, bool) {
	switch n := v.(type) {
	case int:
		return int64(n), true
	case int64:
		return n, true
	case uint64:
		return int64(n), n < 1<<63
	}
	return 0, false
}
