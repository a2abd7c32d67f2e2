package manual_test

import (
	"bufio"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/ports"
	"github.com/paxoskv/paxoskv/tests/support/spawn"
)

// The steps of docs/start.md work from an empty directory: three programs share keys, one of them
// leads, and another takes over when the leader is killed, and continues the count of an entity.
func TestGoTutorialElectsLeader(t *testing.T) {
	top, err := filepath.Abs(root)
	require.NoError(t, err)
	steps := `git() { ln -s "$ROOT" "${2##*/}"; }` + "\n" // instead of a clone, what is being tested
	var code []string
	for _, m := range fence.FindAllStringSubmatch(pages(t)["docs/start.md"], -1) {
		switch {
		case m[1] == "go" && code == nil:
			code = append(code, m[2])
			steps += `echo "$FIRST" >main.go` + "\n"
		case m[1] == "go":
			code = append(code, m[2])
		case m[1] == "sh" && strings.Contains(m[2], "go mod "):
			steps += m[2]
		}
	}
	program, counter := finishTutorial(t, code)
	require.NotContains(t, program+counter, "ergo")
	steps += `echo "$PROGRAM" >main.go; echo "$COUNTER" >counter.go` + "\n"
	// The module must be complete on its own. The workspace then lets the build reuse the compiled
	// store: see .ci/nested.
	steps += `go list -deps >/dev/null; go work init . "$ROOT"` + "\n"
	hello := filepath.Join(t.TempDir(), "hello")
	compile := exec.Command("bash", "-ec", steps+"go build -ldflags=-w -o "+hello)
	compile.Dir, compile.Env = t.TempDir(), append(os.Environ(), "ROOT="+top, "FIRST="+code[0], "PROGRAM="+program, "COUNTER="+counter)
	out, err := compile.CombinedOutput()
	require.NoError(t, err, "%s", out)

	t.Parallel() // after the build, which would delay the nodes of other tests
	mapper := fmt.Sprint("ERL_EPMD_PORT=", ports.One(t))
	home := "HOME=" + t.TempDir() // for the cookie file
	nodes, lines := make(map[string]*spawn.Process), make(chan string, 1000)
	start := func(names ...string) {
		p, err := spawn.Start(spawn.Main(), &spawn.Logs{}, hello, names, []string{mapper, home})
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
	before := nextTick(t, lines, "")
	nodes[first].Kill()
	second, token := nextLeader(t, lines, token)
	require.Greater(t, nextTick(t, lines, first), before)
	nodes[second].Kill()
	start(append([]string{first}, all...)...)
	start(append([]string{second}, all...)...)
	nextLeader(t, lines, token)
}

// finishTutorial applies the tutorial's edits to its first program, and returns both files.
func finishTutorial(t *testing.T, code []string) (program, counter string) {
	require.Len(t, code, 5)
	program, campaign, counter, start, call := code[0], code[1], code[2], code[3], code[4]
	for _, edit := range []struct{ lines, replacement string }{
		{`\t<-ctx.Done\(\)\n\treturn nil\n`, campaign},
		{`.*paxoskv.Start.*\n`, start},
		{`.*with fencing token.*\n`, "${0}" + call},
	} {
		require.Regexp(t, edit.lines, program)
		program = regexp.MustCompile(edit.lines).ReplaceAllString(program, edit.replacement)
	}
	return program, counter
}

// nextTick returns the next count that a node other than except prints.
func nextTick(t *testing.T, lines <-chan string, except string) (total int) {
	t.Helper()
	expect.Eventually(t, "a tick", func() bool {
		var name string
		_, err := fmt.Sscanf(expect.Receive(t, "a line", lines), "%s has counted tick %d", &name, &total)
		return err == nil && name != except
	})
	return total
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
