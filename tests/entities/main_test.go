package entities

import (
	"log/slog"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/app"
	"github.com/paxoskv/paxoskv/paxoskvtest"
	"github.com/paxoskv/paxoskv/sup"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/beam"
	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/erlclient"
	"github.com/paxoskv/paxoskv/tests/support/parts"
	"github.com/paxoskv/paxoskv/tests/support/spawn"
)

func TestMain(m *testing.M) {
	// On a loaded machine, a VM whose schedulers spin and yield takes a minute to start.
	_ = os.Setenv("ERL_FLAGS", "+S 1 +sbwt none +sbwtdcpu none +sbwtdio none") // the name is valid
	cluster.Main(m)
}

// members is the size of each cluster. The first member never fails.
const members = 3

// storeLimits are low, so that the scenarios can reach them. UnderWay leaves room for all that run
// together, whose own reads would otherwise get busy.
var storeLimits = paxoskv.Limits{Key: 4 << 10, Value: 64 << 10, Ties: 4, UnderWay: 16 << 20}

var otp25, otp27 = beam.All()[0], beam.All()[1]

// runtime starts a node. index is the member that a Go node is.
type runtime func(t *testing.T, s store, name string, index int) driver

func golang(t *testing.T, s store, _ string, index int) driver { return s.goMember(t, index) }

func erlang(t *testing.T, s store, name string, _ int) driver {
	return s.startErlang(t, otp27, erlclient.Source, name)
}

func erlangDayAhead(t *testing.T, s store, name string, _ int) driver {
	return s.startWithWrongClock(t, name, 24*time.Hour)
}

func erlangDayBehind(t *testing.T, s store, name string, _ int) driver {
	return s.startWithWrongClock(t, name, -24*time.Hour)
}

// TestScenarios runs all scenarios with each assignment of runtimes to their nodes. In the mixed
// ones, every request crosses from one runtime to the other, and so does the state of every entity
// that moves. Wrong clocks must make no difference.
func TestScenarios(t *testing.T) {
	t.Parallel()
	for name, assigned := range map[string]struct{ a, b, caller runtime }{
		"Go":           {golang, golang, golang},
		"Erlang":       {erlangDayBehind, erlang, erlangDayAhead},
		"Go to Erlang": {golang, erlangDayAhead, erlangDayBehind},
		"Erlang to Go": {erlang, golang, golang},
	} {
		t.Run(name, func(t *testing.T) {
			if name != "Go" {
				beam.Need(t, beam.Erlang)
			}
			if name != "Go" && name != "Erlang" {
				parts.MixedHosts.SkipIfOmitted(t)
			}
			parts.Long(t)
			t.Parallel()
			s := startStore(t)
			nodes := scene{store: s.Store(0), cluster: s.Cluster,
				caller: assigned.caller(t, s, "caller", 0), a: assigned.a(t, s, "a", 1), b: assigned.b(t, s, "b", 2)}
			play(t, nodes, slices.Concat(lifecycleScenarios, storeScenarios, moveScenarios, plannedScenarios, singletonScenarios, deleteScenarios,
				commitScenarios))
			playTogether(t, nodes, slices.Concat(alarmScenarios, wakeScenarios, versionScenarios, admissionScenarios,
				stuckScenarios, activityScenarios))
			playTogether(t, nodes, slices.Concat(drainScenarios, storedCastScenarios, keyedScenarios, messageScenarios))
			play(t, nodes, failureScenarios)
		})
	}
}

// store is a cluster in the test's process, with the port of an EPMD through which Erlang nodes
// find each other.
type store struct {
	*paxoskvtest.Cluster
	epmd uint16
	log  *spawn.Logs
}

// emptiable is a bucket of each store.
const emptiable = "jobs"

func startStore(t *testing.T) store { return startStoreIn(t, "") }

// startStoreIn starts a store with a data directory. It does not print the log, because the
// scenarios make hosts log errors.
func startStoreIn(t *testing.T, dir string) store { return startStoreWith(t, dir, storeLimits) }

func startStoreWith(t *testing.T, dir string, limits paxoskv.Limits) store {
	log := new(spawn.Logs)
	o := paxoskvtest.Options{Store: app.Options{Logger: slog.New(slog.NewTextHandler(log, nil)), Limits: limits, DataDir: dir},
		Buckets: map[string]sup.BucketOptions{emptiable: {Emptiable: true}}}
	return store{apptest.ClusterWith(t, members, o), cluster.New(t, cluster.Setup{EPMD: true}).EPMDPort(), log}
}

func (s store) goMember(t *testing.T, index int) *goDriver {
	g := newGoDriver(t, s.Node(index))
	g.cluster, g.index, g.log = s.Cluster, index, s.log
	return g
}
