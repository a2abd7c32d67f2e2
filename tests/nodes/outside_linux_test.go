package nodes

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/cluster"
)

// loopback is an address and a port of 127.0.0.1 in the kernel's tables, in which an IPv6 socket
// may have it, too.
var loopback = regexp.MustCompile(`^(0{16}FFFF0000)?0100007F:`)

// All sockets of the program's nodes are on loopback.
func TestNodesStayOnLoopback(t *testing.T) {
	t.Parallel()
	for _, s := range cluster.StartShells(t, cluster.New(t, cluster.Setup{}), 1, 2, 3) {
		proc, count := fmt.Sprintf("/proc/%d/", s.Cmd.Process.Pid), 0
		fds, err := filepath.Glob(proc + "fd/*")
		require.NoError(t, err)
		ours := map[string]bool{}
		for _, fd := range fds {
			if target, err := os.Readlink(fd); err == nil {
				ours[strings.Trim(target, "socket:[]")] = true
			}
		}
		for _, table := range []string{"tcp", "tcp6", "udp", "udp6"} {
			text, err := os.ReadFile(proc + "net/" + table)
			require.NoError(t, err)
			for line := range strings.Lines(string(text)) {
				if fields := strings.Fields(line); len(fields) > 9 && ours[fields[9]] {
					require.Regexp(t, loopback, fields[1], line)
					require.True(t, loopback.MatchString(fields[2]) || strings.HasSuffix(fields[2], ":0000"), line) // a listener has no other end
					count++
				}
			}
		}
		require.GreaterOrEqual(t, count, 3, "a listener and two links")
	}
}
