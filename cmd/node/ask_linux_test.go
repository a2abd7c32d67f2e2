package main

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"os/exec"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/base/progname"
	"github.com/paxoskv/paxoskv/internal/serve/doctor"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

// testCluster is a real cluster, started by "paxoskv local", for the commands of a test.
type testCluster struct {
	cmd  *exec.Cmd
	env  []string
	in   io.WriteCloser
	out  *bufio.Scanner
	pids []int // of the nodes
}

// startCluster must not be used in a parallel test: launchers do not reserve their ports, so one
// could take those of another's stopped nodes.
func startCluster(t *testing.T, args ...string) *testCluster {
	t.Helper()
	cmd := program(t, append([]string{"local"}, args...)...)
	in, err := cmd.StdinPipe()
	require.NoError(t, err)
	r := &testCluster{cmd: cmd, env: append(cmd.Env, "PAXOSKV_TIMEOUT=30s"), in: in, out: lines(t, cmd, cmd.StdoutPipe)}
	t.Cleanup(func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
		r.requireGone(t)
	})
	r.shell(t, "put ready yes", "{ok,yes}")
	r.pids = children(t, cmd.Process.Pid)
	require.NotEmpty(t, r.pids)
	return r
}

// shell runs a command in the shell of the cluster, which continues if it fails.
func (r *testCluster) shell(t *testing.T, line, want string) {
	t.Helper()
	_, err := fmt.Fprintln(r.in, "-"+line)
	require.NoError(t, err)
	require.True(t, r.out.Scan(), "%v", r.out.Err())
	require.Equal(t, want, r.out.Text(), line)
}

func (r *testCluster) command(t *testing.T, line string) *exec.Cmd {
	t.Helper()
	cmd := exec.Command(r.cmd.Path, strings.Fields(line)...)
	cmd.Env = r.env
	return cmd
}

// run runs the program until it exits. line is split at spaces.
func (r *testCluster) run(t *testing.T, line string) (out, errs string, status int) {
	t.Helper()
	return runProgram(t, r.command(t, line), "")
}

