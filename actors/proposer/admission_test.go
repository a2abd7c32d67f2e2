package proposer_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/app"
	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/serve/request"
	"github.com/paxoskv/paxoskv/paxoskvtest"
	"github.com/paxoskv/paxoskv/sup"
	"github.com/paxoskv/paxoskv/term"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

// admitted is the number of small requests that fit into the limits of startLimited.
const admitted = 15

func startLimited(t *testing.T, nodes int) *paxoskvtest.Cluster {
	limits := paxoskv.Limits{Key: 1 << 10, Value: 1 << 10, Ties: 4, UnderWay: (admitted + 1) * 4 << 10}
	return apptest.ClusterWith(t, nodes, paxoskvtest.Options{Store: app.Options{Limits: limits},
		Buckets: map[string]sup.BucketOptions{"jobs": {Emptiable: true}}})
}

// Updates that queue behind a slow one count against the limit, and those that were admitted
// succeed.
func TestQueuedUpdatesAreAdmitted(t *testing.T) {
	kv, ctx := startLimited(t, 1).Store(0), apptest.Context(t)
	lease, err := kv.Put(ctx, "k", 0, paxoskv.TTL(time.Hour))
	require.NoError(t, err)
	lock, err := kv.Lock(ctx, "lock")
	require.NoError(t, err)
	const queued = 100
	running, resume, results := make(chan struct{}), make(chan struct{}), make(chan error, queued+1)
	go func() {
		_, err := kv.Update(ctx, "k", func(paxoskv.Entry) (any, error) {
			close(running)
			<-resume
			return 1, nil
		})
		results <- err
	}()
	expect.Receive(t, "the first update", running)
	for i := range queued {
		go func() {
			var err error
			if i%2 == 0 {
				_, err = kv.RenewFor(ctx, lease, 2*time.Hour)
			} else {
				_, err = kv.Update(ctx, "k", func(paxoskv.Entry) (any, error) { return 2, nil })
			}
			results <- err
		}()
	}
	for range queued + 1 - admitted {
		require.ErrorIs(t, expect.Receive(t, "a rejection", results), paxoskv.ErrBusy)
	}
	require.ErrorIs(t, lock.Set(ctx, 1), paxoskv.ErrBusy)
	close(resume)
	for range admitted {
		require.NoError(t, expect.Receive(t, "a result", results))
	}
	require.NoError(t, lock.Set(ctx, 1))
}

// isCaller reports whether p is the temporary process of ergoext.Call.
func isCaller(p gen.Process) bool { return fmt.Sprintf("%T", p.Behavior()) == "*ergoext.caller" }

// Every request that waits for a quorum in a goroutine is rejected beyond the limit.
func TestWaitingRequestsAreAdmitted(t *testing.T) {
	rev := request.RevTerm(paxos.Rev{Counter: 1, Proposer: paxos.NodeID{Name: "a@h", Incarnation: 1}})
	long := etf.List{etf.Tuple{etf.Atom("timeout"), 60_000}}
	jobs := append(etf.List{option("bucket", etf.Atom("jobs"))}, long...)
	for name, args := range map[etf.Atom][]etf.Term{
		"renew": {"k", rev, 1, long}, "release": {"k", rev, long}, "unlock": {"k", etf.Atom("any"), long}, "unregister": {"k", long},
		"delete_key": {"k", long},
		"commit":     {etf.List{step("delete", "k")}, long}, "pause_commits": {[]byte("id"), long}, "resume_commits": {[]byte("id"), long},
		"empty": {jobs}, "generation": {jobs}, "register": {"k", etf.Atom("self"), long},
		"config": {"k", etf.Atom("none"), append(long, etf.Atom("wait"))},
	} {
		t.Run(string(name), func(t *testing.T) {
			t.Parallel()
			cluster := startLimited(t, 2)
			cluster.Stop(1)
			c := newLockClient(t, cluster.Node(0), cluster.Node(0))
			if name == "register" {
				args[1] = c.Self()
			}
			// The callers exit with the test. A reply during that exit would be a race in ergo, so
			// the store stops afterwards.
			t.Cleanup(func() {
				expect.Eventually(t, "the exit of the callers", func() bool { return !slices.ContainsFunc(cluster.Node(0).ProcessList(), isCaller) })
			})
			const sent = 3 * admitted
			replies := make(chan etf.Term, sent)
			for range sent {
				reply := c.send(name, args...)
				go func() {
					select {
					case r := <-reply:
						replies <- r
					case <-t.Context().Done():
					}
				}()
			}
			for range sent - admitted {
				require.Equal(t, "{error,busy}", term.Format(expect.Receive(t, "a rejection", replies)))
			}
			if name == "config" || name == "commit" { // one has a budget of its own, and the other leaves room for a smaller request
				return
			}
			connect := etf.Tuple{etf.Atom("connect"), etf.Atom(cluster.Node(1).Name())}
			require.Equal(t, "{error,busy}", term.Format(c.Ask(t, driver.ClusterName, connect)), "it shares the limit")
		})
	}
}

func TestLockThatCanNeverBeAdmittedIsTooLarge(t *testing.T) {
	cluster := startLimited(t, 1)
	value, err := term.Encode(make([]byte, 1<<20))
	require.NoError(t, err)
	c := newLockClient(t, cluster.Node(0), cluster.Node(0))
	reply := c.send("lock", "k", etf.List{option("value", term.Raw(value))})
	require.Equal(t, "{error,too_large}", term.Format(expect.Receive(t, "the reply", reply)))
}
