package membership

import "github.com/paxoskv/paxoskv/internal/paxos"

// Reserve adds a reservation to other writes, if the last one is half over: see Acceptor. A node that writes
// nothing reserves nothing: its next promise is written, together with a new reservation.
//
// Ballots follow the time of day. Where they are ahead of it, such as after a restart, they only
// count up, and a hundredth is enough. So a node that restarts again and again does not get further
// and further ahead. highest is the highest counter so far.
func (m *Member) Reserve(now int64, highest uint64, out *paxos.Output) {
	at, ahead := uint64(max(now, 0))*1000, uint64(m.timing.Reserve)*1000
	if m.reserved < max(at+ahead/2, highest+ahead/200) {
		m.reserved = max(at+ahead, highest+ahead/100)
		m.persist(out)
	}
}

// Reserved is above the counters of all ballots that are reserved.
func (m *Member) Reserved() uint64 { return m.reserved }