func TestCommandOutputsAndExitStatuses(t *testing.T) {
	r := startCluster(t, "--emptiable-bucket", "jobs")
	for _, step := range []struct {
		line   string
		status int
		out    string // The whole output; "..." stands for anything.
		errs   string // A pattern for the error output.
	}{
		{"get leader", statusNotFound, "", progname.Base + ": not found"},
		{"put leader {node,1}", statusOK, "{node,1}\n", ""},
		{"put leader {node,1}", statusOK, "{node,1}\n", ""},
		{"put leader {node,2}", statusTaken, "{node,1}\n", ""},
		{"put nightly started --new", statusOK, "started\n", ""},
		{"put nightly started --new", statusNotNew, "started\n", ""},
		{"put nightly again --new --at 2", statusNotNew, "started\n", ""},
		{"get leader", statusOK, "{node,1}\n", ""},
		{"get leader --stale --at 2", statusOK, "{node,1}\n", ""},
		{"get leader -o json", statusOK, `{"key":"leader","key_json":"leader","value":"{node,1}","value_json":["node",1],"rev":"...`, ""},
		{"get leader -o json --stale", statusOK, `{"key":"leader","key_json":"leader",...,"stale":true}` + "\n", ""},
		{"get leader -o table", statusOK, "KEY     VALUE     REV...  false\n", ""},
		{"get leader --at 9,node1@127.0.0.1", statusOK, "{node,1}\n", ""},
		{"keys", statusOK, "leader\nnightly\nready\n", ""},
		{`put "app/b" 1`, statusOK, "1\n", ""},
		{`put "app/a" 2`, statusOK, "2\n", ""},
		{`put "apple" 3`, statusOK, "3\n", ""},
		{`keys --prefix "app/"`, statusOK, `"app/a"` + "\n" + `"app/b"` + "\n", ""},
		{`keys --prefix {app}`, statusOK, "", ""},
		{"keys --prefix app", statusUsage, "", "--prefix app .*only itself"},
		{"watch a --prefix {a}", statusUsage, "", "KEY or --prefix"},
		{"info leader", statusOK, "NODE             HOLDS   REV...", ""},
		{"info leader -o term", statusOK, "{'node1@127.0.0.1',{live,{...", ""},
		{"info nothing -o json --at 3", statusOK, `{"node":"node1@127.0.0.1","holds":"nothing"}` + "\n...", ""},
		{"members -o term", statusOK, "'node1@127.0.0.1'\n'node2@127.0.0.1'\n'node3@127.0.0.1'\n", ""},
		{"status -o term", statusOK, "{quorum,true}\n", ""},
		{"resize 3", statusOK, "ok\n", ""},
		{"resize 1", statusFailed, "", "shrink.*size 1"},
		{"resize 100", statusFailed, "", "100 .* 51 .* 3.* 48 .*remains 3"},
		{"resize 0", statusUsage, "", "invalid size 0:.* 1 to 1024"},
		{"resize 1025", statusUsage, "", "invalid size 1025:.* 1 to 1024"},

		{"put own 1 --node 1 --key leader --until +1h", statusOK, "1\n", ""},
		{"put own2 1 --key nothing", statusFailed, "", "cannot be tied"},
		{"get leader --bucket b", statusFailed, "", "no bucket"},
		{"put a 1 --bucket jobs", statusOK, "1\n", ""},
		{"empty jobs", statusOK, "ok\n", ""},
		{"get a --bucket jobs --at 2", statusNotFound, "", progname.Base + ": not found"},
		{"empty b", statusFailed, "", "no bucket"},
		{"empty PaxosKV", statusFailed, "", "not emptiable"},
		{"get leader --at 9", statusFailed, "", "node9@127.0.0.1 is not running"},
		{"get leader --at a@127.0.0.1:1", statusFailed, "", "connection refused at 127.0.0.1:1"},
		{"get leader --cookie ANOTHER", statusFailed, "", "a different cookie"},

		{"get \"leader\"", statusNotFound, "", `"leader".* leader \(an atom\)`},
		{"get none --default 7", statusOK, "7\n", ""},
		{"get own --text", statusOK, "1\n", ""},
		{"node own", statusOK, "'node1@127.0.0.1'\n", ""},
		{"delete leader", statusFailed, "", "the key is permanent"},
		{"version", statusUsage, "", `--version\?`},
		{"keis", statusUsage, "", `"keis".* keys\?`},
		{"spawn --at 2", statusOK, "#Pid<node2@127.0.0.1...", ""},
		{"kill #Pid<node2@127.0.0.1.1.0.1> --at 2", statusFailed, "", "no such process"},

		{"", statusUsage, "", "name is missing.*NAME@HOST.*" + progname.Base + " local"},
		{"1 2", statusUsage, "", "unexpected argument \"2\""},
		{"get", statusUsage, "", "KEY is missing.*get KEY\n.*" + progname.Base + " get --help"},
		{"put a", statusUsage, "", "VALUE is missing.*put KEY VALUE\n.*" + progname.Base + " put --help"},
		{"watch a b", statusUsage, "", `argument "b".*watch \[KEY\]\n`},
		{"get {", statusUsage, "", "not an Erlang term"},
		{"put user:1 x", statusUsage, "", `'"user:1"'`},
		{`put a {"b":1}`, statusUsage, "", "--text"},
		{"backup keys.json", statusUsage, "", progname.Base + " backup > keys.json"},
		{"restore keys.json", statusUsage, "", progname.Base + " restore < keys.json"},
		{"put a b 1", statusUsage, "", "quotes.*VALUE"},
		{"get leader -o yaml", statusUsage, "", "yaml.*term, json or table"},
		{"put a b --until soon", statusUsage, "", `--until.*\+60s`},
		{"put a b --until +soon", statusUsage, "", `--until.*\+60s`},
		{"put a b --pid c", statusUsage, "", "c .*not a pid.*#Pid<"},
		{"connect 9", statusFailed, "", "cannot connect: "},
		{"get leader --at a", statusUsage, "", `"a".*not a node`},
		{"resize many", statusUsage, "", "invalid size many"},
	} {
		out, errs, status := r.run(t, step.line)
		require.Equal(t, step.status, status, "%s: %s", step.line, errs)
		begin, end, cut := strings.Cut(step.out, "...")
		if cut {
			require.True(t, strings.HasPrefix(out, begin) && strings.HasSuffix(out, end), "%s: %s", step.line, out)
		} else {
			require.Equal(t, step.out, out, step.line)
		}
		require.Regexp(t, step.errs, errs, step.line)
	}
	r.shell(t, "cluster", "{ok,[{size,3},{nodes,['node1@127.0.0.1','node2@127.0.0.1','node3@127.0.0.1']},{quorum,true}]}")

	// Keys that are small numbers, of a bucket of their own, are a string to Erlang.
	r.shell(t, "at node1 bucket numbers", "ok")
	r.shell(t, "put 65 1 bucket numbers", "{ok,1}")
	out, errs, _ := r.run(t, "keys --bucket numbers")
	require.Equal(t, "65\n", out, errs)

	out, _, _ = r.run(t, "__complete get l")
	require.True(t, strings.HasPrefix(out, "leader\n"), out)
	r.env = append(r.env, "PAXOSKV_AT=9")
	_, errs, _ = r.run(t, "get leader")
	require.Contains(t, errs, "node9@127.0.0.1")
}

