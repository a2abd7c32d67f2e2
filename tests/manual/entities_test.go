package manual_test

import (
	"bufio"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/parts"
	"github.com/paxoskv/paxoskv/tests/support/ports"
	"github.com/paxoskv/paxoskv/tests/support/spawn"
)

// The program in docs/guides/ergo.md counts each visit once, and continues on another node when
// the entity's node is killed.
func TestErgoGuideEntitySurvivesItsNode(t *testing.T) {
	parts.Long(t)
	source, program := filepath.Join(t.TempDir(), "main.go"), filepath.Join(t.TempDir(), "visits")
	for _, b := range blocks(t, "go") {
		if b.page == "docs/guides/ergo.md" && strings.Contains(b.code, "func main()") {
			require.NoError(t, os.WriteFile(source, []byte(b.code), 0o600))
		}
	}
	compile := exec.Command("go", "build", "-ldflags=-w", "-o", program, source)
	compile.Dir = root
	out, err := compile.CombinedOutput()
	require.NoError(t, err, "%s", out)

	t.Parallel() // after the build, which would delay the nodes of other tests
	mapper := fmt.Sprint("ERL_EPMD_PORT=", ports.One(t))
	nodes, lines := make(map[string]*spawn.Process), make(chan string, 10_000)
	for _, name := range []string{"a@127.0.0.1", "b@127.0.0.1", "c@127.0.0.1"} {
		p, err := spawn.Start(spawn.Main(), &spawn.Logs{}, program, []string{name}, []string{mapper, "PAXOSKV_COOKIE=visits"})
		require.NoError(t, err)
		t.Cleanup(p.Kill)
		nodes[name] = p
		go func() {
			for s := bufio.NewScanner(p.Out); s.Scan(); {
				lines <- s.Text()
			}
		}()
	}
	counted := make(map[int]bool)
	// awaitVisit returns the node of the next visit that is not on a given one.
	awaitVisit := func(except string) (node string) {
		expect.Eventually(t, "a visit", func() (bool, any) {
			line, visit := expect.Receive(t, "a line", lines), 0
			if n, _ := fmt.Sscanf(line, "visit %d on %s <nil>", &visit, &node); n < 2 {
				return false, line
			}
			require.False(t, counted[visit], "counted twice: %s", line)
			counted[visit] = true
			return node != except, line
		})
		return node
	}
	var first string
	for range 12 { // by then all three are members
		first = awaitVisit("")
	}
	nodes[first].Kill()
	awaitVisit(first)
}
