package entities

import (
	"io"
	"log/slog"
	"slices"
	"testing"
	"time"

	"github.com/ergo-services/ergo/gen"
	"github.com/ergo-services/ergo/node"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/app"
	"github.com/paxoskv/paxoskv/dist"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/tests/support/erlclient"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

// memberEnv is the environment variable with the memberConfig of a child process.
const memberEnv = "PAXOSKV_TEST_MEMBER"

// memberConfig describes a Go node that finds the others through EPMD.
type memberConfig struct {
	Name, Cookie string
	EPMD         uint16
	Peers        []string
}

func startMember(t *testing.T, c memberConfig, logs io.Writer) *goDriver {
	log := slog.New(slog.NewTextHandler(logs, nil)).With("on", c.Name)
	o := node.Options{Applications: []gen.ApplicationBehavior{app.New(app.Options{InMemory: true, Logger: log})}}
	o.System.DisableAnonMetrics = true
	_, n, err := dist.Start(t.Context(), c.Name, o, dist.Options{Cookie: c.Cookie, Connect: c.Peers,
		EPMD: dist.EPMD{Port: c.EPMD, NoServe: true}, Silence: erlclient.PatientSilence, Log: log})
	require.NoError(t, err)
	t.Cleanup(n.Stop)
	return newGoDriver(t, n)
}

// awaitMembers waits until a node is connected to all members, and votes if it is one.
func awaitMembers(g *goDriver) {
	expect.Eventually(g.t, g.name()+" has joined", func() (bool, any) {
		store := bucket.OfNode(g.node)
		c := store.ClusterInfo()
		_, _, voting := store.Driver.Membership()
		return c.Quorum && len(c.Members) == members && (voting || !slices.Contains(c.Seats, g.name())), c
	})
}

// Arguments are those of any method of a driver in a child process.
type Arguments struct {
	Kind, ID, Message    string
	Op                   operation
	Point                point
	Timeout, Shutdown    time.Duration
	Limit                int
	On, Remember, Alarms bool
}

// Results are what such a method returns.
type Results struct {
	Text  string
	Count int
}
