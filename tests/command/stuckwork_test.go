package command

import (
	"errors"
	"fmt"
	"testing"

	"github.com/ergo-services/ergo/gen"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/dist"
	"github.com/paxoskv/paxoskv/entity"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

// The first run of the doctor finds the work, although nothing has made the node count its keys.
func TestDoctorReportsStuckWorkWithoutFailingOrWaiting(t *testing.T) {
	parts.Long(t)
	t.Parallel()
	c := apptest.Cluster(t, 1)
	attempts := make(chan struct{}, 100)
	updates := &entity.Type[int]{Kind: entity.Kind{Name: "updates"}, Repeatable: true, Alarm: func(*int, *entity.Context) error {
		attempts <- struct{}{}
		return errors.New("no \x1b[2Jimage\n")
	}}
	audits := &entity.Type[int]{Kind: entity.Kind{Name: "audits"}, Repeatable: true}
	audit := entity.Handle(audits, "audit", func(*int, *entity.Context, int) (int, error) { return 0, nil })
	begin := entity.Handle(updates, "begin", func(_ *int, c *entity.Context, _ int) (int, error) {
		c.SetAlarm(c.Now())
		audit.Post(c, "log", 0)
		return 0, nil
	})
	_, err := c.Node(0).Spawn("", gen.ProcessOptions{}, apptest.Supervisor(updates.Host()))
	require.NoError(t, err)
	_, err = begin(apptest.Context(t), c.Node(0), "d\xff", 0)
	require.NoError(t, err)
	for range 4 { // the third failure is stored before the fourth attempt
		expect.Receive(t, "an attempt", attempts)
	}

	at := fmt.Sprint(c.Node(0).Name(), ":", c.Node(0).Env(dist.EnvKey).(*dist.Wire).Port())
	for _, wait := range []string{"--wait=false", "--wait"} {
		out, errs, status := cluster.Command{Cookie: c.Cookie()}.Run(t, "doctor", wait, "--at", at, "--patience", "30s")
		require.Zero(t, status, out+errs)
		require.Regexp(t, `warning: the kind audits has no host.*"log"`, out)
		require.Regexp(t, `warning: alarms of updates .*"d\\xff".*no \\x1b\[2Jimage\\n.*updates --failing.*updates --retry`, out)
		require.NotContains(t, out, "all is well")
	}
}
