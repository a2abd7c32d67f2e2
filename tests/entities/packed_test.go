package entities

import (
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

// Records and hints have no tie to their host, so members pack them, and cache no copy.
func recordAndHintArePacked(s *scene) {
	s.begin(options{alarms: true}, s.a)
	id := s.id(s.a)
	s.setAlarmThen(id, after(time.Hour), "stop").returns("{ok,ok}")
	await(s, "the record is idle", true, func() bool { return s.record(id).Idle })
	s.awaitPackable(s.recordKey(id))
	s.awaitPackable(s.record(id).Alarm.Hint(id).Key(etf.Atom(s.kind)))
}

// awaitPackable waits until the acceptor of the first member remembers the entry of a key. It
// remembers only entries that it packs.
func (s *scene) awaitPackable(name etf.Term) {
	s.Helper()
	store := bucket.OfNode(s.cluster.Node(0))
	key, err := store.Bucket(bucket.DefaultBucket).Key(name)
	require.NoError(s, err)
	expect.Eventually(s, "the acceptor remembers the entry", func() (bool, any) {
		current, err := s.store.Get(apptest.Context(s), name) // repairs a member that has missed a change
		require.NoError(s, err)
		var e *paxos.Entry
		store.Driver.View(func(v machine.View) { e = v.Remembered(key) })
		return paxos.PacksMutable(key, e) && e.Value == paxos.Value(current.Raw), e
	})
}
