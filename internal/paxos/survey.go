package paxos

// Messages with which a node queries many keys at once. They require CapSurvey. See "Surveys" in
// docs/internals/protocol.md.
type (
	// Survey requests a member's votes for Keys or, if there are none, for the keys of Range. Round
	// matches replies to requests.
	Survey struct {
		Round uint64
		Keys  []Key
		Range RangeRequest
		// WithEntries requests the entries of the clear votes, up to MaxSurveyBytes.
		WithEntries bool
		// AllowsStubs requests stubs instead of the long entries.
		AllowsStubs bool
	}
	// Surveyed is the reply to Survey. Votes has an item for each key of the request, or of Range.
	Surveyed struct {
		Round uint64
		Range Range
		Votes []BriefVote
	}
)

// MaxSurveyBytes bounds the weight of the entries in a Surveyed.
const MaxSurveyBytes = 1 << 20

// IsRange reports whether the members find the keys in their indexes.
func (s *Survey) IsRange() bool { return len(s.Keys) == 0 }

// VoteKind classifies a member's vote in a survey.
type VoteKind uint8

// The kinds of votes.
const (
	// NoVote means that the member has neither an entry nor a provisional vote.
	NoVote VoteKind = iota
	// ClearVote is the member's own vote for a tombstone, or for a live entry whose ties all hold.
	ClearVote
	// UnclearVote is a copy or a provisional vote. It agrees with no other vote.
	UnclearVote
	// ErasableVote is any vote for an entry with a tie that is suspect or gone. Only a get can
	// decide that key, whatever the other members reply.
	ErasableVote
)

// BriefVote summarizes an Answer. Its size is bounded unless it has an entry.
type BriefVote struct {
	Kind VoteKind
	// Ballot is that of a ClearVote. For NoVote it is Answer.Floor.
	Ballot Ballot
	// Entry is that of a ClearVote, or nil if it was not requested or did not fit.
	Entry *Entry
}

// Brief returns the summary of a. It has the entry if a does.
func (a *Answer) Brief() BriefVote {
	switch v := &a.Vote; {
	case v.Tie != Holds:
		return BriefVote{Kind: ErasableVote}
	case v.Provisional != nil:
		return BriefVote{Kind: UnclearVote}
	case v.Entry == nil && !v.Omitted:
		return BriefVote{Kind: NoVote, Ballot: a.Floor}
	case !v.Own:
		return BriefVote{Kind: UnclearVote}
	default:
		return BriefVote{Kind: ClearVote, Ballot: v.Ballot, Entry: v.Entry}
	}
}

// Findings is the result of a survey.
type Findings struct {
	// Cluster is the cluster whose members have replied.
	Cluster ClusterID
	// Keys are those of the request. For a range they are in KeyOrder, and More reports that others
	// may follow.
	Keys []Key
	More bool
	// Results has for each key the result of a get, or zero if the key needs a get. It has no
	// intent. A result for a range has no Floor.
	Results []Result
}
