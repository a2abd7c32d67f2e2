package manual_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/parts"
)

// At the log level debug, systemd-analyze prints a unit with all dependencies that systemd adds.
func TestBootDoesNotWaitForQuorum(t *testing.T) {
	parts.Need(t, parts.Deploy)
	units := t.TempDir()
	unit := regexp.MustCompile(`(?m)^ExecStart=.*`).ReplaceAllString(read(t, "deploy/systemd/paxoskv.service"), "ExecStart=/bin/true")
	write(t, filepath.Join(units, "paxoskv.service"), unit, 0o644)
	wants := filepath.Join(units, "multi-user.target.wants")
	require.NoError(t, os.Mkdir(wants, 0o755))
	require.NoError(t, os.Symlink("../paxoskv.service", filepath.Join(wants, "paxoskv.service")))

	analyze := exec.Command("systemd-analyze", "verify", "--man=no", "multi-user.target", "paxoskv.service")
	analyze.Env = append(os.Environ(), "SYSTEMD_UNIT_PATH="+units+":", "SYSTEMD_LOG_LEVEL=debug")
	out, _ := analyze.Output() // the machine's own units may have errors
	_, service, _ := strings.Cut(string(out), "Unit paxoskv.service:")
	dependencies := regexp.MustCompile(`\w+: \S+\.target`).FindAllString(service, -1)
	require.Subset(t, dependencies, []string{"WantedBy: multi-user.target", "After: basic.target",
		"After: network-online.target", "Conflicts: shutdown.target", "Before: shutdown.target"})
	require.NotContains(t, dependencies, "Before: multi-user.target")
}
