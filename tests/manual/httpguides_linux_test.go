package manual_test

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/markdown"
	"github.com/paxoskv/paxoskv/tests/support/ports"
	"github.com/paxoskv/paxoskv/tests/support/spawn"
)

const keysGuide, locksGuide = "docs/guides/http.md", "docs/guides/http-locks.md"

// Every command in the sh blocks of the two guides runs in its order, and has the result that the
// text describes. Only ports, session IDs, revs and fencing tokens are replaced.
func TestCurlWalkthroughs(t *testing.T) {
	t.Parallel()
	w := newWalkthrough(t)

	w.open(keysGuide)
	w.startNodes()
	w.checkFirstRequests()
	w.checkCompareAndSwap()
	w.checkTransaction()
	require.Empty(t, w.commands, "these commands need a check")

	w.open(locksGuide)
	w.prelude += w.next() // it sets $auth
	openSession := w.next()
	const opened = `"id":"(\w+)","ttl_ms":60000`
	session := w.run(openSession, http.StatusCreated, opened)[1]
	rival := w.run(openSession, http.StatusCreated, opened)[1]
	renew := w.next("ID", session)
	w.run(renew, http.StatusOK, session)
	w.checkLock(session, rival)
	w.checkRegistration(session, rival)
	w.run(renew, http.StatusGone, `"reason":"erased"`)
	require.Empty(t, w.commands, "these commands need a check")
}

func (w *walkthrough) checkFirstRequests() {
	w.run(w.next(), http.StatusCreated, `"key":"app/mode"`)
	w.run(w.next(), http.StatusOK, `^fast$`)
	listing := regexp.QuoteMeta(strings.TrimSpace(markdown.Read(w.t, root+"/"+keysGuide).Block("json")))
	listing = strings.ReplaceAll(sampleToken.ReplaceAllString(listing, `\d+`), `\.\.\.`, `[^"]+`)
	w.run(w.next(), http.StatusOK, "^"+listing+"$")

	w.run(w.next("curl", "curl -i"), http.StatusCreated, `(?i)PaxosKV-Ties: until `)
	w.run(w.next(), http.StatusNoContent, `^$`)
	w.send("GET", "kv/app/debug", "", http.StatusNotFound)
}

func (w *walkthrough) checkCompareAndSwap() {
	rev := w.run(w.next(), http.StatusOK, `(?i)ETag: "([^"]+)"`)[1]
	swap := w.next("REV", rev)
	w.run(swap, http.StatusOK, `"key":"app/mode"`)
	w.requireValue("app/mode", "safe")
	w.run(swap, http.StatusPreconditionFailed, `"reason":"changed"`)
}

func (w *walkthrough) checkTransaction() {
	commit := w.next()
	w.send("PUT", "kv/app/draft", "text", http.StatusCreated)
	w.send("PUT", "kv/app/frozen", "yes", http.StatusCreated)
	w.run(commit, http.StatusPreconditionFailed, `"key":"app/frozen"`)
	w.requireValue("app/draft", "text")
	w.send("GET", "kv/app/version", "", http.StatusNotFound)

	w.send("DELETE", "kv/app/frozen", "", http.StatusNoContent)
	w.run(commit, http.StatusNoContent, `^$`)
	w.requireValue("app/version", "2")
	w.send("GET", "kv/app/draft", "", http.StatusNotFound)
}

func (w *walkthrough) checkLock(session, rival string) {
	lock := w.next("ID", session)
	token := w.run(lock, http.StatusOK, `^\{"token":(\d+)\}$`)[1]
	w.run(lock, http.StatusOK, token)
	w.requireValue("report", "worker-7")
	w.send("POST", "locks/report?session="+rival, "", http.StatusLocked)

	ifHeld := regexp.MustCompile(`\{"op": "if_held".*\}`).FindString(pages(w.t)[locksGuide])
	fenced := "[" + sampleToken.ReplaceAllString(ifHeld, token) + `, {"op": "set", "key": "result", "value": "1"}]`
	w.send("POST", "commit", fenced, http.StatusNoContent)

	unlock := strings.ReplaceAll(sampleToken.ReplaceAllString(w.next(), token), "ID", session)
	w.run(unlock, http.StatusNoContent, `^$`)
	w.run(unlock, http.StatusGone, `"reason":"erased"`)
	w.send("POST", "commit", fenced, http.StatusGone)
	w.send("POST", "locks/report?wait=30s&session="+rival, "", http.StatusOK)
}

