package remotetest

import (
	"slices"
	"testing"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/assert"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/term"
)

// AnyRev is a valid rev for replies.
var AnyRev = etf.Tuple{1, []byte("n@h"), 1}

// Error returns the reply {error, reason}.
func Error(reason etf.Atom) etf.Term { return etf.Tuple{etf.Atom("error"), reason} }

// HasOption reports whether the last element of a request has an option of that name.
func HasOption(message etf.Term, name etf.Atom) bool {
	t := message.(etf.Tuple)
	return slices.ContainsFunc(t[len(t)-1].(etf.List), func(o etf.Term) bool {
		pair, _ := o.(etf.Tuple)
		return len(pair) == 2 && pair[0] == name || pair == nil && o == name
	})
}

// SoleMember returns the reply of the only node of a cluster, whose disk may be stalled. serve gets
// the requests for keys.
func SoleMember(t *testing.T, isStalled bool, serve func(etf.Tuple) etf.Term) etf.Term {
	const name = "fake0@127.0.0.1"
	report := status.Report{Node: name, Size: 1, Seats: []status.Seat{{Node: name}}, Buckets: []string{bucket.DefaultBucket}, DiskStalled: isStalled}
	return func(message etf.Term) etf.Term {
		r, _ := message.(etf.Tuple)
		switch {
		case len(r) == 0 || r[0] == etf.Atom("report"):
			encoded, err := term.Encode(report)
			assert.NoError(t, err)
			decoded, err := term.Decode(encoded)
			assert.NoError(t, err)
			return decoded
		case r[0] == etf.Atom("buckets"):
			return etf.Tuple{etf.Atom("ok"), etf.List{etf.Tuple{[]byte(bucket.DefaultBucket), etf.Atom("permanent")}}}
		case r[0] == etf.Atom("pause_commits"):
			assert.False(t, isStalled, "the backup writes")
			return etf.Tuple{etf.Atom("ok"), AnyRev}
		}
		return serve(r)
	}
}
