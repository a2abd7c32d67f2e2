package paxos

import "slices"

// Capability names an extension of the protocol or of the gen_server requests. Nodes exchange these
// names, and clients ask for them, so a released name never changes its meaning. Nodes of
// releases 0.1 and 0.2 have none.
//
// An extension adds message types, or optional parts behind a new flag. It never gives an existing
// field a second meaning. A node requests a peer's capabilities after the first Hello of that
// peer's incarnation on a connection. They are valid until the connection closes or the peer
// restarts, because it may then run another version.
type Capability string

// The capabilities. To add one, declare it here and append it to supported. If it has messages,
// name it in their rows in messagetable.go. If it adds a part to a message, see neededByFields.
const (
	// CapExchange is the exchange of capabilities itself.
	CapExchange Capability = "capabilities"
	// CapMarks is the detection of rolled-back data directories: the messages Progress and Marks.
	CapMarks Capability = "marks"
	// CapConfirm is the confirmation of a holder's node by the members: the messages Confirm and
	// Confirmed.
	CapConfirm Capability = "confirm"
	// CapPromiseTokens is the gen_server request promise_tokens, with which a restore raises all
	// fencing tokens.
	CapPromiseTokens Capability = "promise_tokens"
	// CapBallotClock is the fencing of retried puts: the gen_server request ballot_clock, and the
	// put options window and earlier.
	CapBallotClock Capability = "ballot_clock"
	// CapGeneration is the gen_server request generation, and the option generation of the request
	// empty.
	CapGeneration Capability = "generation"
	// CapEnvelope is the envelope {paxos_kv, Binary} of gen_server requests, the request
	// cluster_info, and the option ties of reads.
	CapEnvelope Capability = "envelope"
	// CapStoreStopped is the gen_server request store_stopped.
	CapStoreStopped Capability = "store_stopped"
	// CapSwap is entries with a Lineage in any message, and the gen_server requests swap, delete
	// and renew.
	CapSwap Capability = "swap"
	// CapLocks is the lock queue: the messages Waiting, Proceed and Contended, and the gen_server
	// requests lock, try_lock, unlock, register and unregister.
	CapLocks Capability = "locks"
	// CapLeave is the handover at a clean stop: the messages Leave and LeaveReply.
	CapLeave Capability = "leave"
	// CapReclaim is the retention of the tombstones of names, and the option reclaim of the
	// gen_server request register.
	CapReclaim Capability = "reclaim"
	// CapGrow is the growth of a cluster of one, during which the node's holders keep their
	// entries.
	CapGrow Capability = "grow"
	// CapPrefix is the filtering and ordering of keys by members: the messages PrefixRequest,
	// RangeRequest and Range, and the options sorted and start_after of the gen_server request
	// keys.
	CapPrefix Capability = "prefix"
	// CapProvisional is provisional votes in any message, and the message Commit. It implies
	// CapSwap.
	CapProvisional Capability = "provisional"
	// CapTxn is intents in any message, and the gen_server requests commit, pause_commits and
	// resume_commits. It implies CapProvisional. A node without it would return an intent as a
	// value, so safety depends on Requires.
	CapTxn Capability = "txn"
	// CapSurvey is the messages Survey and Surveyed. It implies CapTxn and CapPrefix.
	CapSurvey Capability = "survey"
	// CapDeleteKey is the gen_server request delete_key.
	CapDeleteKey Capability = "delete_key"
	// CapRepair is the messages of a pass, Holdings, and voting during the merge of an online
	// resize. It implies CapTxn.
	CapRepair Capability = "repair"
	// CapStubs is the requests that allow stubs, and the replies that have them. It implies
	// CapSurvey.
	CapStubs Capability = "stubs"
	// CapCount is the messages CountRequest and Counted.
	CapCount Capability = "count"
	// CapSpace is the message Space, and the error full.
	CapSpace Capability = "space"
	// CapWatchAbsence is the gen_server request watch_absence.
	CapWatchAbsence Capability = "watch_absence"
	// CapRestore is the put option restore. A member with it announces the room for such puts, and
	// counts an entry that the quorum needs at its own size.
	CapRestore Capability = "restore"
	// CapDamage is the messages ValueRequest, ValueReply, IntactRequest and Intact, and lost
	// entries in any message. It implies CapStubs and CapRepair.
	CapDamage Capability = "damage"
	// CapVacate is the messages VacancyRequest, Dispensable and Forecast. It implies CapRepair.
	CapVacate Capability = "vacate"
	// CapRevs is the gen_server request revs.
	CapRevs Capability = "revs"
)

