package entitymodel

// The bounds of a scenario.
const maxEntities, maxHosts, maxRequests = 2, 2, 5

// A set has requests, by their index in the scenario, or times.
type set uint8

func setOf(elements ...int) (s set) {
	for _, e := range elements {
		s |= 1 << e
	}
	return s
}

func (s set) intersects(other set) bool { return s&other != 0 }

func (s set) contains(other set) bool { return other&^s == 0 }

// A tick is a unit of quorum time.
type tick int8

const (
	// margin is how far the clocks may step back. A receipt lasts that much longer.
	margin tick = 1
	// retention is that of a key without a given Until.
	retention tick = 1
	// timerTime is when all timers are due.
	timerTime tick = 1
)

// A world is one state of the model.
type world struct {
	store
	instances [maxEntities][maxHosts]instance
	caller    caller
	// now is the highest time that the quorum has reached.
	now    tick
	claims uint8
	// delivered has the plain calls that have reached an instance, which each does once.
	delivered set
	// earlierChanges has the stored state at the arrival of each read. No rule reads it.
	earlierChanges [maxRequests]set
	// refused has the calls whose caller was given an error that means "not handled".
	refused set
	// backoffs has the messages with a backoff swap in flight that has their current rev.
	backoffs set
	// isDeletingHint is set while a poll's delete is in flight that has the hint's current rev.
	isDeletingHint bool

	backup                store
	hasBackup, isRestored bool
	// isRestoring is set from the check of a used cluster until the writes. No host starts then.
	isRestoring bool
}

// store is the content of the cluster.
type store struct {
	records  [maxEntities]record
	messages set
	receipts [maxRequests]receipt
	hasHint  bool
	history
}

type record struct {
	// owner is the number of the host plus one, or zero.
	owner uint8
	// state has the requests that have changed it.
	state set
}

type receipt struct {
	exists   bool
	reply    result
	deadline tick
}

// history is what has led to the content of the store. No rule reads it.
type history struct {
	// applied and rejected have the requests whose success or declared error has committed.
	applied, rejected set
	canceled, dropped set
	// deleted has the changes that were deleted with their entity, and voided the timers.
	deleted, voided set
}

func (h history) committed() set { return h.applied | h.rejected }

func (h history) ended() set { return h.committed() | h.canceled | h.dropped }

// revs has the keys whose current rev is known. Revs never recur, so their values do not matter.
type revs struct {
	record   bool
	messages set
}

type instance struct {
	isAlive bool
	known   revs
	state   set
	// A request is in admitting after its first check, and in queued after its second.
	admitting, queued set
	// until is that of each admitted attempt.
	until [maxRequests]tick
	// awaited has the keyed call if its caller waits for this instance.
	awaited set
	// handled has the messages whose followers need not wait for the commit.
	handled set
	// open is the group that handlers join while the group saving is committed.
	open, saving group
	commit       commit
	replies
	// listed has the timers that the sweep has found.
	sweep  sweepPhase
	listed set
}

// A group is the result of the handlers that share a save.
type group struct{ state, applied, rejected, posts, cancels set }

func (g group) requests() set { return g.applied | g.rejected }

func (in *instance) unsaved() set { return in.open.requests() | in.saving.requests() }

func (in *instance) unsavedCancels() set { return in.open.cancels | in.saving.cancels }

// changeRevs gives new revs to keys of an entity.
func (m *model) changeRevs(entity int, changed revs) {
	for host := range maxHosts {
		in := &m.instances[entity][host]
		for _, r := range []*revs{&in.known, &in.commit.latest, &in.commit.earlier} {
			r.record = r.record && !changed.record
			r.messages &^= changed.messages
		}
	}
	if m.mutant != backoffWithoutRev {
		m.backoffs &^= changed.messages
	}
}

// checkInvariants checks what must hold in every state. Steps check the rest.
func (m *model) checkInvariants() {
	var posted, changes set
	for _, r := range m.requests {
		m.require(!m.receipts[r.index].exists || m.committed().contains(r.id), receiptWithoutCommit)
		if !m.applied.contains(r.id) {
			continue
		}
		posted |= r.posts
		changes |= r.change()
		m.require(!r.setsAlarm || m.hasHint, lostAlarm)
	}
	m.require(m.records[0].state|m.records[1].state|m.deleted == changes, wrongState)
	m.require((m.messages | m.ended() | m.voided).contains(posted), lostMessage)
	m.require(posted.contains(m.messages), messageWithoutCommit)
	m.require(!m.messages.intersects(m.ended()), endedMessagePending)
	m.require(!m.refused.intersects(m.applied), refusedCallApplied)
}

// A violation is an invariant that does not hold.
type violation string

const (
	wrongState           violation = "the states differ from the committed changes"
	wrongReply           violation = "a reply differs from the committed one"
	repeatedRequest      violation = "a request runs or commits after it has ended"
	refusedCallApplied   violation = "a call that was reported as not handled has an effect"
	receiptWithoutCommit violation = "a receipt exists without its call's commit"
	messageWithoutCommit violation = "a message exists without its sender's commit"
	lostMessage          violation = "a message is lost"
	endedMessagePending  violation = "a message that has ended is pending"
	earlyTimer           violation = "a timer runs before its time"
	wrongOrder           violation = "a message commits before its predecessor has ended"
	canceledTimerRuns    violation = "a canceled timer runs"
	unsavedStateRevealed violation = "an unsaved state is revealed"
	staleReply           violation = "a reply lacks a change that preceded its request"
	voidTimerCommits     violation = "a timer of a deleted entity commits"
	lostAlarm            violation = "an alarm has no hint"
)
