package manual_test

import (
	"bufio"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/markdown"
	"github.com/paxoskv/paxoskv/tests/support/parts"
	"github.com/paxoskv/paxoskv/tests/support/ports"
)

// Two candidates run the script of docs/guides/http-locks.md against different nodes. The first
// leads, notices a delete of its lock, and is replaced after a crash.
func TestCurlRecipeElectsLeader(t *testing.T) {
	parts.Long(t)
	t.Parallel()
	_, err := exec.LookPath("curl")
	require.NoError(t, err)
	scripts := slices.DeleteFunc(blocks(t, "bash"), func(b block) bool { return b.page != "docs/guides/http-locks.md" })
	require.Len(t, scripts, 1)
	c := cluster.New(t, cluster.Setup{})
	var stores []string
	for i, port := range ports.Free(t, 3) {
		stores = append(stores, fmt.Sprintf("http://127.0.0.1:%d", port))
		c.StartShell(i+1, "--http", stores[i][len("http://"):], "--http-write-token", "s3cret")
	}
	send := func(method string) (int, string) {
		r, err := http.NewRequest(method, stores[2]+"/v1/kv/leader", nil)
		require.NoError(t, err)
		r.Header = http.Header{"Authorization": {"Bearer s3cret"}}
		got, err := http.DefaultClient.Do(r)
		require.NoError(t, err)
		defer got.Body.Close()
		body, err := io.ReadAll(got.Body)
		require.NoError(t, err)
		return got.StatusCode, string(body)
	}

	log, err := os.OpenFile(filepath.Join(t.TempDir(), "log"), os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600)
	require.NoError(t, err)
	defer log.Close()
	campaign := func(name, store string) (crash func()) {
		cmd := exec.CommandContext(t.Context(), "bash", "-c", scripts[0].code)
		cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "NAME=" + name, "STORE=" + store, "TOKEN=s3cret"}
		cmd.Stdout, cmd.Stderr, cmd.SysProcAttr = log, log, &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
		require.NoError(t, cmd.Start())
		t.Cleanup(func() { _ = cmd.Wait() })
		return func() { require.NoError(t, cmd.Process.Kill()) }
	}
	awaitLog := func(pattern string) (match []string) {
		expect.Eventually(t, pattern, func() (bool, any) {
			text, err := os.ReadFile(log.Name())
			require.NoError(t, err)
			match = regexp.MustCompile(pattern).FindStringSubmatch(string(text))
			return match != nil, string(text)
		})
		return match
	}

	crash := campaign("first", stores[0])
	awaitLog(`first leads`)
	expect.Eventually(t, "a delete", func() (bool, any) {
		code, body := send(http.MethodDelete)
		return code == http.StatusNoContent, body
	})
	awaitLog(`first has stopped leading\nfirst leads`)
	campaign("second", stores[1])
	crash()
	var tokens []uint64
	for _, text := range awaitLog(`first leads with fencing token (\d+)\n(?:first has.*\n)?second leads with fencing token (\d+)\n`)[1:] {
		token, err := strconv.ParseUint(text, 10, 64)
		require.NoError(t, err)
		tokens = append(tokens, token)
	}
	require.Less(t, tokens[0], tokens[1])
	expect.Eventually(t, "the leader's name", func() (bool, any) {
		_, name := send(http.MethodGet)
		return name == "second", name
	})
}

// The HTTP requests of the recipes work in their order, and do what the commands beside them do.
func TestTasksWorkOverHTTP(t *testing.T) {
	kv := apptest.Cluster(t, 1).Store(0)
	server := httptest.NewServer(kv.WritableHandler("s3cret"))
	defer server.Close()
	for _, task := range textTasks(t) {
		method, path, _ := strings.Cut(markdown.Code(task["HTTP"])[0], " ")
		var body io.Reader
		if method == http.MethodPut {
			body = strings.NewReader(strings.Fields(strings.Trim(task["Command"], "`"))[4])
		}
		r, err := http.NewRequest(method, server.URL+path, body)
		require.NoError(t, err)
		r.Header.Set("Authorization", "Bearer s3cret")
		got, err := server.Client().Do(r)
		require.NoError(t, err)
		var text string
		for lines := bufio.NewScanner(got.Body); !strings.Contains(text, "event: current") && lines.Scan(); {
			text += lines.Text() + "\n"
		}
		require.NoError(t, got.Body.Close())
		require.Less(t, got.StatusCode, 300, "%s: %s", task["Task"], text)
		for _, shown := range markdown.Code(task["Output"]) {
			require.Regexp(t, strings.ReplaceAll(shown, "...", "(?s:.*)"), text, task["Task"])
		}
	}
}
