package machine

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/capacity"
)

// These tests combine a vacated seat with a second fault.

// cut removes the links between one node and some others.
func (l vacancyLab) cut(name, others string) {
	for other := range strings.SplitSeq(others, "") {
		l.Partition(l.Nodes[name], l.Nodes[other])
	}
}

// wipe stops nodes, and removes their directories.
func (l vacancyLab) wipe(names string) {
	l.down(names)
	for name := range strings.SplitSeq(names, "") {
		delete(l.dirs, name)
	}
}

// await runs the cluster until a condition holds.
func (l vacancyLab) await(what string, holds func() bool) {
	for deadline := l.Now + 10*paxos.DefaultTiming.Replace; !holds(); l.Run(100) {
		require.Less(l.t, l.Now, deadline, "timeout: %s", what)
	}
}

// requireCollections requires that a keeps no tombstone of a further churn.
func (l vacancyLab) requireCollections() {
	l.churn()
	l.Run(2 * paxos.DefaultTiming.Replace)
	l.sweep()
	_, tombstones, _ := l.Nodes["a"].Acceptor.Held()
	require.Zero(l.t, tombstones)
}

func TestSeatStaysVacatedWhileItsNodeReachesNoQuorum(t *testing.T) {
	for members, unreachable := range map[string]string{"abc": "b", "abcde": "abc"} {
		t.Run(members, func(t *testing.T) {
			l, absent := newVacancyLab(t, members), members[len(members)-1:]
			l.vacate(absent)
			l.up(absent)
			l.cut(absent, unreachable)
			l.requireCollections()
			require.EqualValues(t, 2, l.config().Epoch)

			for name := range strings.SplitSeq(unreachable, "") {
				l.Connect(l.Nodes[absent], l.Nodes[name])
			}
			l.await("all members vote", func() bool { return l.voters() == members })
		})
	}
}

func TestNodeWithOneCutLinkReturnsToItsSeat(t *testing.T) {
	for other := range strings.SplitSeq("abcd", "") {
		l := newVacancyLab(t, "abcde")
		l.vacate("e")
		l.up("e")
		l.cut("e", other)
		l.await("e has its seat", func() bool { return l.vacated() == "" })
	}
}

func TestNodeReturnsToItsSeatBeforeSpareTakesIt(t *testing.T) {
	l := newVacancyLab(t, "abe")
	l.vacate("e")
	l.up("de")
	l.Run(2 * checkTime)
	require.Equal(t, "abe", l.voters())
}

func TestSpareTakesSeatOfNodeThatCannotReturn(t *testing.T) {
	for _, unreachable := range []string{"a", "b"} {
		l := newVacancyLab(t, "abc")
		l.vacate("c")
		l.up("cd")
		l.cut("c", unreachable)
		l.await("d votes", func() bool { return l.voters() == "abd" })
	}
}

func TestNodeThatCannotReturnDelaysNoOtherVacating(t *testing.T) {
	l := newVacancyLab(t, "abcde")
	l.vacate("e")
	l.up("e")
	l.cut("e", "bcd")
	l.down("d")
	l.requireCollections()
	require.Equal(t, "de", l.vacated())
}

func TestSeatOfMemberWithoutSourcesForItsMergeIsVacated(t *testing.T) {
	l := newVacancyLab(t, "abc")
	l.create("kept")
	l.vacate("c")
	l.drop = func(e paxos.Envelope) bool {
		_, isPass := e.Body.(paxos.SummaryRequest)
		return isPass && e.From.Name == "c"
	}
	l.up("c")
	l.await("c has its seat", func() bool { return l.vacated() == "" })
	l.cut("c", "b")
	l.drop = nil
	l.requireCollections()
	require.Equal(t, "c", l.vacated())
}

func TestDamagedMemberRejoinsBesideVacatedSeat(t *testing.T) {
	l := newVacancyLab(t, "abc")
	l.create("kept")
	l.vacate("c")
	cluster := l.config().Cluster
	l.down("b")
	damaged := l.dirs["b"]
	damaged.hasLostState = true
	l.dirs["b"] = damaged

	l.up("bc")
	l.await("all members vote", func() bool { return l.voters() == "abc" })
	require.Equal(t, cluster, l.config().Cluster)
	require.True(t, l.Nodes["b"].Acceptor.Entry("kept").Live())
}

