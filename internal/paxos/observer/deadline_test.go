package observer

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/confirm"
)

// laggingLease is held on a spare whose feed does not catch up. The members confirm the spare.
type laggingLease struct {
	*told
	c        *testCluster
	member   *testNode
	rev      paxos.Rev
	deadline int64
}

func newLaggingLease(t *testing.T) *laggingLease {
	l, spare := putLaggingLease(t)
	l.told = spare.own(confirm.Target{Key: k, Rev: l.rev, Deadline: l.deadline})
	return l
}

// putLaggingLease returns a lease that has no holder yet.
func putLaggingLease(t *testing.T) (_ *laggingLease, spare *testNode) {
	c := newCluster(t)
	members, spare := c.seated()
	c.stalled = func(e paxos.Envelope) bool {
		_, isInventory := e.Body.(paxos.Inventory)
		return isInventory
	}
	l := &laggingLease{c: c, member: members[0], deadline: c.Now + validity}
	l.rev = spare.put(k, paxos.Tie{Kind: paxos.TieTime, Deadline: l.deadline})
	return l, spare
}

// renewOn extends the lease through a node, shortly before its deadline.
func (l *laggingLease) renewOn(n *testNode) {
	l.c.pass(l.deadline - l.c.Now - 100)
	l.deadline += validity
	ties := []paxos.Tie{{Kind: paxos.TieTime, Deadline: l.deadline}}
	id := n.start(paxos.Request{Kind: paxos.Swap, Key: k, Rev: l.rev, Value: "v", Ties: ties})
	l.c.pass(10)
	require.True(l.c.t, l.c.Results[id].Mine)
	l.rev = l.c.Results[id].Entry.Rev
}

func (l *laggingLease) requireNoticeAtDeadline() {
	l.c.pass(l.deadline - l.c.Now - 1)
	require.Zero(l.c.t, l.at, "notified too early")
	l.c.within(2, true, l.told)
}

func TestRenewingHolderIsNotifiedAtDeadlineWhileFeedLags(t *testing.T) {
	l := newLaggingLease(t)
	l.renewOn(l.n)
	l.renewOn(l.n)
	l.requireNoticeAtDeadline()
}

func TestHolderIsNotifiedAtFirstDeadlineWhileFeedLags(t *testing.T) {
	newLaggingLease(t).requireNoticeAtDeadline()
}

func TestHolderWithoutItsDeadlineReadsItWhileFeedLags(t *testing.T) {
	l, spare := putLaggingLease(t)
	l.told = spare.own(confirm.Target{Key: k, Rev: l.rev})
	l.requireNoticeAtDeadline()
}

func TestHolderOfOutdatedEntryIsNotifiedAtRenewedDeadline(t *testing.T) {
	l, spare := putLaggingLease(t)
	outdated := confirm.Target{Key: k, Rev: l.rev, Deadline: l.deadline}
	l.renewOn(l.member)
	l.c.pass(validity / 2)
	l.told = spare.own(outdated)
	l.requireNoticeAtDeadline()
}

func TestHolderSurvivesRenewalsOfOtherNodeWhileFeedLags(t *testing.T) {
	l := newLaggingLease(t)
	l.renewOn(l.member)
	l.renewOn(l.member)
	l.requireNoticeAtDeadline()
}

func TestHolderOnSpareIsNotifiedAtDeadlineWithoutReads(t *testing.T) {
	l, spare := putLaggingLease(t)
	l.c.stalled = func(e paxos.Envelope) bool {
		_, isConfirmation := e.Body.(paxos.Confirmed)
		_, isHeartbeat := e.Body.(paxos.HeartbeatReply)
		return e.To.Name == spare.name && !isConfirmation && !isHeartbeat
	}
	l.told = spare.own(confirm.Target{Key: k, Rev: l.rev, Deadline: l.deadline})
	l.requireNoticeAtDeadline()
}

func TestFeedThatCatchesUpContinuesAfterOwnRenewal(t *testing.T) {
	l := newLaggingLease(t)
	l.renewOn(l.n)
	l.c.stalled = nil
	l.renewOn(l.member)
	l.requireNoticeAtDeadline()
}
