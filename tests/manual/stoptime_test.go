package manual_test

import (
	"os"
	"path/filepath"
	"regexp"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/node/driver"
)

// A clean stop takes up to about 7 s more than the handover timeout, and 10 s more with entities.
// The rest is for a busy machine.
const stopAllowance = driver.DefaultHandoverTimeout + 25*time.Second

func TestDeploymentsAllowForCleanStop(t *testing.T) {
	for path, setting := range map[string]string{
		"deploy/kubernetes/base/statefulset.yaml": `(?m)^      terminationGracePeriodSeconds: (\d+)`,
		"deploy/systemd/paxoskv.service":          `(?m)^TimeoutStopSec=(\d+)$`,
		"docs/guides/entities.md":                 `allow (\d+) s before SIGKILL`,
		"docs/operating/kubernetes.md":            "`terminationGracePeriodSeconds` of at least (\\d+)",
		"docs/operating/restart.md":               `Allow (\d+) s before SIGKILL`,
	} {
		text, err := os.ReadFile(filepath.Join(root, path))
		require.NoError(t, err)
		match := regexp.MustCompile(setting).FindSubmatch(text)
		require.NotNil(t, match, "%s sets no time limit for a stop", path)
		limit, err := time.ParseDuration(string(match[1]) + "s")
		require.NoError(t, err)
		require.GreaterOrEqual(t, limit, stopAllowance, path)
	}
}
