package entities

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/entity"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/beam"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

const full = "{error,full}"

// The values are on disk, and none is cached.
func TestFullCluster(t *testing.T) {
	t.Parallel()
	for name, assigned := range map[string]struct{ host, caller runtime }{
		"Go":           {golang, golang},
		"Go to Erlang": {golang, erlang},
		"Erlang to Go": {erlang, golang},
	} {
		t.Run(name, func(t *testing.T) {
			if name != "Go" {
				beam.Need(t, beam.Erlang)
			}
			parts.Long(t)
			t.Parallel()
			s := startStoreWith(t, t.TempDir(), paxoskv.Limits{Stored: apptest.Quota, Cache: 1})
			nodes := scene{store: s.Store(0), cluster: s.Cluster, caller: assigned.caller(t, s, "caller", 0), a: assigned.host(t, s, "a", 1),
				b: assigned.caller(t, s, "b", 2)}
			play(t, nodes, []scenario{{"saves", savesOnFullCluster}, {"alarms", alarmsOnFullCluster}, {"messages", messagesOnFullCluster},
				{"backlog", backlogOnFullCluster}, {"rejection", rejectionOnFullCluster}, {"casts", castsOnFullCluster},
				{"adoption", adoptionOnFullCluster}, {"refused casts", lastHostRunsRefusedCasts}})
		})
	}
}

// fillQuota makes all members refuse writes, until the function is called.
func (s *scene) fillQuota() (free func()) {
	awaitRefusing := func(want bool) {
		for i := range members {
			await(s, "a member refuses writes", want, func() bool { return bucket.OfNode(s.cluster.Node(i)).Driver.Capacity().Refusing })
		}
	}
	deleteKeys := apptest.Fill(s, s.store)
	awaitRefusing(true)
	return func() {
		deleteKeys()
		awaitRefusing(false)
	}
}

func savesOnFullCluster(s *scene) {
	s.begin(options{alarms: true, remember: true}, s.a)
	grow := "{save," + binaryOf(1000) + "}"
	s.call("running", "add").returns("{ok,1}")
	for _, id := range []string{"stopped", "init"} {
		s.call(id, "{each,[add,stop]}").returns("{ok,ok}")
		s.awaitRecord(id, "{idle,1}")
	}
	s.call("long", grow).returns("{ok,ok}")
	s.do(opStop, "long").returns("ok")
	free := s.fillQuota()

	s.call("running", "{each,[bump,"+grow+"]}").returns(full)
	s.call("running", "get").returns("{ok,1}")
	s.call("running", "{each,[add,"+grow+"]}").returns(indeterminate)
	s.cast("running", grow).returns("ok")
	s.call("running", fmt.Sprintf("{alarm,%d}", after(time.Hour))).returns(full)
	s.call("running", "add").returns("{ok,3}")
	s.call("stopped", "get").returns("{ok,1}")
	s.call("new", "get").returns(full)
	s.a.set(initSetsAlarm, "init", true)
	s.call("init", "get").returns(full)
	for _, id := range []string{"stopped", "init", "long", "new", "unknown"} {
		s.do(opDelete, id).returns("ok")
		s.awaitRecord(id, "none")
	}
	s.awaitLog(s.a, "has no room for the writes of entities")
	require.False(s, s.a.hasLogged("(failed to start|save failed|cannot save its state|has exited).*full"), "a refusal has its own log line")

	free()
	s.call("running", grow).returns("{ok,ok}")
	s.do(opDelete, "running").returns("ok")
	s.awaitHints() // the refused alarm and entities have left none
}

