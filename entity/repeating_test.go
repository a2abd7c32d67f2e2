package entity_test

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/entity"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
	"github.com/paxoskv/paxoskv/paxoskvtest"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

// repeating is a Type with Repeatable on all nodes of a cluster. Each request names its script.
type repeating struct {
	*fixture
	ctx     context.Context
	kind    *entity.Type[note]
	play    entity.Method[int64, string]
	scripts sync.Map
	count   atomic.Int64
	// requests has the request of each key of a call.
	requests sync.Map
}

func startRepeating(t *testing.T, batch bool) *repeating {
	return startRepeatingWith(t, 1, batch, paxoskvtest.Options{})
}

func startRepeatingWith(t *testing.T, nodes int, batch bool, o paxoskvtest.Options) *repeating {
	r := &repeating{fixture: startWith(t, nodes, entity.Kind{}, o), ctx: apptest.Context(t)}
	r.kind = &entity.Type[note]{Kind: r.Kind, Repeatable: true, Batch: batch, Alarm: appendText("!")}
	r.play = entity.Handle(r.kind, "play", func(s *note, c *entity.Context, number int64) (string, error) {
		run, _ := r.scripts.Load(number)
		err := run.(script)(s, c)
		return s.Text, err
	})
	for i := range nodes {
		_, err := r.Node(i).Spawn("", gen.ProcessOptions{}, apptest.Supervisor(r.kind.Host()))
		require.NoError(t, err)
	}
	for i := range nodes {
		r.awaitHosts(i, nodes)
	}
	return r
}

// withAndWithoutBatch runs a test on one node in both modes.
func withAndWithoutBatch(t *testing.T, test func(*testing.T, *repeating)) {
	t.Parallel()
	for name, batch := range map[string]bool{"alone": false, "Batch": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, startRepeating(t, batch))
		})
	}
}

func (r *repeating) register(s script) int64 {
	number := r.count.Add(1)
	r.scripts.Store(number, s)
	return number
}

// registerAs is register for a keyed call. A repetition has the same request, with the new script.
func (r *repeating) registerAs(key string, s script) int64 {
	number, _ := r.requests.LoadOrStore(key, r.count.Add(1))
	r.scripts.Store(number, s)
	return number.(int64)
}

// do runs a script as a plain call, and returns the text of the entity.
func (r *repeating) do(id string, s script) string {
	r.t.Helper()
	text, err := r.play(r.ctx, r.Node(0), id, r.register(s))
	require.NoError(r.t, err)
	return text
}

func (r *repeating) text(id string) string { return r.do(id, appendText("")) }

// onceAs runs a script in the entity a, with a key that is retained for an hour.
func (r *repeating) onceAs(key string, s script) (string, error) {
	return r.play.OnceAs(r.ctx, r.Node(0), "a", r.registerAs(key, s), entity.Key{ID: key, Retention: time.Hour})
}

// inBackground starts a call.
func inBackground(call func() (string, error)) pending {
	result := sync.OnceValues(call)
	go result()
	return result
}

func (r *repeating) post(c *entity.Context, id string, s script, options ...entity.PostOption) entity.Ticket {
	return r.play.Post(c, id, r.register(s), options...)
}

// send posts one message from the entity "sender".
func (r *repeating) send(id string, s script, options ...entity.PostOption) (ticket entity.Ticket) {
	r.do("sender", func(_ *note, c *entity.Context) error {
		ticket = r.post(c, id, s, options...)
		return nil
	})
	return ticket
}

func (r *repeating) awaitText(id, want string) {
	r.t.Helper()
	expect.Eventually(r.t, "the entity has the text "+want, func() (bool, any) {
		text := r.text(id)
		return text == want, text
	})
}

// keysOf counts the keys with a prefix.
func (r *repeating) keysOf(prefix etf.Term) (n int) {
	for _, err := range r.Store(0).WithPrefix(prefix).Scan(r.t.Context()) {
		require.NoError(r.t, err)
		n++
	}
	return n
}

func (r *repeating) pendingMessages() int { return r.keysOf(entitykey.AllMessages()) }

func (r *repeating) awaitNoMessages() {
	r.t.Helper()
	expect.Eventually(r.t, "all messages have ended", func() bool { return r.pendingMessages() == 0 })
}

func (r *repeating) messageKey(ticket entity.Ticket) etf.Term {
	parsed, ok := entitykey.ParseTicket(string(ticket))
	require.True(r.t, ok)
	return parsed.Key()
}

// drop deletes a message, as an operator does.
func (r *repeating) drop(ticket entity.Ticket) {
	require.NoError(r.t, r.Store(0).Txn().Delete(r.messageKey(ticket)).Commit(r.ctx))
}

// pauseCommits holds the transactions of the cluster, as a backup does.
func (r *repeating) pauseCommits() (resume func()) {
	b, id := bucket.OfNode(r.Node(0)).Bucket(bucket.DefaultBucket), []byte("backup")
	_, err := bucket.PauseCommits(r.ctx, b, id)
	require.NoError(r.t, err)
	return func() { require.NoError(r.t, bucket.ResumeCommits(r.ctx, b, id)) }
}

// onFirstRun returns a script that calls first before its first run.
func onFirstRun(first func(), s script) script {
	once := sync.OnceFunc(first)
	return func(state *note, c *entity.Context) error {
		once()
		return s(state, c)
	}
}
