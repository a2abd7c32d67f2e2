package codec_test

import "github.com/paxoskv/paxoskv/internal/paxos"

// derived lists the fields that have no bytes of their own. fill leaves them to withDerived.
var derived = map[string]bool{
	"Query.BallotOnly":           true,
	"Answer.BallotOnly":          true,
	"Vote.Omitted":               true,
	"InventoryRequest.MayWait":   true,
	"Inventory.WaitDeclined":     true,
	"Query.ForCaller":            true,
	"Answer.ForCaller":           true,
	"InventoryRequest.ForCaller": true,
	"Inventory.ForCaller":        true,
	"ConfirmID.Group":            true,
	"Prepare.Suspects":           true,
	"Nack.Unsupported":           true,
	"Hello.Refused":              true,
	"Cursor.Ordered":             true,
	"Cursor.Bytes":               true,
	"Inventory.EndGroup":         true,
	"Inventory.Until":            true,
	"SlotState.Reserved":         true,
	"Entry.Lineage":              true, // it needs a capability: see lineage_test.go
	"Prepare.Provisional":        true, // these need one too: see provisional_test.go
	"Promise.Voted":              true,
	"Vote.Provisional":           true,
	"KeyRecord.Provisional":      true,
	"Entry.StubBytes":            true, // see stubs_test.go
	"Entry.Lost":                 true,
	"Prepare.AllowsStub":         true,
	"Query.AllowsStub":           true,
	"Survey.AllowsStubs":         true,
	"Reset.Since":                true, // see transfer_test.go
	"MemberState.Incremental":    true,
}

// makeValid corrects a filled struct that has a constraint across its fields.
func makeValid(filled any) {
	switch v := filled.(type) {
	case *paxos.Reset:
		if last := len(v.Sources) - 1; last > 0 && v.Sources[last].Name == "" && v.Sources[last].Incarnation != 0 {
			v.Sources, v.Since = v.Sources[:last], paxos.Epoch(v.Sources[last].Incarnation)
		}
	case *paxos.SlotSketch:
		v.From.Slot, v.Cells = min(v.From.Slot, paxos.Slots-1), v.Cells+"ab"
	}
}

// splitRound separates the flags from a round number as it is on the wire.
func splitRound(n uint64) (round uint64, option, forCaller bool) {
	return n &^ (3 << 62), n&(1<<62) != 0, n&(1<<63) != 0
}

// withDerived returns the message that the wire values in the fields of b stand for. It restates
// the encodings of compat.go, so that the round-trip tests check them with arbitrary values.
func withDerived(b paxos.Body) paxos.Body {
	switch m := b.(type) {
	case paxos.Query:
		m.Round, m.BallotOnly, m.ForCaller = splitRound(m.Round)
		return m
	case paxos.Promise:
		m.Vote.Omitted = m.Vote.Entry == nil && !m.Vote.Ballot.IsZero()
		return m
	case paxos.Answer:
		m.Vote.Omitted = m.Vote.Entry == nil && !m.Vote.Ballot.IsZero()
		m.Round, m.BallotOnly, m.ForCaller = splitRound(m.Round)
		return m
	case paxos.InventoryRequest:
		m.From = withOrder(m.From)
		m.Round, m.MayWait, m.ForCaller = splitRound(m.Round)
		return m
	case paxos.PrefixRequest:
		m.Request = withDerived(m.Request).(paxos.InventoryRequest)
		return m
	case paxos.Inventory:
		m.From = withOrder(m.From)
		if n := m.Next; m.From.Ordered && n.Log == m.From.Log && n.Slot == m.From.Slot && n.Seq > 0 && n.Seq <= paxos.Slots {
			m.Next, m.EndGroup, m.Until = m.From, int(n.Seq), n.After
		}
		m.Round, m.WaitDeclined, m.ForCaller = splitRound(m.Round)
		return m
	case paxos.Inspect:
		if m.Key == "" {
			return paxos.Heartbeat{ID: splitID(m.Round), Ties: m.Ties}
		}
	case paxos.Inspected:
		if m.Key == "" {
			return paxos.HeartbeatReply{ID: splitID(m.Round), Tie: m.Tie}
		}
	case paxos.Confirm:
		m.ID = splitID(uint64(m.ID.Sent))
		return m
	case paxos.Confirmed:
		m.ID = splitID(uint64(m.ID.Sent))
		return m
	case paxos.Prepare:
		if m.Ballot.IsZero() && m.Entry != nil {
			m.Ballot, m.Suspects = m.Entry.Rev, true
		}
		return m
	case paxos.Nack:
		m.Unsupported = m.Ballot.IsZero()
		return m
	case paxos.ConfigPromise:
		if m.Ballot.IsZero() {
			return paxos.Links{Members: m.Connected}
		}
	case paxos.Hello:
		if m.Config.Epoch == 0 {
			m.Refused, m.Config.Seats = paxos.Names(m.Config.Members()), nil
		}
		return m
	case paxos.MergeState:
		for i := range m.States {
			if s := &m.States[i]; s.Floor.Proposer.IsZero() {
				s.Floor, s.Reserved = paxos.Ballot{}, s.Floor.Counter
			}
		}
	}
	return b
}

// splitID converts a ConfirmID as it is on the wire.
func splitID(n uint64) paxos.ConfirmID {
	return paxos.ConfirmID{Group: n >> 40, Sent: int64(n % (1 << 40))}
}

// withOrder converts the cursor of a request as it is on the wire.
func withOrder(c paxos.Cursor) paxos.Cursor {
	if c.Slot == paxos.Slots || c.After == "" || paxos.SlotOf(c.After) == c.Slot {
		return c
	}
	return paxos.Cursor{Log: c.Log, Slot: c.Slot, After: c.After, Ordered: true, Bytes: c.Seq}
}