// checkRegistration also closes the first session, which has the same effect as its expiry.
func (w *walkthrough) checkRegistration(session, successor string) {
	register := w.next("ID", session)
	w.run(register, http.StatusCreated, `"key":"workers/7"`)
	w.requireValue("workers/7", "10.0.0.7:9000")
	again := strings.ReplaceAll(register, session, successor)
	w.run(again, http.StatusLocked, `"reason":"locked"`)

	w.send("DELETE", "sessions/"+session, "", http.StatusNoContent)
	cluster.NewSite(w.t, "http://user:SECRET@"+w.nodes[0]).Says("/v1/kv/workers/7", http.StatusNotFound)
	w.run(again, http.StatusCreated, `"key":"workers/7"`)
}

// A walkthrough runs the commands of a page one at a time.
type walkthrough struct {
	t   *testing.T
	env []string
	// nodes has the addresses that replace the ports 8080 to 8082.
	nodes []string
	// prelude precedes each command, because each runs in a new shell.
	prelude string
	// commands are those of the open page that have not run yet.
	commands []string
}

var (
	// shellCommand matches a line with its indented continuation lines.
	shellCommand = regexp.MustCompile(`(?m)^\S.*\n(?: .*\n)*`)
	// sampleToken matches a fencing token on a page.
	sampleToken = regexp.MustCompile(`\d{16}`)
)

func newWalkthrough(t *testing.T) *walkthrough {
	dir := t.TempDir()
	require.NoError(t, os.Symlink(cluster.Program(t), filepath.Join(dir, "paxoskv")))
	w := &walkthrough{
		t:       t,
		env:     []string{"HOME=" + dir, "PATH=" + dir + ":" + os.Getenv("PATH"), fmt.Sprint("ERL_EPMD_PORT=", ports.One(t))},
		prelude: `curl() { command curl -q -sS --write-out '%{stderr}%{http_code}' "$@"; }` + "\n",
	}
	for _, port := range ports.Free(t, 3) { // they are consecutive, as "paxoskv local" needs
		w.nodes = append(w.nodes, fmt.Sprint("localhost:", port))
	}
	return w
}

func (w *walkthrough) open(page string) {
	ours := strings.NewReplacer("localhost:8080", w.nodes[0], "localhost:8081", w.nodes[1], "localhost:8082", w.nodes[2])
	for _, b := range blocks(w.t, "sh") {
		if b.page == page {
			w.commands = append(w.commands, shellCommand.FindAllString(ours.Replace(b.code), -1)...)
		}
	}
}

// next returns the next command, with replacements as for strings.NewReplacer.
func (w *walkthrough) next(oldnew ...string) string {
	w.t.Helper()
	require.NotEmpty(w.t, w.commands, "the page has too few commands")
	command := w.commands[0]
	w.commands = w.commands[1:]
	return strings.NewReplacer(oldnew...).Replace(command)
}

// startNodes runs the next command until the test ends, and waits until its nodes are ready.
func (w *walkthrough) startNodes() {
	args := append(append([]string{"-i"}, w.env...), strings.Fields(w.next())...)
	p, err := spawn.Start(spawn.Main(), &spawn.Logs{}, "env", args, nil)
	require.NoError(w.t, err)
	w.t.Cleanup(func() {
		defer p.Kill()
		if w.t.Failed() {
			w.t.Log(p.Logs.Excerpt())
		}
		fmt.Fprintln(p.In, "exit")
		expect.Receive(w.t, "the exit of the nodes", p.Exited)
	})
	for _, node := range w.nodes {
		cluster.NewSite(w.t, "http://"+node).Says("/readyz", http.StatusOK)
	}
}

// run checks the HTTP status and the output of a curl command, and returns the submatches.
func (w *walkthrough) run(command string, status int, pattern string) []string {
	w.t.Helper()
	require.Regexp(w.t, strings.Join(w.nodes, "|"), command, "the command must address a node of this test")
	cmd := exec.Command("bash", "-c", w.prelude+command)
	cmd.Env = w.env
	out, code, _, err := spawn.Main().Run(cmd) // the prelude prints the status on standard error
	require.NoError(w.t, err)
	out = strings.TrimSpace(out)
	require.Equal(w.t, fmt.Sprint(status), code, command+out)
	require.Regexp(w.t, pattern, out, command)
	return regexp.MustCompile(pattern).FindStringSubmatch(out)
}

// send checks the status of another client's request to the last node, and returns the body.
func (w *walkthrough) send(method, route, body string, status int) string {
	w.t.Helper()
	code, response := call(method, w.nodes[2]+"/v1/"+route, body)
	require.Equal(w.t, status, code, "%s %s: %s", method, route, response)
	return response
}

func (w *walkthrough) requireValue(key, value string) {
	w.t.Helper()
	require.Equal(w.t, value, w.send("GET", "kv/"+key, "", http.StatusOK))
}
