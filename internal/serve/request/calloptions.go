package request

import (
	"slices"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/term"
)

// Option is an option of a Call, or an element of the ties of an entry: Name, or {Name, Args...}.
type Option struct {
	Name etf.Atom
	Args []etf.Term
}

func opt(name etf.Atom, args ...etf.Term) Option { return Option{name, args} }

// Term returns the option as it is sent.
func (o Option) Term() etf.Term {
	if len(o.Args) == 0 {
		return o.Name
	}
	return tagged(o.Name, o.Args...)
}

// Is reports whether o has the name of one of the given options.
func (o Option) Is(options ...Option) bool {
	return slices.ContainsFunc(options, func(other Option) bool { return other.Name == o.Name })
}

// IsTTL reports whether o is a result of OptTTL.
func (o Option) IsTTL() bool { return o.Name == "ttl_ms" }

// IsTie reports whether an element of the ties of an entry limits its lifetime. The others are revs
// of earlier entries.
func (o Option) IsTie() bool { return o.Name != "prev" && o.Name != "since" }

// The options that select the form of the reply.
var (
	OptRev     = opt("rev")
	OptCreated = opt("created")
	OptMarked  = opt("marked")
	OptSince   = opt("since")
	OptTies    = opt("ties")
	OptEntries = opt("entries")
	OptNoValue = opt("no_value")
	OptWhy     = opt("why")
)

// The other options without a parameter.
var (
	OptStale     = opt("stale")
	OptMutable   = opt("mutable")
	OptUnstarted = opt("unstarted")
	OptRestore   = opt("restore")
	OptText      = opt("text")
	OptSorted    = opt("sorted")
	OptResume    = opt("resume")
	OptNoTimeout = opt("timeout", etf.Atom("infinity"))
	// OptNoWait makes a node without a quorum reply at once.
	OptNoWait = opt("no_quorum", etf.Atom("return"))
)

// The options of register that report the loss of the name.
var (
	OptNotifyOnLoss = opt("on_loss", etf.Atom("notify"))
	OptStopOnLoss   = opt("on_loss", etf.Atom("stop"))
)

// The ties. Times are in milliseconds.

func OptPID(pid any) Option                 { return opt("pid", pid) }
func OptNode(name string) Option            { return opt("node", etf.Atom(name)) }
func OptKey(key any) Option                 { return opt("key", key) }
func OptKeyRev(key any, r paxos.Rev) Option { return opt("key", key, rev(r)) }
func OptUntil(ms int64) Option              { return opt("until", ms) }
func OptTTL(ms int64) Option                { return opt("ttl_ms", ms) }

// The other options with a parameter.

func OptTimeout(ms int64) Option       { return opt("timeout", ms) }
func OptBucket(name string) Option     { return opt("bucket", name) }
func OptValue(value any) Option        { return opt("value", value) }
func OptDefault(value any) Option      { return opt("default", value) }
func OptPage(cursor []byte) Option     { return opt("page", cursor) }
func OptPrefix(prefix any) Option      { return opt("prefix", prefix) }
func OptStartAfter(key any) Option     { return opt("start_after", key) }
func OptLimit(keys int) Option         { return opt("limit", keys) }
func OptGeneration(r paxos.Rev) Option { return opt("generation", rev(r)) }
func OptWindow(w paxos.Window) Option  { return opt("window", etf.Tuple{int64(w.From), int64(w.To)}) }
func OptEarlier(w paxos.Window) Option { return opt("earlier", OptWindow(w).Args...) }

// OptDeadline returns the option for a result of bucket.At or bucket.After.
func OptDeadline(tie paxos.Tie) Option {
	if bucket.IsTTL(tie) {
		return OptTTL(tie.Deadline)
	}
	return OptUntil(tie.Deadline)
}

// Options returns the options of a request that has the ties and the policies of q.
func Options(q bucket.Query) (options []Option) {
	for _, tie := range q.Ties {
		switch {
		case tie.Kind == paxos.TiePID:
			options = append(options, OptPID(term.Raw(tie.Subject)))
		case tie.Kind == paxos.TieNode:
			options = append(options, OptNode(tie.Node))
		case tie.Kind == paxos.TieKey:
			options = append(options, OptKey(term.Raw(tie.Subject)))
		case tie.IsMutable():
			options = append(options, OptMutable)
		case tie.Kind == paxos.TieTime:
			options = append(options, OptDeadline(tie))
		}
	}
	if q.Policy == driver.Return {
		options = append(options, OptNoWait)
	}
	if q.Stale {
		options = append(options, OptStale)
	}
	return options
}
