package script

import (
	"fmt"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

const (
	// inlineBytes is the length of the longest value that a node with a disk keeps in memory. It is
	// small, so that a word in a scenario can be a long value.
	inlineBytes = 4
	// cacheBytes is a size of the value cache that fits no value, so every read is visible.
	cacheBytes = 1
)

// disk is the data directory of a node. Its reads and writes take no time.
type disk struct {
	// entries has the durable entry of each key, without those that are damaged.
	entries map[paxos.Key]*paxos.Entry
	// damaged has the keys whose values are unreadable until they are written again.
	damaged map[paxos.Key]bool
}

func newDisk() *disk {
	return &disk{entries: make(map[paxos.Key]*paxos.Entry), damaged: make(map[paxos.Key]bool)}
}

// serveDisk carries out the pending writes of a node, and the reads that it has requested.
func (l *interpreter) serveDisk(n *node, reads []paxos.ValueRead) {
	if writes := n.Writes(); writes != nil {
		for _, w := range writes {
			if w.Kind == paxos.WriteRecord {
				l.write(n, w.Record.Key, w.Record.Held.Entry)
			}
		}
		l.Input(n, func(out *paxos.Output) { n.Written(l.Time(n), out) })
	}
	for _, r := range reads {
		values := make([]paxos.Value, len(r.Refs))
		for i, ref := range r.Refs {
			values[i] = l.read(n, ref)
		}
		l.Input(n, func(out *paxos.Output) { n.ValuesRead(l.Time(n), r.ID, values, out) })
	}
}

func (l *interpreter) write(n *node, key paxos.Key, e *paxos.Entry) {
	if n.disk.damaged[key] {
		l.printf("%s writes %s again: %s", nodeName(n.id), key, entry(e))
	}
	delete(n.disk.damaged, key)
	n.disk.entries[key] = e
}

// read returns a value from the disk of a node, or "" if it has no intact one of that rev.
func (l *interpreter) read(n *node, ref paxos.ValueRef) paxos.Value {
	var value paxos.Value
	if e := n.disk.entries[ref.Key]; e.Live() && e.Rev == ref.Rev {
		value = e.Value
	}
	if l.shows != nothing {
		l.printf("%s reads %s from its disk: %s", nodeName(n.id), ref.Key, showValue(value))
	}
	return value
}

// damage makes the value of a key unreadable. The node notices that with its next read.
func (l *interpreter) damage(n *node, w []string) error {
	key := paxos.Key(w[0])
	if n.disk == nil || !paxos.NeedsStub(key, n.disk.entries[key], inlineBytes) {
		return fmt.Errorf("%s has no long value of %s on a disk", nodeName(n.id), key)
	}
	delete(n.disk.entries, key)
	n.disk.damaged[key] = true
	return nil
}
