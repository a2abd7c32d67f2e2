package entity_test

import (
	"crypto/md5"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	"github.com/ergo-services/ergo/node"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/app"
	"github.com/paxoskv/paxoskv/entity"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
	"github.com/paxoskv/paxoskv/paxoskvtest"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

// shares returns how many ids belong on each of some nodes, by the rule of
// docs/internals/entities.md.
func shares(ids []string, nodes ...int) map[int]int {
	counts := make(map[int]int)
	for _, id := range ids {
		best, highest := 0, ""
		for _, i := range nodes {
			if score := md5.Sum(fmt.Appendf(nil, "node%d@127.0.0.1\x00%s", i, id)); string(score[:]) > highest {
				best, highest = i, string(score[:])
			}
		}
		counts[best]++
	}
	return counts
}

// idOfSecondHost returns an id that moves from node 0 when node 1 joins.
func idOfSecondHost() string {
	all := ids(20)
	return all[slices.IndexFunc(all, func(id string) bool { return shares([]string{id}, 0, 1)[1] == 1 })]
}

func awaitShares(t *testing.T, actor *counter, want map[int]int) {
	t.Helper()
	expect.Eventually(t, fmt.Sprint("the nodes run ", want), func() (bool, any) {
		got := actor.byNode()
		return assert.ObjectsAreEqual(want, got), got
	})
}

func TestEntitiesMoveWithTheirStateOnJoinAndDrain(t *testing.T) {
	t.Parallel()
	actor, all := new(counter), ids(300)
	f := startWith(t, 3, entity.Kind{Actor: actor, Remember: true}, paxoskvtest.Options{})
	first := f.host(0, f.Kind)
	f.host(1, f.Kind)
	f.awaitHosts(0, 2)
	f.awaitHosts(1, 2)
	for _, id := range all {
		f.call(1, id, bump) // only Terminate saves it
	}
	awaitShares(t, actor, shares(all, 0, 1))

	f.host(2, f.Kind)
	joined := shares(all, 0, 1, 2)
	awaitShares(t, actor, joined)
	require.InDelta(t, 100, joined[2], 25)
	require.Equal(t, len(all)+joined[2], actor.started(), "only the share of the new host has moved")
	require.EqualValues(t, joined[2], f.stats(0).Entities.Of(f.Name).Moves.Load()+f.stats(1).Entities.Of(f.Name).Moves.Load())

	require.NoError(t, first.Exit("shutdown"))
	awaitShares(t, actor, shares(all, 1, 2))
	for _, id := range all {
		require.Equal(t, 1, f.call(2, id, get))
	}
}

func TestRememberedEntitiesRunAgainAfterKill(t *testing.T) {
	t.Parallel()
	actor, all := new(counter), ids(90)
	f := start(t, 3, entity.Kind{Actor: actor, Remember: true})
	for _, id := range all {
		f.call(1, id, add)
	}
	f.Stop(0)
	awaitShares(t, actor, shares(all, 1, 2))
	f.Restart(0)
	awaitShares(t, actor, shares(all, 0, 1, 2))
	for _, id := range all {
		require.Equal(t, 1, f.call(0, id, get))
	}
}

// The host of this instance still holds its key, so only the rev of the record protects the state.
func TestSaveFailsAfterRecordHasChanged(t *testing.T) {
	t.Parallel()
	f := start(t, 1, entity.Kind{Actor: new(counter)})
	f.call(0, "alice", add)
	_, err := f.Store(0).Update(t.Context(), f.key("alice"), func(paxoskv.Entry) (any, error) {
		return etf.Tuple{etf.Atom("idle"), 40}, nil
	})
	require.NoError(t, err)
	require.ErrorIs(t, f.send(0, "alice", add), paxoskv.ErrIndeterminate)
	require.Equal(t, 41, f.call(0, "alice", add))
	require.EqualValues(t, 1, f.stats(0).Entities.Of(f.Name).FailedSaves.Load())
	f.log.await(t, "save failed")
}

func TestRestoredEntityStartsWithoutRequest(t *testing.T) {
	t.Parallel()
	actor := new(counter)
	f := start(t, 1, entity.Kind{Actor: actor, Remember: true})
	f.call(0, "bob", get)
	formerHost := etf.Tuple{etf.Pid{Node: "former@127.0.0.1", ID: 1, Creation: 1}, 5}
	for id, owner := range map[string]etf.Term{"alice": formerHost, "carol": etf.Atom("idle")} {
		_, err := f.Store(0).Put(t.Context(), f.key(id), etf.Tuple{owner, 7}, paxoskv.Mutable())
		require.NoError(t, err)
	}
	_, err := f.Store(0).Set(t.Context(), entitykey.IndexKey(etf.Atom(f.Name)), entitykey.Stale)
	require.NoError(t, err)
	expect.Eventually(t, "alice starts", func() bool { return actor.started() == 2 })
	require.Equal(t, 7, f.call(0, "alice", get))
	require.Equal(t, 2, actor.started())
}

// The callers run on a spare, which learns of changes late.
func TestNoCallFailsDuringRollingDeploy(t *testing.T) {
	parts.Long(t)
	t.Parallel()
	kind, all := entity.Kind{Name: "counters", Actor: new(counter)}, ids(40)
	f := startWith(t, 4, kind, paxoskvtest.Options{Store: app.Options{Size: 3}, Node: func(i int, o *node.Options) {
		hosted := kind
		if i == 3 {
			hosted.Actor = nil
		}
		o.Applications = append(o.Applications, apptest.Application("mine", apptest.Supervisor(hosted.Host())))
	}})
	var callers sync.WaitGroup
	var over atomic.Bool
	defer callers.Wait()
	defer over.Store(true)
	for _, id := range all {
		callers.Go(func() {
			for want := 1; !over.Load(); want++ {
				n, err := f.try(3, id, bump)
				if !assert.NoError(t, err) || !assert.Equal(t, want, n, id) {
					return
				}
				time.Sleep(2 * time.Millisecond)
			}
		})
	}
	for i := range 3 {
		f.awaitHosts(3, 3)
		require.NoError(t, f.Store(i).Close())
		f.Restart(i)
		time.Sleep(2500 * time.Millisecond) // the pace of the deploy; a faster one counts as a loss of the host keys
	}
}

func TestInstanceMaySaveAfterLossOfHostKey(t *testing.T) {
	t.Parallel()
	f := start(t, 1, entity.Kind{Actor: new(counter)})
	// It has only half a second, so a slow machine may need several attempts.
	expect.Eventually(t, "Terminate saves", func() bool {
		n, first := f.call(0, "alice", bump), f.pid(0, "alice")
		for e, err := range f.Store(0).WithPrefix(etf.Tuple{etf.Atom("paxos_kv_entity_host")}).Keys(t.Context()) {
			require.NoError(t, err)
			require.NoError(t, f.Store(0).Delete(t.Context(), e))
		}
		expect.Eventually(t, "the next instance", func() bool { return f.pid(0, "alice") != first })
		return f.call(0, "alice", get) == n
	})
}

func TestDrainLogsWhatItAbandons(t *testing.T) {
	t.Parallel()
	g := newGate(t)
	f := start(t, 3, entity.Kind{Shutdown: 500 * time.Millisecond, Actor: &counter{terminate: func(p *gen.ServerProcess, _ string) {
		if p.State.(*count).unsaved {
			g.pass()
		}
	}}})
	id := f.idOn(0)
	f.call(0, id, add)
	f.call(0, id, bump)
	require.NoError(t, f.Store(0).Close())
	f.log.await(t, fmt.Sprintf("abandoned=1 ids=[%s]", id))
	f.awaitHosts(1, 2)
	require.Equal(t, 1, f.call(1, id, get))
}
