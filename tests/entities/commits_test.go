package entities

import (
	"strings"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/entity"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

// commitScenarios cover the saves that are transactions. They use up the store's limit under-way,
// or pause all transactions, so they run alone.
var commitScenarios = []scenario{
	{"commit: limits", commitBeyondLimit},
	{"commit: backup", commitDuringBackup},
}

// A refused save writes nothing, and is not repeated. The accepted one is at two of the limits.
func commitBeyondLimit(s *scene) {
	s.begin(ledgers, s.a)
	id := s.id(s.a)
	timer := s.to(id, "timer").at(after(time.Hour))
	copies := func(n int) post {
		p := timer
		p.Copies = n - 1
		return p
	}
	large := timer
	large.Bytes = 64 << 10
	for limit, a := range map[string]action{
		"state_bytes":             {StateBytes: 900 << 10},
		"reply_bytes":             {ReplyBytes: 64 << 10},
		"message_bytes":           {Posts: []post{large}},
		"id_bytes":                {Posts: []post{s.to(strings.Repeat("x", 1025), "first")}},
		"posts_and_cancellations": {Posts: []post{copies(121)}},
		"predecessors":            {Posts: []post{copies(17), timer.following()}},
		// The limit value of the store also limits a transaction.
		"transaction": {StateBytes: storeLimits.Value - 4<<10, ReplyBytes: 8 << 10},
	} {
		a.Note = limit
		require.Regexp(s, `^{ok,{error,{failed,.*`+limit, s.once(id, entity.Key{}, a).result())
		require.Equal(s, 1, s.runs(s.a, id, limit))
	}
	s.requireNotes(id, "")
	s.awaitMessages()

	s.post(id, copies(16), timer.following(), copies(103))
	require.Contains(s, s.act(id, action{Cancels: true, Posts: []post{timer}}).result(), "posts_and_cancellations")
	sender := s.id(s.a)
	s.post(sender, timer)
	require.Regexp(s, `^{ok,{error,{failed,.*(not_the_receiver|another entity)`, s.act(sender, action{Cancels: true}).result())
	s.awaitMessages(append(s.tickets(id), s.tickets(sender)...)...)
}

// A save that is a swap does not wait. Each wait renews the pause, which would last only 10 s.
func commitDuringBackup(s *scene) {
	s.begin(ledgers, s.a, s.b)
	called, receiver, plain := s.id(s.a), s.id(s.b), s.id(s.a)
	s.b.set(held, label(receiver, "first"), true)
	s.post(plain, s.to(receiver, "first"))
	s.awaitPasses(s.b, held, label(receiver, "first"), 1)

	store, backup := bucket.OfNode(s.cluster.Node(0)).Bucket(bucket.DefaultBucket), []byte(s.kind)
	pause := func() {
		_, err := bucket.PauseCommits(apptest.Context(s), store, backup)
		require.NoError(s, err)
	}
	pause()
	s.b.set(held, label(receiver, "first"), false)
	call := s.once(called, entity.Key{}, action{Note: "first"})
	expect.Eventually(s, "the handler of the keyed call", func() bool {
		pause()
		return s.runs(s.a, called, "first") > 0
	})
	s.act(plain, action{Note: "plain"}).returns(noted(2))
	s.requireNotes(called, "")
	s.requireNotes(receiver, "")

	require.NoError(s, bucket.ResumeCommits(apptest.Context(s), store, backup))
	call.returns(noted(1))
	s.awaitMessages()
	s.requireNotes(called, "first")
	s.requireNotes(receiver, "first")
}
