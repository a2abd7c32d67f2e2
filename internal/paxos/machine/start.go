package machine

import "github.com/paxoskv/paxoskv/internal/paxos"

// Start starts an operation. id must be below 1<<63 and not in use.
func (n *Node) Start(now int64, id paxos.OpID, r paxos.Request, out *paxos.Output) {
	n.begin(now, out)
	n.start(id, &r, out)
	n.drain(out)
}

// start starts an operation, after reading the local value if it uses that.
func (n *Node) start(id paxos.OpID, r *paxos.Request, out *paxos.Output) {
	if n.persistent && n.usesLocalValue(r) && n.parkStart(id, r) {
		return
	}
	n.startNow(id, r, out)
}

// usesLocalValue reports whether the local value is the result of r, or spares the other members
// their reads: see paxos.Query.BallotOnly.
func (n *Node) usesLocalValue(r *paxos.Request) bool {
	return !r.WithoutValue && (r.Kind == paxos.Get && n.hasQuorum || n.isLocal(r))
}

// requireLocalValue reports whether the local value that r uses is in memory: see Acceptor.Require.
func (n *Node) requireLocalValue(r *paxos.Request) bool {
	if r.Kind == paxos.ReadLocal {
		return n.Acceptor.RequireEntry(r.Key, n.Acceptor.HeldOrRemembered(r.Key, r.Rev))
	}
	return n.Acceptor.RequireValue(r.Key)
}

// isLocal reports whether the local acceptor alone decides r.
func (n *Node) isLocal(r *paxos.Request) bool {
	// An earlier attempt of a tied put may have been chosen and erased before the permanent entry,
	// so the decision table has to decide its retry.
	retried := r.IsRetry() && len(r.Ties) > 0
	return r.Kind == paxos.ReadLocal || !retried && (r.Kind == paxos.Put || r.Kind == paxos.Get) && n.Acceptor.IsFinal(r.Key)
}

// startNow returns the result of a local operation, or passes the operation to the proposer.
func (n *Node) startNow(id paxos.OpID, r *paxos.Request, out *paxos.Output) {
	switch e := n.localResult(r); {
	case e != nil:
		out.Results = append(out.Results, paxos.Result{Op: id, Kind: paxos.Found, Entry: e})
	case r.Kind == paxos.ReadLocal:
		out.Results = append(out.Results, paxos.Result{Op: id, Kind: paxos.Done})
	case r.Writes() && !r.Internal && n.Member.RefusesWrites():
		out.Results = append(out.Results, paxos.Result{Op: id, Kind: paxos.Refused, Sent: r.IsRetry()})
	default:
		n.runVolatile(out, func(w *paxos.Output) { n.proposer.Start(id, *r, w) })
	}
}

// localResult returns the entry with which r ends at once, or nil.
func (n *Node) localResult(r *paxos.Request) *paxos.Entry {
	switch {
	case !n.isLocal(r):
		return nil
	case r.Kind == paxos.ReadLocal:
		return n.Acceptor.Resident(r.Key, n.Acceptor.HeldOrRemembered(r.Key, r.Rev))
	case r.WithoutValue:
		return n.View().Entry(r.Key)
	}
	return n.Acceptor.Final(r.Key)
}

// Cancel aborts an operation without a result, and reports whether it may still take effect.
func (n *Node) Cancel(now int64, id paxos.OpID, out *paxos.Output) (sent bool) {
	n.parking.takeStart(id)
	n.stepVolatile(now, out, func(w *paxos.Output) { sent = n.proposer.Cancel(id, w) })
	return sent
}

// Sent reports whether an operation has sent its change, so that it may take effect even if it is
// canceled.
func (n *Node) Sent(id paxos.OpID) bool { return n.proposer.Sent(id) }
