package entity_test

import (
	"context"
	"flag"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/entity"
	"github.com/paxoskv/paxoskv/paxoskvtest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

var (
	waitingMessages = flag.Int("waiting", 2400, "the number of messages that wait in TestMessageCostsTheSameBesideWaitingOnes")
	chainLength     = flag.Int("chain", 200, "the number of messages in each chain of that test")
)

// backlog has two hosts, and counts their messages and reads.
type backlog struct {
	*repeating
	// receivers has an entity of each host.
	receivers [2]string
	handled   atomic.Int64
	// counting is the script that increments handled.
	counting int64
}

func startBacklog(t *testing.T) *backlog {
	b := &backlog{repeating: startRepeatingWith(t, 2, false, paxoskvtest.Options{})}
	// The long run of "make messages" outlasts apptest.Context.
	ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
	t.Cleanup(cancel)
	b.ctx = ctx
	b.receivers = [2]string{b.idOn(0), b.idOn(1)}
	b.counting = b.register(func(*note, *entity.Context) error { b.handled.Add(1); return nil })
	return b
}

func (b *backlog) reads() uint64 { return b.stats(0).Gets.Load() + b.stats(1).Gets.Load() }

func (b *backlog) postTimer(c *entity.Context, id string) entity.Ticket {
	return b.play.Post(c, id, b.counting, entity.At(c.Now().Add(24*time.Hour)))
}

// postBlocked posts messages, and waits for the reads that find them blocked. A call posts one to
// each receiver, because only the first message of a sequence would be read.
func (b *backlog) postBlocked(n int, receivers []string, post func(c *entity.Context, id string)) {
	for first := 0; first < n; first += len(receivers) {
		before, posts := b.reads(), min(len(receivers), n-first)
		b.do("sender", func(_ *note, c *entity.Context) error {
			for _, id := range receivers[:posts] {
				post(c, id)
			}
			return nil
		})
		expect.Eventually(b.t, "the hosts have read the messages", func() (bool, any) {
			reads := b.reads() - before
			return reads >= uint64(2*posts), reads
		})
	}
}

// awaitHandled waits as long as the hosts make progress.
func (b *backlog) awaitHandled(n int64) {
	for last := b.handled.Load(); last < n; last = b.handled.Load() {
		expect.Eventually(b.t, "further messages run", func() bool { return b.handled.Load() >= min(n, last+50) })
	}
}

// readsPerLink blocks a chain that alternates between the hosts, lets it run, and returns the reads
// for each of its messages.
func (b *backlog) readsPerLink() float64 {
	var head entity.Ticket
	b.do("sender", func(_ *note, c *entity.Context) error { head = b.postTimer(c, "timers"); return nil })
	reads, handled, last := b.reads(), b.handled.Load(), head
	b.postBlocked(*chainLength, b.receivers[:], func(c *entity.Context, id string) {
		last = b.play.Post(c, id, b.counting, entity.After(last))
	})
	require.Equal(b.t, handled, b.handled.Load(), "a message has overtaken its predecessor")
	began := time.Now()
	b.drop(head)
	b.awaitHandled(handled + int64(*chainLength))
	each := float64(b.reads()-reads) / float64(*chainLength)
	b.t.Logf("a chain of %d ran in %v, with %.2f reads per message", *chainLength, time.Since(began), each)
	return each
}

// It is not parallel, because its hosts would starve other tests.
func TestMessageCostsTheSameBesideWaitingOnes(t *testing.T) {
	parts.Long(t)
	b := startBacklog(t)
	alone := b.readsPerLink()
	var timer entity.Ticket
	b.postBlocked(*waitingMessages, ids(50), func(c *entity.Context, id string) {
		timer = b.postTimer(c, "timers")
		b.play.Post(c, id, b.counting, entity.After(timer))
	})
	t.Logf("%d messages wait", *waitingMessages)
	require.Less(t, b.readsPerLink(), alone+1)

	b.drop(timer)
	b.awaitHandled(int64(2**chainLength + 1))
}

func TestFollowerRunsWhenItsWaitingPredecessorEnds(t *testing.T) {
	t.Parallel()
	r := startRepeating(t, false)
	for name, end := range map[string]func(id string, ticket entity.Ticket){
		"dropped": func(_ string, ticket entity.Ticket) { r.drop(ticket) },
		"canceled": func(id string, ticket entity.Ticket) {
			r.do(id, func(_ *note, c *entity.Context) error { c.Cancel(ticket); return nil })
		},
	} {
		timer := r.send(name, appendText("timer"), entity.At(time.Now().Add(time.Hour)))
		last := timer
		var blocked []entity.Ticket
		for _, text := range []string{"predecessor", "follower"} {
			before := r.stats(0).Gets.Load()
			last = r.send(name, appendText(text), entity.After(last))
			blocked = append(blocked, last)
			expect.Eventually(t, "the host has read the message", func() bool { return r.stats(0).Gets.Load() >= before+2 })
		}
		r.send(name, appendText("unrelated "))
		r.awaitText(name, "unrelated ")
		end(name, blocked[0])
		r.awaitText(name, "unrelated follower")
	}
}

func TestCallWaitsBehindOneSlowMessage(t *testing.T) {
	withAndWithoutBatch(t, func(t *testing.T, r *repeating) {
		const backlog, slowHandler = 20, 100 * time.Millisecond
		g := newGate(t)
		r.send("a", func(s *note, _ *entity.Context) error {
			g.pass()
			<-time.After(slowHandler)
			s.Text += "m"
			return nil
		})
		g.awaitEntered(t)
		for range backlog {
			r.send("a", appendText("m"))
		}
		queued := make(chan struct{})
		ctx := waitSignal{r.ctx, sync.OnceFunc(func() { close(queued) })}
		call := inBackground(func() (string, error) { return r.play(ctx, r.Node(0), "a", r.register(appendText("c"))) })
		expect.Receive(t, "the call is queued", queued)
		g.open()
		text, err := call()
		require.NoError(t, err)
		require.Equal(t, "mc", text)
		r.awaitText("a", "mc"+strings.Repeat("m", backlog))
	})
}
