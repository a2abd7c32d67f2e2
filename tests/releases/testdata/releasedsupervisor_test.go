package sup_test

import (
	"bufio"
	"os"
	"testing"

	"github.com/ergo-services/ergo/gen"
	"github.com/ergo-services/ergo/node"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/app"
	"github.com/paxoskv/paxoskv/dist"
	"github.com/paxoskv/paxoskv/sup"
)

// TestReleasedSupervisor is compiled with a release. It runs a cluster of one, and starts or stops
// a supervisor with EndsWithLast for each line of its input.
func TestReleasedSupervisor(t *testing.T) {
	options := node.Options{Applications: []gen.ApplicationBehavior{app.New(app.Options{Size: 1})}}
	options.System.DisableAnonMetrics = true
	_, n, err := dist.Start(t.Context(), os.Getenv("NAME"), options,
		dist.Options{Cookie: os.Getenv("COOKIE"), Listen: os.Getenv("LISTEN"), EPMD: dist.EPMD{Off: true}})
	require.NoError(t, err)
	defer n.Stop()
	var supervisor gen.Process
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		if lines.Text() == "start" {
			supervisor, err = n.Spawn("", gen.ProcessOptions{}, sup.BucketWith("jobs", sup.BucketOptions{EndsWithLast: true}))
		} else {
			err = supervisor.Exit("shutdown")
		}
		require.NoError(t, err)
	}
}
