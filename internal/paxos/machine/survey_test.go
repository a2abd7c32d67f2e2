package machine

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// surveyLab is a cluster whose nodes have paxos.CapSurvey, and ten mutable keys with the value
// "old".
type surveyLab struct {
	*lab
	keys []paxos.Key
}

// newSurveyLab starts a node for each letter. Those in older lack the capability.
func newSurveyLab(t *testing.T, size int, names, older string) surveyLab {
	l := surveyLab{lab: running(t, size, strings.Split(names[:size], "")...)}
	for _, spare := range names[size:] {
		l.start(string(spare), 1, size)
	}
	l.Run(5000)
	l.TickInterval = 1
	l.Run(10)
	for _, n := range l.All() {
		for _, peer := range l.All() {
			capabilities := []paxos.Capability{paxos.CapSurvey}
			if strings.Contains(older, peer.Name()) {
				capabilities = nil
			}
			l.Input(n, func(out *paxos.Output) { n.SetCapabilities(l.Now, peer.Name(), 1, capabilities, out) })
		}
	}
	for i := range 10 {
		l.keys = append(l.keys, paxos.Key(fmt.Sprint("x", i)))
		l.op("a", paxos.Request{Kind: paxos.Put, Key: l.keys[i], Value: "old", Ties: []paxos.Tie{paxos.Mutable}})
	}
	return l
}

// surveyCost is what a survey has taken. requests and entries count those that crossed the network.
type surveyCost struct {
	requests, entries int
	elapsed           int64
}

// survey runs a survey to its end. Time passes only while no message is in flight.
func (l surveyLab) survey(node string, q paxos.Survey) (f *paxos.Findings, cost surveyCost) {
	began, id := l.Now, l.Begin(l.Nodes[node], paxos.Request{Kind: paxos.SurveyKeys, Survey: &q})
	for ; ; l.Now++ {
		require.Less(l.t, l.Now, began+5000, "the survey has not ended")
		for e := range l.Pending {
			switch m := e.Body.(type) {
			case paxos.Survey:
				cost.requests++
			case paxos.Surveyed:
				cost.entries += len(slices.DeleteFunc(slices.Clone(m.Votes), func(v paxos.BriefVote) bool { return v.Entry == nil }))
			}
			l.Deliver(e)
		}
		if r, ended := l.Results[id]; ended {
			cost.elapsed = l.Now - began
			return r.Findings, cost
		}
		l.TickAll()
	}
}

// valuesOf returns the value of each key, "-" if it has none, and "?" if it is undecided.
func valuesOf(f *paxos.Findings) (values []string) {
	for _, r := range f.Results {
		switch r.Kind {
		case paxos.Found:
			values = append(values, string(r.Entry.Value))
		case paxos.NotFound:
			values = append(values, "-")
		default:
			values = append(values, "?")
		}
	}
	return values
}

// swapAll gives every key a value.
func (l surveyLab) swapAll(node string, value paxos.Value) {
	for _, key := range l.keys {
		rev := l.Nodes[node].Acceptor.Entry(key).Rev
		require.True(l.t, l.op(node, paxos.Request{Kind: paxos.Swap, Key: key, Rev: rev, Value: value}).Mine)
	}
}

func tenTimes(value string) []string { return slices.Repeat([]string{value}, 10) }

// A survey goes to one quorum, and at most one member sends entries.
func TestSurveyAsksOneQuorum(t *testing.T) {
	for _, c := range []struct {
		size int
		node string
		want surveyCost
	}{
		{1, "a", surveyCost{}},
		{3, "a", surveyCost{requests: 1}}, {3, "f", surveyCost{requests: 2, entries: 10}},
		{5, "a", surveyCost{requests: 2}}, {5, "f", surveyCost{requests: 3, entries: 10}},
	} {
		l := newSurveyLab(t, c.size, "abcde"[:c.size]+"f", "")
		f, cost := l.survey(c.node, paxos.Survey{Keys: append(l.keys, "absent")})
		require.Equal(t, append(tenTimes("old"), "-"), valuesOf(f))
		require.Equal(t, c.want, cost, "%+v", c)
	}
}

func TestSurveyOfRangeNeedsCompleteIndexes(t *testing.T) {
	l := newSurveyLab(t, 3, "abc", "")
	q := paxos.Survey{Range: paxos.RangeRequest{Prefix: "x", After: "x1", Limit: 3}}
	f, cost := l.survey("a", q)
	require.Nil(t, f)
	require.Zero(t, cost.elapsed, "the caller continues with inventories at once")
	l.Run(1000)
	f, cost = l.survey("a", q)
	require.Equal(t, []paxos.Key{"x2", "x3", "x4"}, f.Keys)
	require.Equal(t, []string{"old", "old", "old"}, valuesOf(f))
	require.True(t, f.More)
	require.Equal(t, surveyCost{requests: 1}, cost)
}

