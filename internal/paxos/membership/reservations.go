package membership

import "github.com/paxoskv/paxoskv/internal/paxos"

// Reserve renews the ballot reservation if half of it is used up; see acceptor.Acceptor.Reserves.
// It is called only with other writes, so an idle node reserves nothing and writes its next promise
// together with a new reservation. highest is the highest ballot counter so far.
//
// Ballots follow the wall clock. While they are ahead of it, as after a restart, they only
// increment, so a hundredth of the range is enough. That keeps repeated restarts from moving the
// ballots ever further ahead.
func (m *Member) Reserve(now int64, highest uint64, out *paxos.Output) {
	at, ahead := uint64(max(now, 0))*1000, uint64(m.timing.Reserve)*1000
	if m.reserved < max(at+ahead/2, highest+ahead/200) {
		m.reserved = max(at+ahead, highest+ahead/100)
		m.persist(out)
	}
}

// Reserved returns a counter that is above those of all reserved ballots.
func (m *Member) Reserved() uint64 { return m.reserved }
