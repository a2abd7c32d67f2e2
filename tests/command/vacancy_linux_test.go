package command

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/parts"
	"github.com/paxoskv/paxoskv/tests/support/spawn"
)

// placeholderID matches the incarnation of a placeholder, in decimal and in base 36.
const placeholderID = `9223372036854775807|1y2p0ij32e8e7`

// A member stays down while the others erase long keys on small volumes.
func TestCommandsExplainVacatedSeat(t *testing.T) {
	parts.Long(t)
	parts.Need(t, parts.Network)
	t.Parallel()
	root, volumes := t.TempDir(), make(map[int]spawn.Starter)
	for number := 1; number <= 3; number++ {
		volumes[number] = cluster.MountVolume(t, root, 16)
	}
	c, nodes := cluster.Start(t, 3, cluster.Setup{Disk: root,
		Machine: func(number int) (string, spawn.Starter) { return "127.0.0.1", volumes[number] }})
	doctor := func(args ...string) string {
		out, _, _ := cluster.Command{Cookie: c.Cookie()}.Run(t, append(append([]string{"doctor"}, args...), cluster.Addresses(c, 1, 2, 3)...)...)
		require.NotRegexp(t, placeholderID+"|restarted", out)
		return out
	}
	awaitFinding := func(pattern string) {
		t.Helper()
		expect.Eventually(t, "the doctor reports "+pattern, func() (bool, any) {
			out := doctor()
			return regexp.MustCompile(pattern).MatchString(out), out
		})
	}
	erased := 0
	erase := func() {
		key := fmt.Sprint(erased, strings.Repeat("k", 50_000))
		entry := cluster.Put(t, nodes[0], key, "v", cluster.Options{Mutable: true})
		require.NoError(t, nodes[0].Delete(key, entry.Rev))
		erased++
	}

	nodes[2].Kill()
	erase()
	awaitFinding(`node3@\S+ is not running.* 1 tombstone waits for it.* no further failure.* vacate its seat`)
	for range 50 { // more than an eighth of the volume
		erase()
	}
	awaitFinding(`node3@\S+ is not running.*\n.*the seat of node3@\S+ was vacated.* still needs 2 of 3`)
	require.Contains(t, doctor("--json"), `"vacated": true`)
	require.Regexp(t, `node3@\S+ +away`, cluster.OnFirst(t, c, 0, "", "members"))
	require.Regexp(t, ` 3 +3 +true`, cluster.OnFirst(t, c, 0, "", "status"))

	nodes[1].Kill()
	nodes[2] = nodes[2].Restart()
	awaitFinding(`no quorum.* node3@\S+ has returned \(its seat was vacated\)\. Start node2@\S+ again`)
	nodes[1] = nodes[1].Restart()
	c.WaitReady(nodes...)
	require.Contains(t, doctor("--wait"), "all is well")
}
