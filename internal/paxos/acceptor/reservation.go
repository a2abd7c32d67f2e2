package acceptor

import "github.com/paxoskv/paxoskv/internal/paxos"

// A promise must survive a restart, but needs no write of its own. A persistent node reserves
// ballots by writing a counter that is some seconds ahead. It can then promise any lower ballot for
// any key without a write, because after a restart it treats all of those ballots as promised for
// every key. It may thus promise more than its earlier incarnations did, which is always safe, but
// never less.

// Reserves reports whether the durable reservation covers b, so that promising b needs no write.
func (a *Acceptor) Reserves(b paxos.Ballot) bool { return b.Counter < a.reserved }

// PromiseBelow promises, for every key, all ballots with a counter below reserved. Earlier
// incarnations of this node, or of a member whose state it merges, may have promised any of them.
func (a *Acceptor) PromiseBelow(reserved uint64) {
	a.promisedBelow = paxos.MaxBallot(a.promisedBelow, paxos.Ballot{Counter: reserved})
	a.observePromise(a.promisedBelow)
}

// hasUnrecordedPromises reports whether a promise may have no record, because this incarnation
// dropped it or an earlier one did not write it. The absence of a record then does not prove that
// this member collected a tombstone. An older member would claim that for a floor that it has
// merged, so it is sent a reservation instead.
func (a *Acceptor) hasUnrecordedPromises() bool {
	return a.droppedPromises || !a.promisedBelow.IsZero()
}

// SetReserved records that a reservation is durable: promising a ballot with a lower counter needs
// no write.
func (a *Acceptor) SetReserved(counter uint64) { a.reserved = counter }

// Reservation returns the counter below which all ballots count as promised for every key.
func (a *Acceptor) Reservation() uint64 { return a.promisedBelow.Counter }
