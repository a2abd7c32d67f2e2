package request

import (
	"math"
	"slices"
	"time"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/term"
)

// option is one of the options of requests. The table in table.go has the requests that accept it.
type option struct {
	// takes describes the value, for errors.
	takes string
	// set stores the value, and returns whether it is valid.
	set func(r *parsed, v any) bool
}

// none is the value of an option without a value, such as stale.
type none struct{}

// keyAndRev is the value of the option {key, Key, Rev}.
type keyAndRev struct{ key, rev any }

// parsed is a request while it is parsed. The request types document the values of the options.
type parsed struct {
	signature *signature
	// tuple is the whole request, and encoding is the form of its reply.
	tuple    etf.Tuple
	encoding Encoding

	Target
	// Query.Key is the first argument.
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

func newParsed(s *signature) *parsed {
	return &parsed{signature: s, Target: Target{Timeout: DefaultTimeout}}
}

// readOptions decodes the proplist opts.
func (p *parsed) readOptions(opts any) error {
	opts, err := Opened(opts)
	if err != nil {
		return bad("%v", err)
	}
	list, ok := opts.(etf.List)
	if !ok {
		return bad("expected a list of options, got %s", show(opts))
	}
	for _, o := range list {
		if err := p.option(o); err != nil {
			return err
		}
	}
	return nil
}

func (p *parsed) option(o any) error {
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
	opt, known := options[name]
	switch {
	case !known:
		return bad("unknown option %s", show(o))
	case !slices.Contains(p.signature.options, name):
		return bad("%s has no option %s", p.signature.name, name)
	case !opt.set(p, value):
		return bad("option %s takes %s, got %s", name, opt.takes, show(o))
	}
	return nil
}

// flag is an option without a value, which sets a field.
func flag(field func(*parsed) *bool) option {
	return option{"no value", func(r *parsed, v any) bool {
		*field(r) = true
		return v == none{}
	}}
}

// window is an option whose value is a range of ballot counters, which sets a field.
func window(field func(*bucket.Query) *paxos.Window) option {
	return option{"{From, To}, two ballot counters with From < To", func(r *parsed, v any) bool {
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

// options has all options by name.
var options = map[etf.Atom]option{
	// pid is a tie, or the holder of a lock.
	"pid": {"a pid", func(r *parsed, v any) bool {
		v, _ = Opened(v) // Options leaves it encoded
		p, ok := v.(etf.Pid)
		if r.signature.hasHolder {
			r.claim.holder = p
		} else {
			r.Query.Tie(bucket.TieToPID(p))
		}
		return ok
	}},
	"node": {"the name of a node, an atom", func(r *parsed, v any) bool {
		n, ok := v.(etf.Atom)
		r.Query.Tie(paxos.Tie{Kind: paxos.TieNode, Node: string(n)}, nil)
		return ok
	}},
	"key": {"a key, and optionally a rev", func(r *parsed, v any) bool {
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
	"until": {"a system time in milliseconds", func(r *parsed, v any) bool {
		ms, ok := Integer(v)
		r.Query.Until(time.UnixMilli(ms))
		return ok
	}},
	"ttl_ms": {ttlValue, func(r *parsed, v any) bool {
		deadline, ok := parseTTL(v)
		r.Query.Expire(deadline)
		return ok
	}},
	"mutable": {"no value, or true", func(r *parsed, v any) bool {
		r.Query.Mutable()
		return v == none{} || v == true || v == etf.Atom("true")
	}},
	"window":  window(func(q *bucket.Query) *paxos.Window { return &q.Window }),
	"earlier": window(func(q *bucket.Query) *paxos.Window { return &q.Earlier }),
	"generation": {"a rev, as the request generation returns it", func(r *parsed, v any) bool {
		return parseRev(v, &r.Generation) && !r.Generation.IsZero()
	}},
	"default": {"a term", func(r *parsed, v any) bool {
		r.Default, r.HasDefault = v, true
		return v != none{}
	}},
	"stale":     flag(func(r *parsed) *bool { return &r.Query.Stale }),
	"marked":    flag(func(r *parsed) *bool { return &r.Marked }),
	"rev":       flag(func(r *parsed) *bool { return &r.Rev }),
	"since":     flag(func(r *parsed) *bool { return &r.Since }),
	"created":   flag(func(r *parsed) *bool { return &r.Created }),
	"entries":   flag(func(r *parsed) *bool { return &r.Entries }),
	"no_value":  flag(func(r *parsed) *bool { return &r.Query.WithoutValue }),
	"ties":      flag(func(r *parsed) *bool { return &r.Ties }),
	"unstarted": flag(func(r *parsed) *bool { return &r.Unstarted }),
	"restore":   flag(func(r *parsed) *bool { return &r.Query.Restores }),
	"wait":      flag(func(r *parsed) *bool { return &r.config.wait }),
	"search":    flag(func(r *parsed) *bool { return &r.config.search }),
	"latest":    flag(func(r *parsed) *bool { return &r.config.latest }),
	"prefix": {"a key prefix: a string or binary, or a tuple or list of the first elements", func(r *parsed, v any) bool {
		some, err := bucket.WithPrefix(v)
		r.Some = some
		return err == nil && v != none{}
	}},
	"text":   flag(func(r *parsed) *bool { return &r.Query.Text }),
	"sorted": flag(func(r *parsed) *bool { return &r.Sorted }),
	"start_after": {"a key", func(r *parsed, v any) bool {
		r.Sorted, r.StartAfter = true, new(v)
		return v != none{}
	}},
	"page": {"a cursor: <<>>, or the one returned with the previous page", func(r *parsed, v any) bool {
		cursor, ok := v.([]byte)
		if raw, long := v.(term.Raw); long {
			cursor, ok = binaryOf(raw)
		}
		r.Paged, r.After = true, cursor
		return ok
	}},
	"limit": {"a number of keys, from 1 to 4000", func(r *parsed, v any) bool {
		n, ok := Integer(v)
		r.Limit = int(n)
		return ok && n > 0 && n <= bucket.MaxPageSize
	}},
	"bucket": {"the name of a bucket: an atom, a string or a binary", func(r *parsed, v any) bool {
		name, ok := bucketName(v)
		r.Bucket = name
		return ok
	}},
	"why": flag(func(r *parsed) *bool { return &r.Why }),
	"no_quorum": {"retry, fail or return", func(r *parsed, v any) bool {
		a, _ := v.(etf.Atom)
		p, ok := policies[a]
		r.Query.Policy = p
		return ok
	}},
	"timeout": {"milliseconds, from 1 to 86400000, or for lock also infinity", func(r *parsed, v any) bool {
		if r.signature.mayWaitForever && isAtom(v, "infinity") {
			r.Timeout = noTimeout
			return true
		}
		ms, ok := Integer(v)
		r.Timeout = time.Duration(ms) * time.Millisecond
		return ok && ms > 0 && ms <= int64(24*time.Hour/time.Millisecond)
	}},

	// The options of locks and names.
	"registration": {"a pid", func(r *parsed, v any) (ok bool) {
		r.claim.holder, ok = v.(etf.Pid)
		return ok
	}},
	"value": {"a term", func(r *parsed, v any) bool {
		r.claim.value, r.claim.hasValue = v, true
		return v != none{}
	}},
	"unless": {"a key", func(r *parsed, v any) bool {
		r.claim.unless, r.claim.hasUnless = v, true
		return v != none{}
	}},
	"resume":  flag(func(r *parsed) *bool { return &r.claim.resume }),
	"reclaim": flag(func(r *parsed) *bool { return &r.claim.reclaim }),
	"on_loss": {"notify or stop", func(r *parsed, v any) (ok bool) {
		action, _ := v.(etf.Atom)
		r.claim.onLoss, ok = lossActions[action]
		return ok
	}},
	"held": {"a list of up to 1000 pids", func(r *parsed, v any) bool {
		v, err := Opened(v)
		list, ok := v.(etf.List)
		for _, p := range list {
			pid, isPID := p.(etf.Pid)
			r.claim.held, ok = append(r.claim.held, pid), ok && isPID
		}
		return ok && err == nil && len(r.claim.held) <= maxElements
	}},
}
