package cleanstop_test

import (
	"log/slog"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/actors"
	"github.com/paxoskv/paxoskv/app"
	"github.com/paxoskv/paxoskv/entity"
	"github.com/paxoskv/paxoskv/internal/serve/cleanstop"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/paxoskvtest"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/spawn"
	"github.com/paxoskv/paxoskv/tests/support/storetest"
)

// members is a cluster of three on disk, with its log.
type members struct {
	*paxoskvtest.Cluster
	t   *testing.T
	log *spawn.Logs
}

func start(t *testing.T, handover time.Duration) members {
	log := new(spawn.Logs)
	o := app.Options{DataDir: t.TempDir(), HandoverTimeout: handover, Logger: slog.New(slog.NewTextHandler(log, nil))}
	return members{apptest.ClusterWith(t, 3, paxoskvtest.Options{Store: o}), t, log}
}

// close starts the clean stop of nodes. The result waits for its end.
func (m members) close(nodes ...int) (wait func()) {
	for _, i := range nodes {
		go m.Store(i).Close()
	}
	return func() {
		for _, i := range nodes {
			expect.Receive(m.t, "the end of the stop", m.Store(i).Done())
		}
	}
}

func (m members) awaitRefusal(i int) {
	expect.Eventually(m.t, "the node refuses requests", func() (bool, any) {
		_, err := m.Store(i).Get(apptest.Context(m.t), "any")
		return err != nil && strings.Contains(err.Error(), "the node is stopping"), err
	})
}

func (m members) awaitLogged(text string, times int) {
	expect.Eventually(m.t, "the log has "+text, func() (bool, any) {
		return strings.Count(m.log.String(), text) >= times, m.log.String()
	})
}

// beginUpdate returns while node i runs an Update that sets a key to 1. The result completes it.
func (m members) beginUpdate(i int, key string) (finish func() error) {
	began, proceed, result := make(chan struct{}), make(chan struct{}), make(chan error, 1)
	onBegin := sync.OnceFunc(func() { close(began) })
	kv, ctx := m.Store(i), apptest.Context(m.t)
	go func() {
		_, err := kv.Update(ctx, key, func(paxoskv.Entry) (any, error) {
			onBegin()
			<-proceed
			return 1, nil
		})
		result <- err
	}()
	expect.Receive(m.t, "the start of the update", began)
	return func() error {
		close(proceed)
		return expect.Receive(m.t, "the result of the update", result)
	}
}

func TestStopFinishesAdmittedRequestsAndRefusesOthers(t *testing.T) {
	t.Parallel()
	for name, stop := range map[string]func(members){
		"Close":           func(m members) { m.close(0) },
		"ApplicationStop": func(m members) { go m.Node(0).ApplicationStop(actors.ApplicationName) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			m, ctx := start(t, 0), apptest.Context(t)
			kv, caller := m.Store(0), apptest.Spawn(t, m.Node(1))
			_, err := m.Store(1).Lock(ctx, "lock")
			require.NoError(t, err)
			waiter := make(chan error, 1)
			go func() {
				_, err := kv.Lock(ctx, "lock")
				waiter <- err
			}()
			expect.Eventually(t, "the lock has a waiter", func() bool { return storetest.WaitersOn(m.Cluster, 0) == 1 })
			events, err := kv.Watch(ctx, "watched")
			require.NoError(t, err)
			finish := m.beginUpdate(0, "admitted")

			stop(m)
			m.awaitRefusal(0)
			_, err = kv.Put(ctx, "refused", 1)
			require.ErrorIs(t, err, paxoskv.ErrClosed)
			caller.Do(t, func(p *gen.ServerProcess) (etf.Term, error) {
				_, err = paxoskv.Servers{Node: m.Node(0).Name()}.Put("refused", 1).Call(p)
				return nil, nil
			})
			require.ErrorIs(t, err, paxoskv.ErrClosed)
			require.ErrorIs(t, expect.Receive(t, "the end of the wait", waiter), paxoskv.ErrClosed)
			for range events {
			}
			require.NoError(t, ctx.Err(), "the watch has not ended")
			require.NoError(t, finish())

			expect.Receive(t, "the end of the stop", kv.Done())
			_, err = m.Store(1).Get(ctx, "admitted")
			require.NoError(t, err)
			_, err = m.Store(1).Get(ctx, "refused")
			require.ErrorIs(t, err, paxoskv.ErrNotFound)
		})
	}
}

