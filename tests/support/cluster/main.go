package cluster

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/base/ergoext"
	"github.com/paxoskv/paxoskv/tests/support/agent"
	"github.com/paxoskv/paxoskv/tests/support/cache"
	"github.com/paxoskv/paxoskv/tests/support/parts"
	"github.com/paxoskv/paxoskv/tests/support/repo"
)

// Main implements TestMain for packages that start clusters. The test binary is also the executable
// of agent nodes.
func Main(m *testing.M) {
	agent.Main()
	status := m.Run()
	if dir := built.dir; dir != "" {
		_ = os.RemoveAll(dir)
	}
	os.Exit(status)
}

// built caches the build of cmd/node for all tests.
var built struct {
	once sync.Once
	dir  string
	err  error
}

// Program returns the path of cmd/node, built with the race detector if the tests are.
// "make test" skips tests that need it, because building it takes as long as many tests.
func Program(t testing.TB) string {
	t.Helper()
	parts.Long(t)
	built.once.Do(func() {
		built.dir, built.err = os.MkdirTemp("", "paxoskv-tests")
		if built.err != nil {
			return
		}
		built.err = buildProgram(filepath.Join(built.dir, "node"))
	})
	require.NoError(t, built.err)
	return filepath.Join(built.dir, "node")
}

// buildProgram builds cmd/node in the cache, where "go build" links it only if it is out of date.
// It then makes a copy, which no later build changes while the tests run.
func buildProgram(to string) error {
	race := fmt.Sprint("-race=", ergoext.Racing)
	return cache.Locked(cache.Key("node", repo.Path("."), race), func(path string) error {
		out, err := exec.Command("go", "build", "-C", repo.Path("."), race, "-ldflags=-w", "-o", path, "./cmd/node").CombinedOutput()
		if err != nil {
			return fmt.Errorf("go build: %w: %s", err, out)
		}
		// A separate process copies it. A child that this process forked meanwhile would inherit
		// the open file, and starting the copy would fail with ETXTBSY.
		if out, err := exec.Command("cp", path, to).CombinedOutput(); err != nil {
			return fmt.Errorf("copying cmd/node: %w: %s", err, out)
		}
		return nil
	})
}
