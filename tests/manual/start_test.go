package manual_test

import (
	"bufio"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/ports"
	"github.com/paxoskv/paxoskv/tests/support/spawn"
)

// The steps of docs/start.md work from an empty directory: three programs share keys, one of them
// leads, and another takes over when the leader is killed.
func TestGoTutorialElectsLeader(t *testing.T) {
	top, err := filepath.Abs(root)
	require.NoError(t, err)
	steps := `git() { ln -s "$ROOT" "${2##*/}"; }` + "\n" // instead of a clone, what is being tested
	var program string
	for _, m := range fence.FindAllStringSubmatch(pages(t)["docs/start.md"], -1) {
		switch {
		case m[1] == "go" && program == "":
			program = m[2]
			steps += `echo "$PROGRAM" >main.go` + "\n"
		case m[1] == "go":
			program = strings.Replace(program, "\t<-ctx.Done()\n\treturn nil\n", m[2], 1)
		case m[1] == "sh" && !strings.Contains(m[2], "go run "):
			steps += m[2]
		}
	}
	// The module must be complete on its own. The workspace then lets the build reuse the compiled
	// store: see .ci/nested.
	steps += `go list -deps >/dev/null; go work init . "$ROOT"` + "\n"
	hello := filepath.Join(t.TempDir(), "hello")
	compile := exec.Command("bash", "-ec", steps+"go build -ldflags=-w -o "+hello)
	compile.Dir, compile.Env = t.TempDir(), append(os.Environ(), "ROOT="+top, "PROGRAM="+program)
	out, err := compile.CombinedOutput()
	require.NoError(t, err, "%s", out)

	t.Parallel() // after the build, which would delay the nodes of other tests
	mapper := fmt.Sprint("ERL_EPMD_PORT=", ports.One(t))
	nodes, lines := make(map[string]*spawn.Process), make(chan string, 1000)
	start := func(names ...string) {
		p, err := spawn.Start(spawn.Main(), &spawn.Logs{}, hello, names, []string{mapper})
		require.NoError(t, err)
		t.Cleanup(p.Kill)
		go func() {
			for s := bufio.NewScanner(p.Out); s.Scan(); {
				lines <- s.Text()
			}
		}()
		nodes[names[0]] = p
	}
	all := []string{"a@127.0.0.1", "b@127.0.0.1", "c@127.0.0.1"}
	for range all {
		start(all...)
		all = append(all[1:], all[0])
	}
	for listed := make(map[string]bool); len(listed) < len(all); {
		if key, _, isEntry := strings.Cut(expect.Receive(t, "the keys", lines), " = "); isEntry {
			require.Contains(t, all, strings.TrimPrefix(key, "started/"))
			listed[key] = true
		}
	}
	first, token := nextLeader(t, lines, 0)
	nodes[first].Kill()
	second, token := nextLeader(t, lines, token)
	nodes[second].Kill()
	start(append([]string{first}, all...)...)
	start(append([]string{second}, all...)...)
	nextLeader(t, lines, token)
}

// nextLeader waits until somebody leads with a higher token.
func nextLeader(t *testing.T, lines <-chan string, last uint64) (name string, token uint64) {
	t.Helper()
	for patience := time.After(time.Minute); ; {
		select {
		case line := <-lines:
			if n, _ := fmt.Sscanf(line, "%s leads, with fencing token %d", &name, &token); n == 2 && token > last {
				return name, token
			}
		case <-patience:
			require.FailNow(t, "nobody leads")
		}
	}
}