func TestMembersVoteUntilAnotherNodeHasFinishedItsRequests(t *testing.T) {
	t.Parallel()
	m := start(t, 0)
	finish := m.beginUpdate(2, "admitted")
	waitForLast := m.close(2)
	m.awaitRefusal(2)
	waitForOthers := m.close(0, 1)
	m.awaitLogged("need its vote", 2)
	require.NoError(t, finish())
	waitForLast()
	waitForOthers()
	require.NotContains(t, m.log.String(), "the handover timed out")
}

// slowSaver saves 1 in Terminate, once proceed is closed.
type slowSaver struct {
	gen.Server
	terminating, proceed chan struct{}
}

func (s *slowSaver) Terminate(p *gen.ServerProcess, _ string) {
	close(s.terminating)
	<-s.proceed
	_ = entity.Save(p, 1) // the test reads the record
}

// drainSlowly starts the stop of node 2, and returns when its entity runs Terminate.
func (m members) drainSlowly() (finish func()) {
	actor := &slowSaver{terminating: make(chan struct{}), proceed: make(chan struct{})}
	kind := entity.Kind{Name: "slow", Actor: actor, Shutdown: expect.Timeout}
	_, err := m.Node(2).Spawn("", gen.ProcessOptions{}, apptest.Supervisor(kind.Host()))
	require.NoError(m.t, err)
	expect.Eventually(m.t, "the entity starts", func() (bool, any) {
		_, err := kind.Start(apptest.Context(m.t), m.Node(2), "id")
		return err == nil, err
	})
	wait := m.close(2)
	expect.Receive(m.t, "the start of Terminate", actor.terminating)
	return func() {
		close(actor.proceed)
		wait()
	}
}

func TestEntitiesSaveWhenAllNodesStop(t *testing.T) {
	t.Parallel()
	m := start(t, expect.Timeout)
	finish := m.drainSlowly()
	wait := m.close(0, 1)
	m.awaitLogged("may still save", 2)
	finish()
	wait()

	m.Restart(0, 1, 2)
	record, err := m.Store(0).Get(apptest.Context(t), etf.Tuple{etf.Atom("paxos_kv_entity"), etf.Atom("slow"), []byte("id")})
	require.NoError(t, err)
	require.EqualValues(t, 1, record.Value.(etf.Tuple)[1])
}

func TestHostsMayDrainIfTheirFirstListingFails(t *testing.T) {
	t.Parallel()
	c := apptest.Cluster(t, 4)
	store := bucket.OfNode(c.Node(0))
	expect.Eventually(t, "a listing finds no host", func() bool {
		return !cleanstop.HostsMayDrain(apptest.Context(t), store)
	})
	c.Stop(2, 3) // the node still has a peer, but no quorum
	require.True(t, cleanstop.HostsMayDrain(apptest.Context(t), store))
}

func TestHandoverTimeoutBoundsTheWaitForAnotherNode(t *testing.T) {
	t.Parallel()
	m := start(t, time.Second)
	finish := m.drainSlowly()
	m.close(0, 1)()
	require.Contains(t, m.log.String(), "the handover timed out")
	m.Stop(2)
	finish()
}

// The confirmations of a member count only some time after its start.
func TestHolderOutlastsRestartsWithoutPause(t *testing.T) {
	t.Parallel()
	m := start(t, 0)
	lock, err := m.Store(0).Lock(apptest.Context(t), "lock")
	require.NoError(t, err)
	for _, i := range []int{1, 2, 1} {
		m.close(i)()
		m.Restart(i)
	}
	require.NoError(t, lock.Set(apptest.Context(t), "still held"))
	require.NoError(t, lock.Context().Err())
}