// Each command takes less than half a second in at least one run; the retries tolerate a busy
// machine.
func TestCommandsAreQuick(t *testing.T) {
	r := startCluster(t)
	for _, line := range []string{"get ready", "put ready yes", "keys", "info ready", "members", "status"} {
		require.Eventually(t, func() bool {
			began := time.Now()
			_, _, status := r.run(t, line)
			return status == statusOK && time.Since(began) < 500*time.Millisecond
		}, time.Minute, time.Millisecond, line)
	}
}

// Without a quorum a command either changes nothing or reports an indeterminate outcome.
func TestCommandsWithoutQuorumReportTheirEffect(t *testing.T) {
	r := startCluster(t)
	for try := 1; ; try++ { // on a slow machine the connections may time out before the put
		r.shell(t, fmt.Sprintf("put before%d 1", try), "{ok,1}")
		r.shell(t, "pause-node 2", "ok")
		r.shell(t, "pause-node 3", "ok")
		_, errs, status := r.run(t, fmt.Sprintf("put new%d 1 --at 1 --timeout 2s", try))
		if status == statusIndeterminate {
			break
		}
		require.Less(t, try, 10, errs)
		r.shell(t, "resume-node 2", "ok")
		r.shell(t, "resume-node 3", "ok")
	}
	_, errs, status := r.run(t, "resize 5 --at 1 --timeout 2s") // others may have noticed by now that they hang
	require.Contains(t, []int{statusFailed, statusNoQuorum}, status, errs)
	require.Regexp(t, "the size remains 3|nothing was changed", errs)
	r.shell(t, "kill-node 2", "ok")
	r.shell(t, "kill-node 3", "ok")
	expect.Eventually(t, "the loss of the quorum", func() bool { // until then a put may be sent, with an indeterminate outcome
		_, _, status := r.run(t, "status")
		return status == statusNoQuorum
	})
	before := r.withoutQuorum(t)
	for _, line := range []string{"put other 1", "get other"} {
		_, errs, status := r.run(t, line+" --timeout 5s")
		require.Equal(t, statusNoQuorum, status, "%s: %s", line, errs)
	}
	require.EqualValues(t, 2, r.withoutQuorum(t)-before, "the put and the get count once each")
	_, errs, status = r.run(t, "keys --timeout 5s") // it counts too, because it reads the key of the indeterminate put
	require.Equal(t, statusNoQuorum, status, errs)
	_, errs, status = r.run(t, "resize 5 --at 1 --timeout 1s")
	require.Equal(t, statusNoQuorum, status, errs)
	require.Contains(t, errs, "nothing was changed")
	out, errs, status := r.run(t, "get ready --stale")
	require.Equal(t, "yes\n", out, errs)
	require.Equal(t, statusOK, status)
}

func TestDoctorWaitsUntilRestartIsSafe(t *testing.T) {
	r := startCluster(t)
	r.shell(t, "kill-node 3", "ok")
	cmd := r.command(t, "doctor 1 --wait")
	said := lines(t, cmd, cmd.StderrPipe)
	require.True(t, said.Scan(), "it exited without waiting")
	require.Regexp(t, "waiting: node3@.*not running", said.Text())
	cancelled := r.command(t, "doctor 1 --wait")
	waits := lines(t, cancelled, cancelled.StderrPipe)
	require.True(t, waits.Scan())
	require.NoError(t, cancelled.Process.Signal(syscall.SIGINT))
	require.True(t, waits.Scan())
	require.Equal(t, progname.Base+": cancelled", waits.Text())
	r.shell(t, "start-node 3", "{ok,'node3@127.0.0.1'}")
	for said.Scan() {
		t.Log(said.Text())
	}
	require.NoError(t, wait(t, cmd))
}

// withoutQuorum returns how many requests have failed on node1 for lack of a quorum.
func (r *testCluster) withoutQuorum(t *testing.T) int64 {
	t.Helper()
	out, errs, _ := r.run(t, "doctor 1 --json")
	var facts doctor.Facts
	require.NoError(t, json.Unmarshal([]byte(out), &facts), errs)
	facts.Sort()
	return facts.Node("node1@127.0.0.1").Report.Count("no quorum")
}