// The two survivors have all entries, but are too few sources for the merge of d.
func TestRecoveryBesideVacatedSeatDoesNotWaitForMerge(t *testing.T) {
	l := newVacancyLab(t, "abcd")
	l.create("kept")
	l.up("e")
	l.resize(5)
	l.await("all members vote", func() bool { return l.voters() == "abcde" })
	l.drop = func(e paxos.Envelope) bool {
		_, isPass := e.Body.(paxos.SummaryRequest)
		return isPass && e.From.Name == "d"
	}
	l.vacate("e")
	l.wipe("d")
	l.up("d")
	l.await("d has its seat", func() bool { return l.config().Has(l.Nodes["d"].Member.Self()) })
	l.Run(checkTime)
	cluster := l.config().Cluster

	l.wipe("c")
	l.drop = nil
	l.up("ce")
	l.await("all members vote", func() bool { return l.voters() == "abcde" })
	require.Equal(t, cluster, l.config().Cluster)
}

// The first node of a cluster that has grown may still have the size 1.
func TestEmptyClusterOfOneReturnsToItsVacatedSeat(t *testing.T) {
	l := newVacancyLab(t, "abc")
	l.vacate("c")
	delete(l.dirs, "c")
	l.size = 1
	l.up("c")
	l.cut("c", "ab")
	l.Queue = nil
	c := l.Nodes["c"]
	l.await("c has bootstrapped", func() bool { return c.Member.Config().Size == 1 })

	l.Connect(l.Nodes["a"], c)
	l.Connect(l.Nodes["b"], c)
	l.await("c has returned", func() bool { return l.config().Has(c.Member.Self()) })
}

// b has lost its link to c, and has completed a pass since. It then misses an entry of a and c.
func TestPassBeforeVacatingFollowsTheFailureOnEveryMember(t *testing.T) {
	l := newVacancyLab(t, "abc")
	b := l.Nodes["b"]
	l.cut("b", "c")
	l.drop = func(e paxos.Envelope) bool {
		key, _ := paxos.KeyOf(e.Body)
		return key == "missed" && e.To.Name == "b" || len(key) > keyBytes && e.To.Name == "c"
	}
	l.churn()
	l.await("b has just completed a pass", func() bool { return b.Member.CopyAge(l.Now) <= 200 })
	put := l.Begin(l.Nodes["a"], paxos.Request{Kind: paxos.Put, Key: "missed", Value: "v", Ties: paxos.MutableTies})
	l.Run(100)
	require.True(t, l.Results[put].Mine)

	l.down("c")
	l.drop = func(e paxos.Envelope) bool {
		_, isPass := e.Body.(paxos.SummaryRequest)
		return isPass && e.Epoch == 2
	}
	l.limitMemory(smallMemory / 3) // the vacating then precedes the next periodic pass
	l.await("the seat is vacated", func() bool { return l.vacated() == "c" })
	require.True(t, b.Acceptor.Entry("missed").Live(), "the entry has one copy")
}

// Only a has accepted a step that removes d, and only d still has an entry after two lost disks.
func TestRecoveryRemovesNoSurvivor(t *testing.T) {
	for name, spare := range map[string]string{"vacating": "", "replacement": "e"} {
		t.Run(name, func(t *testing.T) {
			l := newVacancyLab(t, "abcd")
			l.drop = func(e paxos.Envelope) bool {
				_, isAccept := e.Body.(paxos.ConfigAccept)
				return isAccept && e.To.Name != "a"
			}
			l.up(spare)
			l.down("d")
			if spare == "" {
				l.limitMemory(smallMemory)
				l.churn()
			}
			l.await("a has accepted", func() bool { return l.Nodes["a"].Member.State().Next.Vote.Config != nil })
			l.down("a")
			l.up("d")
			l.Run(3 * checkTime)
			require.EqualValues(t, "v", l.put("b", "acknowledged", "v"))

			l.wipe("bc" + spare)
			l.drop = nil
			l.up("abc" + spare)
			l.await("the survivors wait", func() bool { return len(l.Nodes["a"].Member.WithoutState()) > 0 })
			l.Run(2 * paxos.DefaultTiming.Replace)
			require.EqualValues(t, 1, l.config().Epoch, "a survivor has lost its seat")
			require.True(t, l.Nodes["d"].Acceptor.Entry("acknowledged").Live(), "the entry is lost")
		})
	}
}

func isConfigAcceptUnlessForA(e paxos.Envelope) bool {
	return is[paxos.ConfigAccept](e) && e.To.Name != "a"
}

// Only a has accepted the replacement of c by d. Then c returns, and b and d stay down.
func TestVacatingCompletesNoStepThatEndsQuorum(t *testing.T) {
	l := newVacancyLab(t, "abc")
	l.drop = isConfigAcceptUnlessForA
	l.up("d")
	l.down("c")
	l.await("a has accepted", func() bool { return l.Nodes["a"].Member.State().Next.Vote.Config != nil })
	l.down("bd")
	l.up("c")
	l.drop = nil
	l.Run(checkTime)

	l.limitMemory(smallMemory)
	l.churn()
	l.Run(3 * paxos.DefaultTiming.Replace)
	require.Equal(t, "ac", l.voters())
}

