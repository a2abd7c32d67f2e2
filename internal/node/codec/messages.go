package codec

import (
	"math"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// withContext is set in a tag byte if cluster and epoch follow.
const withContext = 0x80

// types maps each tag to the zero message of its type. Tags are part of the format and are never
// reused.
var types = [withContext]paxos.Body{
	1: paxos.Prepare{}, paxos.Accept{}, paxos.Query{}, paxos.Inspect{}, paxos.Collect{}, paxos.Chosen{},

	16: paxos.Promise{}, paxos.Accepted{}, paxos.Nack{}, paxos.Answer{}, paxos.Inspected{},

	32: paxos.PermitRequest{}, paxos.PermitGrant{}, paxos.PermitDone{},

	48: paxos.Hello{}, paxos.ConfigPrepare{}, paxos.ConfigPromise{}, paxos.ConfigNack{},
	paxos.ConfigAccept{}, paxos.ConfigAccepted{}, paxos.ConfigChosen{}, paxos.ConfigRequest{},

	64: paxos.MergeRequest{}, paxos.MergeState{},

	72: paxos.InventoryRequest{}, paxos.Inventory{},

	// Extensions: see paxos.Requires.
	56: paxos.Holdings{}, paxos.Space{}, paxos.VacancyRequest{}, paxos.Dispensable{}, paxos.Forecast{},
	66: paxos.SummaryRequest{}, paxos.Summary{}, paxos.DifferenceRequest{}, paxos.Difference{}, paxos.Fetch{}, paxos.Fetched{},
	74: paxos.CountRequest{}, paxos.Counted{}, paxos.ValueRequest{}, paxos.ValueReply{}, paxos.IntactRequest{}, paxos.Intact{},
	80: paxos.Progress{}, paxos.Marks{},
	88: paxos.Confirm{}, paxos.Confirmed{},
	96: paxos.Prepare{Provisional: true}, paxos.Promise{Voted: true}, paxos.Commit{},
	99: paxos.Prepare{AllowsStub: true}, paxos.Prepare{Provisional: true, AllowsStub: true}, paxos.Query{AllowsStub: true},
	104: paxos.Waiting{}, paxos.Proceed{}, paxos.Contended{},
	112: paxos.Leave{}, paxos.LeaveReply{},
	120: paxos.PrefixRequest{}, paxos.RangeRequest{}, paxos.Range{}, paxos.Survey{}, paxos.Surveyed{}, paxos.Survey{AllowsStubs: true},
}

// tagOf returns the tag of a message with a flag that takes no bytes.
func tagOf(without, with byte, flag bool) byte {
	if flag {
		return with
	}
	return without
}

// message encodes b, or decodes and returns a message with the tag of b. It handles the frequent
// messages about keys itself.
func (c *coder) message(b paxos.Body) paxos.Body {
	switch m := b.(type) {
	case paxos.Prepare:
		if m.Provisional {
			c.provisionalPrepare(&m)
			return result(c, &m)
		}
		c.head(tagOf(1, 99, m.AllowsStub))
		c.key(&m.Key)
		c.preparedEntry(&m)
		c.ballot(&m.Over)
		return result(c, &m)
	case paxos.Accept:
		c.head(2)
		c.key(&m.Key)
		c.ballot(&m.Ballot)
		required(c, &m.Entry, (*coder).entry)
		return result(c, &m)
	case paxos.Query:
		c.head(tagOf(3, 101, m.AllowsStub))
		c.transientKey(&m.Key)
		c.round(&m.Round, &m.BallotOnly, &m.ForCaller)
		return result(c, &m)
	case paxos.Inspect:
		c.inspect(&m)
		if m.Key == "" {
			return c.asHeartbeat(&m)
		}
		return result(c, &m)
	case paxos.Collect:
		c.head(5)
		c.transientKey(&m.Key)
		c.ballot(&m.Ballot)
		return result(c, &m)
	case paxos.Chosen:
		c.head(6)
		c.transientKey(&m.Key)
		c.ballot(&m.Ballot)
		return result(c, &m)
	case paxos.Commit:
		c.head(98)
		c.transientKey(&m.Key)
		c.ballot(&m.Ballot)
		c.ballot(&m.Rev)
		return result(c, &m)
	case paxos.Promise:
		c.head(tagOf(16, 97, m.Voted))
		c.key(&m.Key)
		c.ballot(&m.Ballot)
		c.vote(&m.Vote)
		c.ballot(&m.Collected)
		return result(c, &m)
	case paxos.Accepted:
		c.head(17)
		c.transientKey(&m.Key)
		c.ballot(&m.Ballot)
		return result(c, &m)
	case paxos.Nack:
		c.head(18)
		c.key(&m.Key)
		c.rejectedBallot(&m)
		c.ballot(&m.Promised)
		return result(c, &m)
	case paxos.Answer:
		c.head(19)
		c.transientKey(&m.Key)
		c.round(&m.Round, &m.BallotOnly, &m.ForCaller)
		c.vote(&m.Vote)
		c.bool(&m.Record)
		c.ballot(&m.Promised)
		c.ballot(&m.Floor)
		return result(c, &m)
	case paxos.Inspected:
		c.inspected(&m)
		if m.Key == "" {
			return c.asHeartbeatReply(&m)
		}
		return result(c, &m)
	case paxos.PermitRequest:
		c.head(32)
		c.key(&m.Key)
		c.uvarint(&m.Op)
		return result(c, &m)
	case paxos.PermitGrant:
		c.head(33)
		c.key(&m.Key)
		c.uvarint(&m.Op)
		return result(c, &m)
	case paxos.PermitDone:
		c.head(34)
		c.key(&m.Key)
		c.uvarint(&m.Op)
		return result(c, &m)
	}
	return c.memberMessage(b)
}

// memberMessage continues message for the types about membership, merges and inventories.
func (c *coder) memberMessage(b paxos.Body) paxos.Body {
	switch m := b.(type) {
	case paxos.Hello:
		c.head(48)
		c.within(&m.Size, math.MaxInt)
		c.uvarint(&m.Incarnation)
		c.uint32(&m.Creation)
		c.helloConfig(&m.Config, &m.Refused)
		c.uvarint((*uint64)(&m.Done))
		c.bool(&m.Reply)
		return result(c, &m)
	case paxos.ConfigPrepare:
		c.head(49)
		c.ballot(&m.Ballot)
		c.bool(&m.Recovery)
		c.uvarint((*uint64)(&m.Former))
		return result(c, &m)
	case paxos.ConfigPromise:
		c.configPromise(&m)
		if m.Ballot.IsZero() {
			return c.asLinks(&m)
		}
		return result(c, &m)
	case paxos.ConfigNack:
		c.head(51)
		c.ballot(&m.Ballot)
		c.ballot(&m.Promised)
		return result(c, &m)
	case paxos.ConfigAccept:
		c.head(52)
		c.configVote(&m.Vote)
		return result(c, &m)
	case paxos.ConfigAccepted:
		c.head(53)
		c.ballot(&m.Ballot)
		return result(c, &m)
	case paxos.ConfigChosen:
		c.head(54)
		required(c, &m.Config, (*coder).config)
		return result(c, &m)
	case paxos.ConfigRequest:
		c.head(55)
		return result(c, &m)
	case paxos.MergeRequest:
		c.head(64)
		c.place(&m.From)
		c.within(&m.Until, paxos.Slots)
		return result(c, &m)
	case paxos.MergeState:
		c.head(65)
		c.place(&m.From)
		c.place(&m.Next)
		c.bool(&m.Voting)
		list(c, &m.States, minStateBytes, (*coder).slotState)
		if len(m.States) > paxos.Slots {
			c.fail(ErrMalformed, "too many slot states: %d", len(m.States))
		}
		return result(c, &m)
	case paxos.InventoryRequest:
		c.head(72)
		c.inventoryRequest(&m)
		return result(c, &m)
	case paxos.Inventory:
		c.head(73)
		c.round(&m.Round, &m.WaitDeclined, &m.ForCaller)
		c.key(&m.Prefix)
		c.requestCursor(&m.From)
		c.nextCursor(&m)
		c.bool(&m.End)
		c.ballot(&m.Floor)
		list(c, &m.Held, minHeldRevBytes, (*coder).heldRev)
		return result(c, &m)
	}
	return c.extension(b)
}

// extension continues message for the types that require a capability.
func (c *coder) extension(b paxos.Body) paxos.Body {
	switch m := b.(type) {
	case paxos.Progress:
		c.head(80)
		c.mark(&m.Mark)
		return result(c, &m)
	case paxos.Marks:
		c.head(81)
		list(c, &m.Marks, minMarkBytes, (*coder).mark)
		c.byte((*byte)(&m.Standing))
		if m.Standing > paxos.RolledBack {
			c.fail(ErrMalformed, "invalid standing %d", m.Standing)
		}
		c.bool(&m.Informed)
		c.bool(&m.Reply)
		return result(c, &m)
	case paxos.Confirm:
		c.head(88)
		c.confirmID(&m.ID)
		c.tie(&m.Node)
		return result(c, &m)
	case paxos.Confirmed:
		c.head(89)
		c.confirmID(&m.ID)
		c.bool(&m.Heard)
		c.uvarint(&m.Suspected)
		optional(c, &m.Next, (*coder).config)
		return result(c, &m)
	case paxos.Waiting:
		c.head(104)
		c.key(&m.Prefix)
		c.key(&m.Key)
		c.uvarint(&m.Serial)
		c.uvarint(&m.Timestamp)
		c.uvarint(&m.Used)
		c.ballot(&m.Seen)
		c.bool(&m.Putting)
		c.bool(&m.Repeated)
		return result(c, &m)
	case paxos.Proceed:
		c.head(105)
		c.key(&m.Key)
		c.uvarint(&m.Timestamp)
		c.uvarint(&m.Number)
		c.bool(&m.Contended)
		c.ballot(&m.After)
		return result(c, &m)
	case paxos.Contended:
		c.head(106)
		c.key(&m.Key)
		return result(c, &m)
	case paxos.Leave:
		c.head(112)
		c.uvarint(&m.Incarnation)
		c.bool(&m.Persistent)
		return result(c, &m)
	case paxos.LeaveReply:
		c.head(113)
		c.uvarint(&m.Leaver)
		c.uvarint(&m.Incarnation)
		c.bool(&m.Stays)
		return result(c, &m)
	}
	return c.listingMessage(b)
}

func (c *coder) inventoryRequest(m *paxos.InventoryRequest) {
	c.round(&m.Round, &m.MayWait, &m.ForCaller)
	c.key(&m.Prefix)
	list(c, &m.Only, minKeyBytes, (*coder).key)
	c.requestCursor(&m.From)
}

func (c *coder) configPromise(m *paxos.ConfigPromise) {
	c.head(50)
	c.ballot(&m.Ballot)
	c.configVote(&m.Vote)
	list(c, &m.Connected, minIDBytes, (*coder).id)
}

func (c *coder) inspect(m *paxos.Inspect) {
	c.head(4)
	c.key(&m.Key)
	c.uvarint(&m.Round)
	list(c, &m.Ties, minTieBytes, (*coder).tie)
}

func (c *coder) inspected(m *paxos.Inspected) {
	c.head(20)
	c.key(&m.Key)
	c.uvarint(&m.Round)
	c.tieState(&m.Tie)
}

// result returns the decoded message. When encoding it returns nil, which avoids an allocation.
func result[M paxos.Body](c *coder, m *M) paxos.Body {
	if c.reading {
		return *m
	}
	return nil
}