func TestResizeWaitsForPausedMember(t *testing.T) {
	r := startCluster(t, "--nodes", "5", "--size", "3")
	names, _, _ := r.run(t, "members -o term")
	members := regexp.MustCompile(`\d+@`).FindAllString(names, -1)
	require.Len(t, members, 3)
	at, hanging := strings.Trim(members[0], "@"), strings.Trim(members[1], "@")
	for { // on a slow machine the others may miss the member first, and refuse
		r.shell(t, "pause-node "+hanging, "ok")
		cmd := r.command(t, "resize 5 --at "+at)
		said := lines(t, cmd, cmd.StderrPipe)
		require.True(t, said.Scan(), "it exited without waiting")
		require.Regexp(t, "so far", said.Text())
		r.shell(t, "resume-node "+hanging, "ok")
		for said.Scan() {
			t.Log(said.Text())
		}
		if err := wait(t, cmd); err == nil {
			break
		}
	}
	expect.Eventually(t, "the spares take the new seats", func() bool {
		names, _, _ = r.run(t, "members -o term")
		return strings.Count(names, "\n") == 5
	})
}

func TestWatchFailsOverToAnotherNode(t *testing.T) {
	r := startCluster(t)
	cmd := r.command(t, "watch -o json --at 3,2")
	events := lines(t, cmd, cmd.StdoutPipe)
	read := func() (said struct{ Event, Key string }) {
		require.True(t, events.Scan())
		require.NoError(t, json.Unmarshal(events.Bytes(), &said))
		return said
	}
	next := func(event, key string) {
		t.Helper()
		said := read()
		require.Equal(t, []string{event, key}, []string{said.Event, said.Key})
	}
	next("chosen", "ready")
	next("current", "")
	r.shell(t, "put more 1", "{ok,1}")
	next("chosen", "more")
	r.shell(t, "kill-node 3", "ok")
	next("missed", "")
	held := map[string]bool{}
	for !held["ready"] || !held["more"] {
		held[read().Key] = true
	}
	require.NoError(t, cmd.Process.Signal(syscall.SIGTERM))
	require.NoError(t, wait(t, cmd), "a signal causes a clean exit")

	// So does the exit of the reader, such as head, even while nothing changes.
	cmd = r.command(t, "watch ready --at 1")
	out, err := cmd.StdoutPipe()
	require.NoError(t, err)
	events = lines(t, cmd, func() (io.ReadCloser, error) { return out, nil })
	for events.Scan() && events.Text() != "{current,ready}" {
	}
	require.NoError(t, out.Close())
	require.NoError(t, wait(t, cmd))
}

func TestWatchPrintsOnlyKeysWithPrefix(t *testing.T) {
	r := startCluster(t, "--nodes", "1")
	r.shell(t, "put {worker,1} a", "{ok,a}")
	cmd := r.command(t, "watch --prefix {worker}")
	events := lines(t, cmd, cmd.StdoutPipe)
	next := func(want string) {
		t.Helper()
		require.True(t, events.Scan())
		require.True(t, strings.HasPrefix(events.Text(), want), events.Text())
	}
	next("{chosen,{worker,1},")
	next("current")
	r.shell(t, "put {other,1} b", "{ok,b}")
	r.shell(t, "put {worker,2} c", "{ok,c}")
	next("{chosen,{worker,2},")
	require.NoError(t, cmd.Process.Signal(syscall.SIGTERM))
	require.False(t, events.Scan(), events.Text())
	require.NoError(t, wait(t, cmd))
}

// Clients on different machines can pick the same node name.
func TestClientsWithSameNameDoNotDisplaceEachOther(t *testing.T) {
	r := startCluster(t, "--nodes", "1")
	r.env = append(r.env, programEnv+"="+twoNames)
	cmd := r.command(t, "watch --at 1")
	events := lines(t, cmd, cmd.StdoutPipe)
	for events.Scan() && events.Text() != "current" {
	}
	for range 10 { // one in two begins with the name of the watch
		_, errs, status := r.run(t, "get ready --at 1")
		require.Equal(t, statusOK, status, errs)
	}
	require.NoError(t, cmd.Process.Signal(syscall.SIGTERM))
	require.False(t, events.Scan(), events.Text())
	require.NoError(t, wait(t, cmd))
}

func TestCompletionScriptsAreGenerated(t *testing.T) {
	t.Parallel()
	for _, shell := range []string{"bash", "zsh", "fish"} {
		out, errs, status := runProgram(t, program(t, "completion", shell), "")
		require.Equal(t, statusOK, status, errs)
		require.Contains(t, out, "__complete")
	}
}