// A member that has missed writes disagrees with the others until those keys change again. The
// other two are a quorum.
func TestSurveyOutvotesMemberThatMissedWrites(t *testing.T) {
	l := newSurveyLab(t, 3, "abc", "")
	l.Route = func(e paxos.Envelope) bool { return e.To.Name != "a" }
	l.swapAll("b", "new")
	l.DeliverAll()
	l.Route = nil
	learnedByA := 0
	l.OnOutput = func(n *labNode, out *paxos.Output) {
		if n.Name() == "a" {
			learnedByA += len(out.Learned)
		}
	}
	for _, node := range []string{"a", "b", "c"} {
		f, cost := l.survey(node, paxos.Survey{Keys: l.keys})
		require.Equal(t, tenTimes("new"), valuesOf(f), node)
		require.LessOrEqual(t, cost.requests, 3)
		require.Zero(t, cost.elapsed)
	}
	require.Equal(t, 10, learnedByA)
	_, cost := l.survey("c", paxos.Survey{Keys: l.keys})
	require.Equal(t, 1, cost.requests, "c now prefers b")
}

// The caller reads permanent keys from memory, so no get would repair the member that lacks them.
func TestSurveyDoesNotRepeatForFinalKeys(t *testing.T) {
	l := newSurveyLab(t, 3, "abc", "")
	keys := []paxos.Key{"p1", "p2", "p3"}
	l.Route = func(e paxos.Envelope) bool { return e.To.Name != "b" }
	for _, key := range keys {
		l.op("a", paxos.Request{Kind: paxos.Put, Key: key, Value: "v"})
	}
	l.Route = nil
	l.Stop("c")
	_, cost := l.survey("a", paxos.Survey{Keys: keys})
	require.Equal(t, 1, cost.requests)
}

func TestSilentMemberDelaysSurveyBriefly(t *testing.T) {
	for _, silent := range []string{"b", "c"} {
		l := newSurveyLab(t, 3, "abcd", "")
		l.Route = func(e paxos.Envelope) bool { return e.To.Name != silent }
		for _, node := range []string{"a", "d"} {
			f, cost := l.survey(node, paxos.Survey{Keys: l.keys})
			require.Equal(t, tenTimes("old"), valuesOf(f))
			require.Less(t, cost.elapsed, paxos.DefaultTiming.Delays.RelayAfter)
		}
	}
}

// Its caller then uses gets, which can take relays and wait for a quorum.
func TestSurveyEndsWithoutQuorum(t *testing.T) {
	l := newSurveyLab(t, 3, "abc", "")
	l.Route = func(e paxos.Envelope) bool { return e.From.Name != "a" }
	f, _ := l.survey("a", paxos.Survey{Keys: l.keys})
	require.Nil(t, f)
	require.Zero(t, l.Nodes["a"].Active())
}

func TestSurveySkipsOlderMembers(t *testing.T) {
	for _, older := range []string{"b", "c"} {
		l := newSurveyLab(t, 3, "abc", older)
		l.Route = func(e paxos.Envelope) bool {
			require.False(t, e.To.Name == older && paxos.Requires(e.Body) == paxos.CapSurvey)
			return true
		}
		f, _ := l.survey("a", paxos.Survey{Keys: l.keys})
		require.Equal(t, tenTimes("old"), valuesOf(f))
	}
	l := newSurveyLab(t, 3, "abc", "bc")
	f, cost := l.survey("a", paxos.Survey{Keys: l.keys})
	require.Nil(t, f)
	require.Zero(t, cost)
}

func TestSurveyLeavesEntriesBeyondItsLimitUndecided(t *testing.T) {
	l := newSurveyLab(t, 3, "abc", "")
	large := strings.Repeat("v", paxos.MaxSurveyBytes/4)
	l.swapAll("a", paxos.Value(large))
	f, cost := l.survey("a", paxos.Survey{Keys: l.keys})
	require.Equal(t, slices.Concat([]string{large, large, large}, tenTimes("?")[:7]), valuesOf(f))
	require.Equal(t, surveyCost{requests: 1}, cost)
}

// The other members agree on the old value, but the canceled swap may still take effect.
func TestSurveyLeavesUnsettledKeyUndecided(t *testing.T) {
	l := newSurveyLab(t, 3, "abc", "")
	a := l.Nodes["a"]
	id := l.Begin(a, paxos.Request{Kind: paxos.Swap, Key: "x0", Rev: a.Acceptor.Entry("x0").Rev, Value: "new"})
	l.Input(a, func(out *paxos.Output) { require.True(t, a.Cancel(l.Now, id, out)) })
	l.Queue = nil
	f, _ := l.survey("a", paxos.Survey{Keys: l.keys[:2]})
	require.Equal(t, []string{"?", "old"}, valuesOf(f))
}
