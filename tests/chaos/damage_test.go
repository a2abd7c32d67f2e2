//go:build linux

package chaos

import (
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/tests/support/damage"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

// With -damage, the values of one bucket are damaged in the files of the nodes. They never change,
// so each member has them. The schedule may make any node unreachable, so it damages each value
// only on one host, and the other nodes of any quorum have it. damageoperations_test.go leaves only
// one copy.

const (
	// exposedBucket has the values that are damaged.
	exposedBucket = "exposed"
	// exposedKeys is the number of its keys, of which piecedKeys have values in pieces.
	exposedKeys, piecedKeys = 48, 4

	wrongValue  = "a damaged value is served"
	damagedCall = "a call has failed because of damage"
)

// exposure has the keys of exposedBucket, and the counts of a run.
type exposure struct {
	values []string
	// hits counts the damaged sectors.
	hits           int
	reads, backups atomic.Int64
}

func exposedTarget(key int) string { return fmt.Sprintf("/v1/kv/%d?bucket=%s", key, exposedBucket) }

// putExposed writes the keys, and waits until every member has them on its disk.
func (w *world) putExposed() {
	for key := range exposedKeys {
		length, line := damage.Long, "PUT "+exposedTarget(key)+"&timeout=30s"
		if key < piecedKeys {
			length = damage.Pieced
		}
		if key%5 == 0 {
			line += "&permanent"
		}
		value := damage.Value(fmt.Sprint("exposed", key), length)
		_, err := w.dataNodes[key%w.nodes].Send(expect.Timeout, line, value)
		require.NoError(w.t, err)
		w.exposed.values = append(w.exposed.values, value)
	}
	w.awaitExposed()
}

// awaitExposed waits until every member has the values on its disk. The member that a resize adds
// votes before that.
func (w *world) awaitExposed() {
	for _, h := range w.members() {
		expect.Eventually(w.t, h.node.Name+" stores the exposed values", func() bool {
			l, err := damage.Read(h.disk)
			require.NoError(w.t, err)
			return !slices.ContainsFunc(w.exposed.values, func(value string) bool { return len(l.Copies(value)) == 0 })
		})
	}
}

// members returns the hosts whose nodes have seats. All nodes must be running.
func (w *world) members() []*host {
	names := w.hosts[0].node.Cluster().Members
	return slices.DeleteFunc(slices.Clone(w.hosts), func(h *host) bool { return !slices.Contains(names, h.node.Name) })
}

// damageOwnValues is the fault "damage": each host loses about half of the values that are assigned
// to it, whether its node runs or not.
func (w *world) damageOwnValues() (over func()) {
	for _, h := range w.hosts {
		w.damageValues(h, func(key int) bool { return key%w.nodes == h.index && w.random.IntN(2) == 0 })
	}
	return func() {}
}

// damageValues damages each record and piece that a host has of some values. It pauses the node
// only for the writes, and omits what the cleaner has removed before that.
func (w *world) damageValues(h *host, isSelected func(key int) bool) {
	l, err := damage.Read(h.disk)
	if errors.Is(err, fs.ErrNotExist) { // it was wiped
		return
	}
	require.NoError(w.t, err)
	var changes []damage.Change
	for key, value := range w.exposed.values {
		if !isSelected(key) {
			continue
		}
		for _, e := range l.Copies(value) {
			changes = append(changes, l.Plan(w.random, l.FaultFor(w.random, e), e.Value))
		}
	}
	if !h.busy {
		defer w.disturb(h.index, all, "pause")()
		h.node.Pause()
		defer h.node.Continue()
	}
	for _, change := range changes {
		if err := change.Apply(); !errors.Is(err, damage.ErrChanged) {
			require.NoError(w.t, err)
			w.exposed.hits++
		}
	}
}

// useExposed starts the clients that read and back up the keys. Their calls may fail because of the
// other faults.
func (w *world) useExposed() {
	w.every(920, 200*time.Millisecond, func(r *rand.Rand) { _ = w.readExposed(w.anyMachine(r), r.IntN(exposedKeys), callTimeout) })
	command := w.newCommand()
	w.every(921, 4*time.Second, func(r *rand.Rand) { _ = w.backUpExposed(r, command, 2*callTimeout) })
}

// readExposed reports a wrong value or a failure because of damage, and returns any failure.
func (w *world) readExposed(machine, key int, timeout time.Duration) error {
	got, err := w.dataNodes[machine].Send(timeout, "GET "+exposedTarget(key), "")
	if err != nil {
		assert.NotContains(w.t, got, status.ErrDamaged.Error(), damagedCall)
		assert.NotContains(w.t, got, `"not_found"`, "the exposed key %d is absent", key)
		return err
	}
	assert.True(w.t, got == w.exposed.values[key], "%s: key %d has %.200q", wrongValue, key, got)
	w.exposed.reads.Add(1)
	return nil
}

// backUpExposed is like readExposed for a backup of all keys.
func (w *world) backUpExposed(r *rand.Rand, c command, timeout time.Duration) error {
	backup, errs, exitStatus := c.run(r, timeout, "backup", "--bucket", exposedBucket)
	if exitStatus != 0 {
		assert.NotContains(w.t, errs, status.ErrDamaged.Error(), damagedCall)
		return fmt.Errorf("exit status %d of backup: %s", exitStatus, errs)
	}
	isMissing := func(value string) bool { return !strings.Contains(backup, value) }
	assert.Equal(w.t, -1, slices.IndexFunc(w.exposed.values, isMissing), "%s: a backup lacks the value of this key", wrongValue)
	w.exposed.backups.Add(1)
	return nil
}

// requireHealing runs two scrubs, of which the second must be clean.
func (w *world) requireHealing() (found int) {
	return damage.RequireHealing(w.t, func(args ...string) (string, string, int) {
		return w.newCommand().run(w.random, expect.Timeout, args...)
	})
}

// finishDamage requires that the last scrub is clean, and that every value is then right.
func (w *world) finishDamage() {
	e := &w.exposed
	found := w.requireHealing()
	for _, h := range w.hosts {
		require.True(w.t, h.node.Running(), "%s has exited: %s", h.node.Name, h.node.Logs.Excerpt())
		for key := range exposedKeys {
			require.NoError(w.t, w.readExposed(h.index, key, expect.Timeout))
		}
	}
	w.t.Logf("%d sectors were damaged, and the last scrubs found %d places; %d reads and %d backups of them succeeded",
		e.hits, found, e.reads.Load(), e.backups.Load())
}
