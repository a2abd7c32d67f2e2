package nodes

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/lan"
	"github.com/paxoskv/paxoskv/tests/support/spawn"
)

// hosts are machines with an /etc/hosts each, and no DNS.
type hosts struct {
	t     *testing.T
	lan   *lan.LAN
	files []string
}

func newHosts(t *testing.T, n int) *hosts {
	l, err := lan.New(n, 1)
	require.NoError(t, err)
	t.Cleanup(l.Close)
	h := &hosts{t: t, lan: l}
	for i := range n {
		h.files = append(h.files, filepath.Join(t.TempDir(), fmt.Sprint("hosts", i)))
		h.know(i)
	}
	return h
}

// know sets what a machine finds in /etc/hosts: lines such as "127.0.1.1 alpha". Number i in
// brackets is the address of machine i, as in "[1] beta".
func (h *hosts) know(machine int, lines ...string) {
	text := "127.0.0.1 localhost\n" + strings.Join(lines, "\n") + "\n"
	for i := range h.lan.Len() {
		text = strings.ReplaceAll(text, fmt.Sprintf("[%d]", i), h.lan.Machine(i).Addr.String())
	}
	require.NoError(h.t, os.WriteFile(h.files[machine], []byte(text), 0o600))
}

// run starts the program on a machine.
func (h *hosts) run(machine int, args ...string) *spawn.Process {
	h.t.Helper()
	enter := []string{"--mount", "sh", "-ec", `mount --bind "$1" /etc/hosts; shift; exec "$@"`, "machine", h.files[machine], cluster.Program(h.t)}
	p, err := spawn.Start(h.lan.Machine(machine).In, &spawn.Logs{}, "/usr/bin/unshare", append(enter, args...),
		[]string{"PAXOSKV_COOKIE=hosts", "HOME=" + os.TempDir()})
	require.NoError(h.t, err)
	h.t.Cleanup(p.Kill)
	return p
}

// serve starts an in-memory node on a machine.
func (h *hosts) serve(machine int, name string, flags ...string) *spawn.Process {
	h.t.Helper()
	return h.run(machine, append([]string{name, "--in-memory", "--no-shell"}, flags...)...)
}

// healthy waits until the doctor of a machine finds nothing, and there are so many nodes.
func (h *hosts) healthy(machine, nodes int, at string) {
	h.t.Helper()
	expect.Eventually(h.t, "the doctor to find nothing", func() (bool, any) {
		p := h.run(machine, "doctor", at)
		out, err := io.ReadAll(p.Out)
		require.NoError(h.t, err)
		return strings.Contains(string(out), fmt.Sprintf("all is well: %d node", nodes)), string(out) + p.Logs.String()
	})
}
