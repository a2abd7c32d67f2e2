package proposer

import "github.com/paxoskv/paxoskv/internal/paxos"

// isOvertaken reports whether r is a conditional put whose key may have had an entry since the
// state that r names: see "Conditional puts" in docs/internals/protocol.md.
func isOvertaken(r *paxos.Request, v view) bool {
	switch {
	case r.Follows == nil:
		return false
	case v.cur.Entry == nil:
		return r.Follows.Less(v.collected)
	}
	return v.cur.Entry.Rev != *r.Follows
}
