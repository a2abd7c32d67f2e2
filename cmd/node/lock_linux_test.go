package main

import (
	"bufio"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/serve/doctor"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

// under starts a script under the lock of a key, and returns when that has begun.
func (r *testCluster) under(t *testing.T, key, grace, before, script string) (*exec.Cmd, *bufio.Scanner) {
	t.Helper()
	cmd := program(t, "lock", key, "--grace", grace, "--", "bash", "-c", before+"\necho runs\n"+script)
	cmd.Env = r.env
	out := lines(t, cmd, cmd.StdoutPipe)
	require.True(t, out.Scan(), "it has ended")
	require.Equal(t, "runs", out.Text())
	return cmd, out
}

func TestLockExcludesOtherCommands(t *testing.T) {
	r := startCluster(t)
	first, out := r.under(t, "job", "1m", "trap 'echo stops; exit 7' TERM; sleep 60 &", "wait")
	held, errs, _ := r.run(t, "get job --text")
	require.Contains(t, held, "process", errs)
	_, errs, status := r.run(t, "lock job --wait 100ms -- true")
	require.Equal(t, statusTaken, status, errs)

	// Options before COMMAND are for the lock, and all others for COMMAND.
	said, errs, status := r.run(t, "lock other --wait 1m echo -o --wait --")
	require.Equal(t, "-o --wait --\n", said, errs)
	require.Equal(t, statusOK, status)
	for _, wrong := range []string{"lock job", "lock", "lock job --", "lock job -n true"} {
		_, _, status = r.run(t, wrong)
		require.Equal(t, statusUsage, status, wrong)
	}
	help, _, _ := r.run(t, "lock job --help")
	require.Contains(t, help, "Usage:")

	// The next one gets the lock as soon as the first has ended, and has a higher token.
	require.NoError(t, first.Process.Signal(syscall.SIGTERM))
	second, _ := r.under(t, "job", "1m", "", "exit $((PAXOSKV_LOCK_TOKEN > 0 ? 9 : 1))")
	require.True(t, out.Scan())
	require.Equal(t, "stops", out.Text())
	require.Error(t, wait(t, first))
	require.Equal(t, 7, first.ProcessState.ExitCode())
	require.Error(t, wait(t, second))
	require.Equal(t, 9, second.ProcessState.ExitCode())
	r.shell(t, "get job", "{error,not_found}")

	r.shell(t, "put fixed 1", "{ok,1}")
	_, errs, status = r.run(t, "lock fixed -- true")
	require.Equal(t, statusFailed, status)
	require.Contains(t, errs, "never free")

	// Killing the program also stops the command, and frees the key.
	killed, out := r.under(t, "job", "1m", "trap 'echo stops; exit' TERM; sleep 60 &", "wait")
	require.NoError(t, killed.Process.Kill())
	require.True(t, out.Scan())
	require.Equal(t, "stops", out.Text())
	_, errs, status = r.run(t, "lock job -- true")
	require.Equal(t, statusOK, status, errs)
}

// Pausing all members looks like a partition to the holder.
func TestLostLockStopsJob(t *testing.T) {
	r := startCluster(t)
	cmd, _ := r.under(t, "job", "1ms", "trap '' TERM", "sleep 60")
	for _, n := range []string{"1", "2", "3"} {
		r.shell(t, "pause-node "+n, "ok")
	}
	require.Error(t, wait(t, cmd))
	require.Equal(t, statusFailed, cmd.ProcessState.ExitCode())
	for _, n := range []string{"1", "2", "3"} {
		r.shell(t, "resume-node "+n, "ok")
	}
}

// nextPID reads a process ID that a job prints. The process does not outlive the test.
func nextPID(t *testing.T, out *bufio.Scanner) int {
	t.Helper()
	require.True(t, out.Scan())
	pid, err := strconv.Atoi(out.Text())
	require.NoError(t, err)
	p, err := os.FindProcess(pid)
	require.NoError(t, err)
	t.Cleanup(func() { _ = p.Kill() })
	return pid
}

// script runs a line of bash in which $0 is the program.
func (r *testCluster) script(t *testing.T, line string) (out, errs string, status int) {
	t.Helper()
	cmd := exec.Command("bash", "-c", line, r.cmd.Path)
	cmd.Env = r.env
	return runProgram(t, cmd, "")
}

// requireNextHolderIsAlone checks that a process has exited when the next holder of the key "job"
// starts.
func (r *testCluster) requireNextHolderIsAlone(t *testing.T, pid int) {
	t.Helper()
	// As for gone, a zombie does not count: the keeper may release the lock without reaping it.
	_, errs, status := r.script(t, fmt.Sprintf(`"$0" lock job -- sh -c '! grep -qs "^State:.[^ZX]" /proc/%d/status'`, pid))
	require.Equal(t, statusOK, status, errs)
}

func TestLockOutlastsAllProcessesOfTheJob(t *testing.T) {
	parts.Long(t)
	r := startCluster(t, "--nodes", "1")
	const worker = `sh -c 'echo $$; exec sleep 600'; exit`
	for _, s := range []syscall.Signal{syscall.SIGTERM, syscall.SIGHUP, syscall.SIGUSR2} {
		cmd, out := r.under(t, "job", "1m", "", worker)
		pid := nextPID(t, out)
		require.NoError(t, cmd.Process.Signal(s))
		require.Error(t, wait(t, cmd))
		require.Equal(t, 128+int(s), cmd.ProcessState.ExitCode())
		require.True(t, gone(t, pid), s)
	}

	t.Run("worker in a group of its own", func(t *testing.T) {
		cmd, out := r.under(t, "job", "1m", "", "timeout 1h "+worker)
		pid := nextPID(t, out)
		require.NoError(t, cmd.Process.Signal(syscall.SIGTERM))
		r.requireNextHolderIsAlone(t, pid)
	})
	t.Run("wrapper killed", func(t *testing.T) {
		cmd, out := r.under(t, "job", "100ms", "trap '' TERM", worker)
		pid := nextPID(t, out)
		require.NoError(t, cmd.Process.Kill())
		r.requireNextHolderIsAlone(t, pid)
	})
	t.Run("keeper killed", func(t *testing.T) {
		cmd, out := r.under(t, "job", "1m", "trap '' TERM", worker)
		pid := nextPID(t, out)
		require.NoError(t, syscall.Kill(children(t, cmd.Process.Pid)[0], syscall.SIGKILL))
		require.Error(t, wait(t, cmd))
		expect.Eventually(t, "the worker exits", func() bool { return gone(t, pid) })
	})
	t.Run("worker in the background", func(t *testing.T) {
		cmd, out := r.under(t, "job", "1m", "", "sleep 60 & echo $!; echo $$; exit 9")
		pid := nextPID(t, out)
		require.True(t, out.Scan())
		expect.Eventually(t, "the shell exits", func() bool { _, err := os.Stat("/proc/" + out.Text()); return err != nil })
		_, errs, status := r.run(t, "lock job --try true")
		require.Equal(t, statusTaken, status, errs)
		require.NoError(t, syscall.Kill(pid, syscall.SIGKILL))
		require.Error(t, wait(t, cmd))
		require.Equal(t, 9, cmd.ProcessState.ExitCode())
	})
	t.Run("daemon", func(t *testing.T) {
		cmd, out := r.under(t, "job", "1m", "", "setsid "+`sh -c 'echo $$; exec sleep 60' &`)
		pid := nextPID(t, out)
		require.NoError(t, wait(t, cmd))
		require.False(t, gone(t, pid))
	})
}

func TestLockRunsCommandsLikeFlock(t *testing.T) {
	parts.Long(t)
	r := startCluster(t, "--nodes", "1", "--cookie", "secret").with("PAXOSKV_COOKIE=secret")
	plain := filepath.Join(t.TempDir(), "plain")
	require.NoError(t, os.WriteFile(plain, []byte("echo $1\n"), 0o700))
	for _, step := range []struct {
		line, out string
		status    int
	}{
		{`"$0" lock k --try echo free`, "free\n", 0},
		{`"$0" lock k "$0" lock k --try echo ran`, "", statusTaken},
		{`"$0" lock k "$0" lock k --wait 0 echo ran`, "", statusTaken},
		{`"$0" lock k no-such-command`, "", 127},
		{`"$0" lock k /etc/passwd`, "", 126},
		{`"$0" lock k sh -c 'kill -KILL $$'`, "", 137},
		{`"$0" lock k ` + plain + ` interpreted`, "interpreted\n", 0},
		{`diff <(env | grep -v ^_= | sort) <("$0" lock k env | grep -v ^_= | sort) | grep -o '^[<>][^=]*'`, "> PAXOSKV_LOCK_TOKEN\n", 0},
		{`exec 3</dev/null 7</dev/null; test "$(ls /proc/self/fd)" = "$("$0" lock k ls /proc/self/fd)"`, "", 0},
		{`trap '' HUP INT; "$0" lock k sh -c 'kill -HUP $$; kill -INT $$; echo survives'`, "survives\n", 0},
	} {
		out, errs, status := r.script(t, step.line)
		require.Equal(t, step.status, status, "%s: %s%s", step.line, out, errs)
		require.Equal(t, step.out, out, step.line)
	}
}

// sockets counts the sockets of the children of a process.
func sockets(t *testing.T, parent int) (n int) {
	t.Helper()
	for _, pid := range children(t, parent) {
		fds, _ := filepath.Glob(fmt.Sprintf("/proc/%d/fd/*", pid))
		for _, fd := range fds {
			if info, err := os.Stat(fd); err == nil && info.Mode()&os.ModeSocket != 0 {
				n++
			}
		}
	}
	return n
}

func TestSignalCancelsTheWaitForALock(t *testing.T) {
	r := startCluster(t, "--nodes", "1")
	r.under(t, "job", "1ms", "", "sleep 60")
	for s, status := range map[syscall.Signal]int{syscall.SIGTERM: 143, syscall.SIGKILL: -1} {
		waiter := r.command(t, "lock job echo ran")
		out := lines(t, waiter, waiter.StdoutPipe)
		expect.Eventually(t, "the waiter connects", func() bool { return sockets(t, waiter.Process.Pid) >= 3 })
		require.NoError(t, waiter.Process.Signal(s))
		require.False(t, out.Scan(), "the keeper exits, and runs nothing")
		require.Error(t, wait(t, waiter))
		require.Equal(t, status, waiter.ProcessState.ExitCode())
	}
}

// waiters returns the number of clients that wait for a lock on a node.
func (r *testCluster) waiters(t *testing.T, node int) int64 {
	t.Helper()
	out, errs, _ := r.run(t, "doctor 1 --json")
	var facts doctor.Facts
	require.NoError(t, json.Unmarshal([]byte(out), &facts), errs)
	facts.Sort()
	return facts.Node(fmt.Sprintf("node%d@127.0.0.1", node)).Report.Count("waiters")
}

// The commands wait on different nodes.
func TestWaitingCommandsRunInOrderOfArrival(t *testing.T) {
	parts.Long(t)
	r := startCluster(t)
	holder, _ := r.under(t, "job", "1ms", "", "sleep 60")
	order := filepath.Join(t.TempDir(), "order")
	var waiters []*exec.Cmd
	for i, node := range []int{3, 1, 2, 3, 1} {
		before := r.waiters(t, node)
		cmd := program(t, "lock", "job", "--at", strconv.Itoa(node), "--", "bash", "-c", fmt.Sprint("echo -n ", i, " >>", order))
		cmd.Env = r.env
		lines(t, cmd, cmd.StdoutPipe)
		expect.Eventually(t, "the command is queued", func() bool { return r.waiters(t, node) > before })
		waiters = append(waiters, cmd)
	}
	require.NoError(t, holder.Process.Signal(syscall.SIGTERM))
	for _, cmd := range waiters {
		require.NoError(t, wait(t, cmd))
	}
	ran, err := os.ReadFile(order)
	require.NoError(t, err)
	require.Equal(t, "01234", string(ran))
}

func TestLockSurvivesOneUnresponsiveMember(t *testing.T) {
	parts.Long(t)
	r := startCluster(t)
	cmd, out := r.under(t, "job", "1ms", "", "sleep 6; echo finished")
	r.shell(t, "pause-node 1", "ok") // the one that commands ask first
	require.True(t, out.Scan(), "the job was stopped")
	require.NoError(t, wait(t, cmd))
	_, errs, status := r.with("PAXOSKV_TIMEOUT=10s").run(t, "lock job --try true")
	require.Equal(t, statusOK, status, errs)
}

// One member that still replies does not keep the lock, and neither SIG_IGN nor a full standard
// error saves the job.
func TestLostLockKillsJobDespiteBlockedStderr(t *testing.T) {
	parts.Long(t)
	r := startCluster(t)
	cmd := program(t, "lock", "job", "bash", "-c", "trap '' TERM; yes >&2 & echo $!; wait")
	cmd.Env = r.env
	_, err := cmd.StderrPipe()
	require.NoError(t, err)
	pid := nextPID(t, lines(t, cmd, cmd.StdoutPipe))
	r.shell(t, "pause-node 2", "ok")
	r.shell(t, "pause-node 3", "ok")
	expect.Eventually(t, "the job exits", func() bool { return gone(t, pid) })
}

// The next holder may be running, so the job gets no time to clean up.
func TestLockKillsJobAtOnceWhenKeyIsErased(t *testing.T) {
	r := startCluster(t, "--nodes", "1", "--emptiable-bucket", "jobs")
	cmd, out := r.with("PAXOSKV_BUCKET=jobs").under(t, "job", "1h", "trap 'echo cleans up; sleep 600' TERM; sleep 600 &", "wait")
	r.shell(t, "empty jobs", "ok")
	require.False(t, out.Scan(), out.Text())
	require.Error(t, wait(t, cmd))
	require.Equal(t, statusFailed, cmd.ProcessState.ExitCode())
}

func TestErasureEndsGracePeriodOfSuspectedLoss(t *testing.T) {
	r := startCluster(t, "--nodes", "1", "--emptiable-bucket", "jobs")
	cmd, out := r.with("PAXOSKV_BUCKET=jobs").under(t, "job", "1h", "trap 'echo cleans up; sleep 600' TERM; sleep 600 &", "wait")
	r.shell(t, "pause-node 1", "ok")
	require.True(t, out.Scan())
	require.Equal(t, "cleans up", out.Text())
	r.shell(t, "resume-node 1", "ok")
	r.shell(t, "empty jobs", "ok")
	require.Error(t, wait(t, cmd))
	require.Equal(t, statusFailed, cmd.ProcessState.ExitCode())
}
