package machine

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// valueLab is a cluster of persistent nodes whose disks take no time, unless a test holds a read.
type valueLab struct {
	*lab
	size, cacheBytes int
	// foundBytes is the paxos.Timing.FoundBytes of the nodes that are added.
	foundBytes int
	// votes has the durable entries by node and key.
	votes map[string]map[paxos.Key]*paxos.Entry
	// reads counts the values that each node has requested.
	reads map[string]int
	// hangs selects the reads that wait in hung.
	hangs func(node string, key paxos.Key) bool
	hung  []func()
	// older is a node without paxos.CapStubs.
	older string
	// withoutDamage is a node without paxos.CapDamage, and unreported one whose capabilities never
	// arrive.
	withoutDamage, unreported string
}

// noCache is a cache size that fits no value.
const noCache = 1

func newValueLab(t *testing.T, cacheBytes, size int, names ...string) *valueLab {
	l := &valueLab{lab: newLab(t, size), size: size, cacheBytes: cacheBytes, reads: map[string]int{},
		votes: map[string]map[paxos.Key]*paxos.Entry{}}
	l.TickInterval, l.OnOutput = 10, l.drive
	l.Creation = func(*labNode) uint32 { return 1 }
	l.add(names...)
	return l
}

func (l *valueLab) add(names ...string) {
	for _, name := range names {
		id, timing := paxos.NodeID{Name: name, Incarnation: 1}, paxos.DefaultTiming
		timing.CacheBytes, timing.FoundBytes = l.cacheBytes, l.foundBytes
		n := NewNode(id, 1, l.size, uint64(name[0]), timing)
		n.EnablePersistence()
		l.votes[name] = map[paxos.Key]*paxos.Entry{}
		l.Join(newLabNode(id, n))
	}
	l.Run(3000)
}

// drive does the work of the driver after an input.
func (l *valueLab) drive(n *labNode, out *paxos.Output) {
	if writes := n.Writes(); writes != nil {
		for _, w := range writes {
			if w.Kind == paxos.WriteRecord {
				l.votes[n.Name()][w.Record.Key] = w.Record.Held.Entry
			}
		}
		l.Input(n, func(out *paxos.Output) { n.Written(l.Now, out) })
	}
	for _, r := range out.ValueReads {
		l.reads[n.Name()] += len(r.Refs)
		if l.hangs != nil && l.hangs(n.Name(), r.Refs[0].Key) {
			l.hung = append(l.hung, func() { l.read(n, r) })
		} else {
			l.read(n, r)
		}
	}
	for _, peer := range l.All() {
		if incarnation, needs := n.Member.NeedsCapabilities(peer.Name()); needs && peer.Name() != l.unreported {
			names := slices.DeleteFunc(paxos.Supported(), func(c paxos.Capability) bool {
				return c == paxos.CapMarks || c == paxos.CapStubs && peer.Name() == l.older ||
					c == paxos.CapDamage && peer.Name() == l.withoutDamage
			})
			l.Input(n, func(out *paxos.Output) { n.SetCapabilities(l.Now, peer.Name(), incarnation, names, out) })
		}
	}
}

func (l *valueLab) read(n *labNode, r paxos.ValueRead) {
	values := make([]paxos.Value, len(r.Refs))
	for i, ref := range r.Refs {
		if e := l.votes[n.Name()][ref.Key]; e.Live() && e.Rev == ref.Rev {
			values[i] = e.Value
		}
	}
	l.Input(n, func(out *paxos.Output) { n.ValuesRead(l.Now, r.ID, values, out) })
}

// hang holds the reads of a node for the keys with a prefix.
func (l *valueLab) hang(name, prefix string) {
	l.hangs = func(node string, key paxos.Key) bool { return node == name && strings.HasPrefix(string(key), prefix) }
}

// resumeReads completes the reads that hang.
func (l *valueLab) resumeReads() {
	hung := l.hung
	l.hangs, l.hung = nil, nil
	for _, read := range hung {
		read()
	}
}

// atOnce runs an operation that must end without a timer.
func (l *valueLab) atOnce(node string, r paxos.Request) paxos.Result {
	l.t.Helper()
	id := l.Begin(l.Nodes[node], r)
	l.DeliverAll()
	require.Contains(l.t, l.Results, id, "the operation waits")
	return l.Results[id]
}

// longValue returns a value of 4,000 bytes that begins with text.
func longValue(text paxos.Key) paxos.Value { return paxos.Value(fmt.Sprintf("%-4000s", text)) }

// store puts the longValue of a key through node a.
func (l *valueLab) store(key paxos.Key, ties ...paxos.Tie) paxos.Rev {
	r := l.atOnce("a", paxos.Request{Kind: paxos.Put, Key: key, Value: longValue(key), Ties: ties})
	require.True(l.t, r.Mine)
	return r.Entry.Rev
}

// storeMany stores n mutable keys with a prefix.
func (l *valueLab) storeMany(prefix string, n int) (keys []paxos.Key) {
	for i := range n {
		keys = append(keys, paxos.Key(fmt.Sprint(prefix, i)))
		l.store(keys[i], paxos.Mutable)
	}
	return keys
}

func getRequest(key paxos.Key) paxos.Request { return paxos.Request{Kind: paxos.Get, Key: key} }