// Only a has accepted the replacement of d by f. Then d returns, and c and f stay down.
func TestReturnCompletesNoStepThatEndsQuorum(t *testing.T) {
	l := newVacancyLab(t, "abcde")
	l.capabilities["f"] = paxos.Supported()
	l.vacate("e")
	l.drop = isConfigAcceptUnlessForA
	l.down("d")
	l.up("f")
	l.await("a has accepted", func() bool { return l.Nodes["a"].Member.State().Next.Vote.Config != nil })
	l.down("cf")
	l.up("d")
	l.drop = nil
	l.Run(3 * checkTime)

	l.up("e")
	l.Run(5 * paxos.DefaultTiming.Replace)
	require.Equal(t, "abd", l.voters())
}

// d is still connected to e, so its requests confirm nothing. Each pass takes checkTime.
func TestOtherSenderWithdrawsNoConfirmation(t *testing.T) {
	l := newVacancyLab(t, "abcde")
	l.cut("e", "abc")
	var delayed []paxos.Envelope
	l.drop = func(e paxos.Envelope) bool {
		key, _ := paxos.KeyOf(e.Body)
		_, isSummary := e.Body.(paxos.Summary)
		if isSummary {
			delayed = append(delayed, e)
		}
		return isSummary || len(key) > keyBytes && e.To.Name == "e"
	}
	l.churn()
	l.cut("d", "a")
	l.Run(2 * paxos.DefaultTiming.Replace)
	for _, n := range []*labNode{l.Nodes["b"], l.Nodes["d"]} {
		l.Input(n, func(out *paxos.Output) { n.SetLimits(l.Now, capacity.Limits{Memory: smallMemory}, out) })
	}
	l.await("the seat is vacated", func() bool {
		l.Run(checkTime)
		due := delayed
		delayed = nil
		for _, e := range due {
			l.Deliver(e)
		}
		return l.vacated() == "e"
	})
}

// The mark of c proves a few capabilities, and does not show that c lacks the others.
func TestSeatIsVacatedWithoutSavedCapabilities(t *testing.T) {
	l := newVacancyLab(t, "abc")
	l.create("kept")
	l.down("abc")
	a := l.dirs["a"]
	a.capabilities = nil
	l.dirs["a"] = a
	l.up("ab")
	l.Run(checkTime)
	l.limitMemory(smallMemory)
	l.requireCollections()
}

// The passes of b take 6 s, and no request reaches it for half of that time.
func TestLateRequestsDoNotVoidPassBeforeVacating(t *testing.T) {
	const passTime = 6000
	l := newVacancyLab(t, "abc")
	var delayed []paxos.Envelope
	l.drop = func(e paxos.Envelope) bool {
		_, isRequest := e.Body.(paxos.VacancyRequest)
		_, isSummary := e.Body.(paxos.Summary)
		if isSummary && e.To.Name == "b" {
			delayed = append(delayed, e)
		}
		return e.To.Name == "b" && (isSummary || isRequest && l.Now%passTime < passTime/2)
	}
	l.down("c")
	l.churn()
	l.limitMemory(smallMemory)
	l.await("the seat is vacated", func() bool {
		l.Run(passTime)
		for _, e := range delayed {
			l.Deliver(e)
		}
		delayed = nil
		return l.vacated() == "c"
	})
}

// b has no room for a value, so its Settle of that key cannot end while c is down.
func TestBlockedSettleDelaysNoOtherKey(t *testing.T) {
	l := newVacancyLab(t, "abc")
	put := func(key paxos.Key, bytes int) {
		l.do(paxos.Request{Kind: paxos.Put, Key: key, Value: paxos.Value(strings.Repeat("v", bytes)), Ties: paxos.MutableTies})
	}
	l.down("b")
	l.foundBytes = 4 * smallMemory
	l.up("b")
	b := l.Nodes["b"]
	put("other", smallMemory/10)
	l.Input(b, func(out *paxos.Output) { b.SetLimits(l.Now, capacity.Limits{Memory: smallMemory}, out) })
	put("skipped", 2*smallMemory)
	l.down("c")
	l.Run(2 * paxos.DefaultTiming.Replace)
	require.True(t, b.proposer.IsSettling("skipped"))

	for _, kind := range []paxos.Kind{paxos.Get, paxos.Settle} {
		op := l.Begin(b, paxos.Request{Kind: kind, Key: "other", Rev: paxos.Rev{Counter: 1 << 60}})
		l.await("the request ends", func() bool { return l.Results[op].Kind != 0 })
	}
}
