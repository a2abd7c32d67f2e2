package sim

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/watch"
)

// An idle spare sends each member one request per second, and learns of a change within
// milliseconds. It polls members without long polls more often.
func TestSpareWatchesWithLongPolls(t *testing.T) {
	for _, c := range []struct {
		name    string
		watched paxos.Key
		earlier bool
		asked   int // by second and member
		soon    int64
	}{
		{"a key", "x", false, 1, 20},
		{"all keys", "", false, 1, 20},
		{"a key, earlier members", "x", true, 10, 170},
		{"all keys, earlier members", "", true, 10, 170},
	} {
		t.Run(c.name, func(t *testing.T) {
			o := Draw(Main, 1)
			o.Size, o.Spares, o.Keys, o.Disks, o.Delay, o.NoLongPolls = 3, 1, 1, 0, 1, c.earlier
			w := newWorld(o, nil)
			w.faulty = false
			require.True(t, w.bootstrapCluster())
			l, questions := w.hosts[3].start(3), 0
			w.runUntil(w.now + 1500)
			l.n.Trace = func(out *paxos.Output) {
				for _, e := range out.Messages {
					if _, asks := e.Body.(paxos.InventoryRequest); asks {
						questions++
					}
				}
				l.trace(out)
			}
			client := &watcher{on: l}
			client.s = watch.NewSubscriber(client, c.watched, 100)
			l.do(func(out *paxos.Output) { l.watches.Subscribe(l.clockNow(), "x", client.s, out) })
			told := func(ms int64) (kinds []watch.Kind) {
				w.runUntil(w.now + ms)
				for _, e := range client.takeEvents(paxos.Slots) {
					kinds = append(kinds, e.Kind)
				}
				return kinds
			}
			require.Equal(t, []watch.Kind{watch.Current}, told(1000))
			questions = 0
			require.Empty(t, told(5000))
			require.InDelta(t, 5*3*c.asked, questions, float64(3*c.asked))

			member := w.hosts[0].running
			for i := range 5 {
				p := &call{w: w, put: true, key: "x", value: paxos.Value(rune('0' + i)), on: member,
					ties: []paxos.Tie{{Kind: paxos.TieTime, Deadline: member.clockNow() + 500}}}
				w.puts[p.value] = p
				p.start()
				require.Equal(t, []watch.Kind{watch.Chosen}, told(c.soon))
				require.Contains(t, told(1500), watch.Erased)
			}
			require.Nil(t, w.violation)
		})
	}
}
