package main

import (
	"os/exec"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/cmd/node/ptytest"
)

// atTerminal starts a command as the leader of a session with a terminal. $NODE is the program, and
// $ECHO a job that repeats lines from the terminal.
func (r *testCluster) atTerminal(t *testing.T, args ...string) (*ptytest.PTY, *exec.Cmd) {
	t.Helper()
	pty := ptytest.Open(t)
	cmd := exec.Command(args[0], args[1:]...)
	cmd.Env = r.with("NODE="+program(t).Path, "PS1=prompt> ", "TERM=dumb", "LC_ALL=C", `ECHO=echo reads; while read line; do echo "got $line"; done`).env
	cmd.Stdin, cmd.Stdout, cmd.Stderr = pty.Terminal, pty.Terminal, pty.Terminal
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Setctty: true}
	require.NoError(t, cmd.Start())
	t.Cleanup(func() {
		_ = cmd.Process.Signal(syscall.SIGHUP)
		_ = cmd.Wait()
	})
	return pty, cmd
}

func TestLockedCommandKeepsItsTerminal(t *testing.T) {
	const ctrlC, ctrlD, ctrlZ, prompt = "\x03", "\x04", "\x1a", "prompt> "
	r := startCluster(t, "--nodes", "1")
	pty, _ := r.atTerminal(t, "bash", "--norc", "--noediting", "-ib")
	pty.Expect(prompt)
	suspendAndResume := func() {
		t.Helper()
		pty.Answers(ctrlZ, "Stopped")
		pty.Answers(`"$NODE" lock k --try true; echo "status $?"`+"\n", "status 6")
		pty.Answers("fg\n", "lock k")
	}

	for _, line := range []string{
		`"$NODE" lock k sh -c "$ECHO"`,
		`"$NODE" lock k sh -c "$ECHO" | cat`,
		`bash -c '"$NODE" lock k sh -c "$ECHO"; echo script goes on'`,
	} {
		pty.Answers(line+"\n", "reads")
		pty.Answers("one\n", "got one")
		suspendAndResume()
		pty.Answers("two\n", "got two")
		pty.Type(ctrlC)
		require.NotContains(t, pty.Expect(prompt), "script goes on")
		pty.Answers(`echo "status $?"`+"\n", "status 130")
	}

	t.Log("a script gets its terminal back")
	pty.Answers(`bash -c '"$NODE" lock k sh -c "$ECHO"; sh -c "$ECHO"'`+"\n", "reads")
	pty.Answers(ctrlD, "reads")
	pty.Answers("three\n", "got three")
	pty.Answers(ctrlD, prompt)

	t.Log("a job that never uses the terminal receives its signals through the wrapper")
	pty.Answers(`for i in 1 2; do "$NODE" lock k sh -c 'echo "sleeps $0"; exec sleep 60' $i </dev/null; done`+"\n", "sleeps 1")
	pty.Type(ctrlC)
	require.NotContains(t, pty.Expect(prompt), "sleeps 2")
	pty.Answers(`"$NODE" lock k sh -c 'trap "echo resumed$0; kill 0" CONT; sleep 60 & echo "sleeps $0"; wait' 3 </dev/null`+"\n", "sleeps 3")
	suspendAndResume()
	pty.Expect("resumed3")
	pty.Expect(prompt)
}

// As with "ssh -t HOST ./node lock": no shell could resume a suspended job.
func TestCtrlZWithoutJobControlIsIgnored(t *testing.T) {
	pty, cmd := startCluster(t, "--nodes", "1").atTerminal(t, "sh", "-c", `exec "$NODE" lock k sh -c "$ECHO"`)
	pty.Expect("reads")
	pty.Answers("\x1a"+"one\n", "got one")
	pty.Type("\x03")
	require.Error(t, wait(t, cmd))
	require.Equal(t, 130, cmd.ProcessState.ExitCode())
}
