package status

import "math"

// placeholderIncarnation is that of paxos.NodeID.Placeholder, which stands for a vacated seat.
const placeholderIncarnation = math.MaxInt64

// Seat identifies a member in the node's current configuration.
type Seat struct {
	Node        string `etf:"node" json:"node"`
	Incarnation uint64 `etf:"incarnation" json:"incarnation"`
	// Vacated reports that the other members have vacated the seat while Node was down. Node cannot
	// vote until it has taken the seat again and has merged. Incarnation is then 0.
	Vacated bool `etf:"vacated" json:"vacated,omitempty"`
}

// SeatOf returns the seat of a member or of a placeholder.
func SeatOf(node string, incarnation uint64) Seat {
	if incarnation == placeholderIncarnation {
		return Seat{Node: node, Vacated: true}
	}
	return Seat{Node: node, Incarnation: incarnation}
}

// markVacatedSeats converts the placeholders in a report of release 0.6 or earlier, which takes
// them for members.
func (r *Report) markVacatedSeats() {
	for i, s := range r.Seats {
		if !s.Vacated {
			r.Seats[i] = SeatOf(s.Node, s.Incarnation)
		}
	}
}

// Seat returns the seat that has the name of a node, and whether there is one.
func (r *Report) Seat(node string) (Seat, bool) {
	return first(r.Seats, func(s Seat) bool { return s.Node == node })
}

// IsSeated reports whether a node is shown as a member. A node whose seat was vacated is a member
// that is down until it returns, and then a spare until it has the seat again.
func (r *Report) IsSeated(node string) bool {
	s, named := r.Seat(node)
	hasReturned := node == r.Node || r.Connected(node)
	return named && !(s.Vacated && hasReturned)
}