// Neither the alarm whose save is refused nor the one that fails can store its backoff.
func alarmsOnFullCluster(s *scene) {
	s.begin(options{alarms: true}, s.a)
	const count = 255 // the next one has a longer encoding
	ids, at := []string{"grows", "fails"}, after(0)
	s.a.set(alarmFails, "fails", true)
	for _, id := range ids {
		s.call(id, fmt.Sprintf("{each,[{save,%d},stop]}", count)).returns("{ok,ok}")
		s.awaitRecord(id, fmt.Sprintf("{idle,%d}", count))
		s.a.set(inAlarm, id, true)
		s.setAlarm(id, at)
		s.awaitPasses(s.a, inAlarm, id, 1)
	}
	free, began := s.fillQuota(), after(0)
	for _, id := range ids {
		s.a.set(inAlarm, id, false)
	}
	for _, id := range ids {
		s.awaitPasses(s.a, inAlarm, id, 3)
		require.Greater(s, slices.Sorted(slices.Values(s.a.firings(id)))[2]-began, int64(1000), "the backoffs of %s are at least 0.5 s and 1 s", id)
		s.call(id, "get").returns(fmt.Sprintf("{ok,%d}", count))
	}
	require.Equal(s, 2, s.a.passes(inInit, "fails"), "an instance whose memory is valid keeps running")

	free()
	s.a.set(alarmFails, "fails", false)
	for _, id := range ids {
		s.awaitFired(s.a, id, at, count+1)
	}
}

// Receipts and messages need room. A message that makes more room than it takes is handled, and one
// that fails stores its backoff.
func messagesOnFullCluster(s *scene) {
	s.begin(ledgers, s.a)
	key := keyOf("k")
	s.once("sender", key, action{Note: "first"}).returns(noted(1))
	for _, id := range []string{"frees", "grows"} {
		s.act(id, action{Note: "first"}).returns(noted(1))
		s.a.set(held, label(id, "second"), true)
	}
	frees, grows := s.to("frees", "second"), s.to("grows", "second")
	frees.Bytes, grows.Action.StateBytes = 63<<10, 4<<10
	s.post("sender", frees, grows, s.to("new", "first").following())
	tickets := s.tickets("sender")
	s.awaitPasses(s.a, held, label("grows", "second"), 1)
	free := s.fillQuota()

	s.once("sender", key, action{Note: "first"}).returns(noted(1))
	s.once("sender", entity.Key{}, action{Note: "keyed"}).returns(full)
	s.act("sender", action{Note: "plain", Posts: []post{s.to("sender", "unsent")}}).returns(full)
	s.a.set(held, label("grows", "second"), false)
	s.awaitFailures(tickets[1], 1)
	s.awaitMessages(tickets...)
	s.a.set(held, label("frees", "second"), false)
	s.awaitNotes("frees", "first second")

	free()
	s.awaitMessages()
	s.requireNotes("sender", "first post")
	s.requireNotes("grows", "first second")
	s.requireNotes("new", "first")
}

// A message to a new entity runs, because it makes more room than the record takes.
func backlogOnFullCluster(s *scene) {
	s.begin(ledgers, s.a)
	s.act("blocker", action{Note: "first"}).returns(noted(1))
	s.a.set(held, label("blocker", "second"), true)
	toNew := s.to("new", "first").following()
	toNew.Bytes = 1 << 10
	s.post("sender", s.to("blocker", "second"), toNew)
	s.awaitPasses(s.a, held, label("blocker", "second"), 1)
	free := s.fillQuota()

	s.a.set(held, label("blocker", "second"), false)
	s.awaitMessages()
	require.True(s, bucket.OfNode(s.cluster.Node(0)).Driver.Capacity().Refusing)
	s.requireNotes("new", "first")
	free()
}

// A rejection adds no data, so it blocks no follower. The message is kept.
func rejectionOnFullCluster(s *scene) {
	s.begin(ledgers, s.a)
	s.act("receiver", action{Note: "first"}).returns(noted(1))
	s.a.set(held, label("receiver", "rejected"), true)
	rejected := s.to("receiver", "rejected")
	rejected.Action.Rejects = true
	s.post("sender", rejected)
	ticket := s.tickets("sender")[0]
	s.awaitPasses(s.a, held, label("receiver", "rejected"), 1)
	defer s.fillQuota()()

	s.a.set(held, label("receiver", "rejected"), false)
	s.awaitMessages()
	_, err := s.store.Get(apptest.Context(s), ticket.RejectedKey())
	require.NoError(s, err)
}