// supported lists the capabilities of this version.
var supported = []Capability{
	CapExchange,
	CapMarks,
	CapConfirm,
	CapPromiseTokens,
	CapBallotClock,
	CapGeneration,
	CapEnvelope,
	CapStoreStopped,
	CapSwap,
	CapLocks,
	CapLeave,
	CapReclaim,
	CapGrow,
	CapPrefix,
	CapProvisional,
	CapTxn,
	CapSurvey,
	CapDeleteKey,
	CapRepair,
	CapStubs,
	CapCount,
	CapSpace,
	CapWatchAbsence,
	CapRestore,
	CapDamage,
	CapVacate,
	CapRevs,
}

// Supported returns the capabilities of this version.
func Supported() []Capability { return slices.Clone(supported) }

// MemberCapabilities are the capabilities that a member had when it was last seen. A persistent
// node keeps them across restarts.
type MemberCapabilities struct {
	Member NodeID
	Names  []Capability
}

// Requires returns the capability that a node needs to decode a message; "" if every version can. A
// node drops a whole frame that has a message it cannot decode, so such a message is sent or
// relayed only to a node that is known to have the capability. Otherwise it is lost, as any message
// may be.
func Requires(b Body) Capability {
	if c := neededByFields(b).newest(); c != "" {
		return c
	}
	return b.spec().Capability
}

// neededByFields returns the extensions that the fields of a message use. The capability of each
// implies that of the message's type.
func neededByFields(b Body) (n needs) {
	switch m := b.(type) {
	case Prepare:
		n = needsOf(m.Entry)
		n.stubs, n.provisional = m.AllowsStub, m.Provisional
	case Accept:
		n = needsOf(m.Entry)
	case Query:
		n.stubs = m.AllowsStub
	case Promise:
		n = m.Vote.needs()
		n.provisional = n.provisional || m.Voted
	case Answer:
		n = m.Vote.needs()
	case MergeState:
		n = m.needs()
	case Survey:
		n.stubs = m.AllowsStubs
	case Surveyed:
		n.stubs = HasStubs(b)
	case Fetched:
		n.lost = slices.ContainsFunc(m.Held, func(h Held) bool { return h.Entry.IsLost() })
	}
	return n
}

// needs has the extensions that a message about keys uses.
type needs struct{ lost, stubs, intents, provisional, lineages bool }

// needsOf returns the needs of an entry, which may be nil.
func needsOf(e *Entry) needs {
	return needs{lost: e.IsLost(), stubs: e.IsStub(), intents: e.IsIntent(), lineages: e != nil && e.Lineage != nil}
}

func (v *Vote) needs() needs {
	n := needsOf(v.Entry)
	n.provisional = v.Provisional != nil
	n.intents = n.intents || v.Provisional.Proposed().IsIntent()
	return n
}

func (m *MergeState) needs() (n needs) {
	for _, s := range m.States {
		n.lost = n.lost || slices.ContainsFunc(s.Records, KeyRecord.HasLostEntry)
		n.intents = n.intents || slices.ContainsFunc(s.Records, KeyRecord.HasIntent)
		n.provisional = n.provisional || slices.ContainsFunc(s.Records, KeyRecord.HasProvisional)
		n.lineages = n.lineages || slices.ContainsFunc(s.Records, KeyRecord.HasLineage)
	}
	return n
}

// newest returns the capability of the newest extension. A node that has it has the others too.
func (n needs) newest() Capability {
	switch {
	case n.lost:
		return CapDamage
	case n.stubs:
		return CapStubs
	case n.intents:
		return CapTxn
	case n.provisional:
		return CapProvisional
	case n.lineages:
		return CapSwap
	}
	return ""
}

// Support is what a node knows about one capability of a peer.
type Support uint8

const (
	// SupportUnknown means that the peer is not connected, or has not replied yet. Assume neither
	// of the other two.
	SupportUnknown Support = iota
	// Unsupported means that the peer lacks the capability.
	Unsupported
	// IsSupported means that the peer has the capability.
	IsSupported
)
