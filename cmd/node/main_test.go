//go:build linux

package main

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/cmd/node/client"
	"github.com/paxoskv/paxoskv/cmd/node/config"
	"github.com/paxoskv/paxoskv/dist/epmd"
	"github.com/paxoskv/paxoskv/internal/base/progname"
	"github.com/paxoskv/paxoskv/tests/support/parts"
	"github.com/paxoskv/paxoskv/tests/support/ports"
	"github.com/paxoskv/paxoskv/tests/support/spawn"
)

// programEnv makes the test binary run as the program, and is inherited by the nodes of a launcher.
// The value losesStore makes the store of each node fail, and twoNames limits clients to two node
// names.
const (
	programEnv = "TEST_PROGRAM"
	losesStore = "loses its store"
	twoNames   = "two names for clients"
)

func TestMain(m *testing.M) {
	if os.Getenv(programEnv) == "" {
		// Under nohup or in the background, these signals are ignored, and children would inherit
		// that.
		for _, s := range []os.Signal{syscall.SIGHUP, syscall.SIGINT} {
			if signal.Ignored(s) {
				signal.Notify(make(chan os.Signal, 1), s)
			}
		}
		os.Exit(m.Run())
	}
	switch os.Getenv(programEnv) {
	case twoNames:
		client.Names = 2
	case losesStore:
		start = startAndKillStore
	}
	panics := make(chan os.Signal, 1)
	signal.Notify(panics, syscall.SIGUSR1)
	go func() {
		<-panics
		panic("asked to")
	}()
	main()
}

// startAndKillStore starts a real node and kills the supervisor of its cluster service.
func startAndKillStore(ctx context.Context, cfg config.Config, log *slog.Logger) (*node, error) {
	n, err := startNode(ctx, cfg, log)
	if err == nil {
		n.Node().ProcessByName("PaxosKV.ClusterSup").Kill()
	}
	return n, err
}

// program prepares a run of the program with a home directory of its own.
func program(t *testing.T, args ...string) *exec.Cmd {
	t.Helper()
	self, err := os.Executable()
	require.NoError(t, err)
	cmd := exec.Command(self, args...)
	cmd.Env = append(parts.Environ(), programEnv+"=1", "HOME="+t.TempDir(), "XDG_CONFIG_HOME=", "GORACE=atexit_sleep_ms=0",
		fmt.Sprintf("%s=%d", epmd.PortEnv, ports.One(t)))
	return cmd
}

// runProgram runs cmd with the given input, and returns its standard output, standard error and
// exit status.
func runProgram(t *testing.T, cmd *exec.Cmd, in string) (out, errs string, status int) {
	t.Helper()
	cmd.Stdin = strings.NewReader(in)
	out, errs, status, err := spawn.Main().Run(cmd)
	require.NoError(t, err)
	return out, errs, status
}

// wait waits for cmd to exit, and kills it after a minute.
func wait(t *testing.T, cmd *exec.Cmd) error {
	t.Helper()
	timer := time.AfterFunc(time.Minute, func() {
		t.Error("the program did not end")
		_ = cmd.Process.Kill()
	})
	defer timer.Stop()
	return cmd.Wait()
}

// lines starts a program, and returns what it writes to one of its outputs.
func lines(t *testing.T, cmd *exec.Cmd, output func() (io.ReadCloser, error)) *bufio.Scanner {
	t.Helper()
	out, err := output()
	require.NoError(t, err)
	require.NoError(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Process.Kill() })
	return bufio.NewScanner(out)
}

func TestHelpAndUsageErrors(t *testing.T) {
	t.Parallel()
	out, errs, status := runProgram(t, program(t, "--help"), "")
	for _, what := range []string{"NAME@HOST", "--data-dir DIR", "local ", "doctor ", "exit status is"} {
		require.Contains(t, out, what)
	}
	require.Empty(t, errs)
	require.Equal(t, statusOK, status)
	for _, args := range [][]string{{}, {"one"}, {"1", "--size", "0"}, {"local", "--nodes", "x"}, {"1", "2"}, {"1", "--nodes", "3"},
		{"local", "--join", "a@h"}, {"local", "1"}, {"doctor", "--size", "3"}, {"doctor", "a"}, {"_", "--data-dir", "d"}} {
		out, errs, status := runProgram(t, program(t, args...), "")
		require.Empty(t, out)
		require.True(t, strings.HasPrefix(errs, progname.Base+": usage: "), errs)
		require.Equal(t, statusUsage, status, args)
	}
}

func TestVersionNamesErgoAndGo(t *testing.T) {
	t.Parallel()
	out, said, status := runProgram(t, program(t, "--version"), "")
	require.Zero(t, status, said)
	require.Regexp(t, `^paxoskv .*, ergo v1\.999\.224, go1\.\S+\n$`, out)
}

func TestNodeRunsPipedScript(t *testing.T) {
	t.Parallel()
	in := "put a b\nget a\n\n% comment\n-wrong\ncluster\nspawn\n"
	out, errs, status := runProgram(t, program(t, "db@127.0.0.1", "--size", "1", "--in-memory", "--log-level", "warn"), in)
	require.Regexp(t, `^{ok,b}\n{ok,b}\n{error,{bad_command,.*\n`+regexp.QuoteMeta("{ok,[{size,1},{nodes,['db@127.0.0.1']},{quorum,true}]}")+
		`\n{ok,#Pid<db@127\.0\.0\.1\..*>}\n$`, out)
	require.Empty(t, errs)
	require.Equal(t, statusOK, status)
}

func TestStoreFailureExitsWithCause(t *testing.T) {
	t.Parallel()
	cmd := program(t, "1", "--no-shell", "--routes", "node2@127.0.0.1:1")
	cmd.Env = append(cmd.Env, programEnv+"="+losesStore)
	_, errs, status := runProgram(t, cmd, "")
	require.Equal(t, statusFailed, status)
	require.Regexp(t, `level=ERROR .*store failed`, errs)
	require.Regexp(t, `\n`+progname.Base+`: .*closed: .*supervisor.*cluster service`, errs)
}

func TestWorldReadableCookieFileIsRejected(t *testing.T) {
	for command, want := range map[string]int{"1": statusFailed, "local": statusFailed, "doctor": statusCannotCheck} {
		cmd := program(t, command)
		home := t.TempDir()
		cmd.Env = append(cmd.Env, "HOME="+home)
		require.NoError(t, os.WriteFile(filepath.Join(home, ".erlang.cookie"), []byte("SECRET"), 0o600))
		require.NoError(t, os.Chmod(filepath.Join(home, ".erlang.cookie"), 0o644))
		_, errs, status := runProgram(t, cmd, "get a\n")
		require.Regexp(t, `\.erlang\.cookie.*owner only`, errs)
		require.Equal(t, want, status)
	}
}

func TestDoctorFailsWithoutNodes(t *testing.T) {
	t.Parallel()
	doctor := func(args ...string) (out, errs string, status int) {
		cmd := program(t, append([]string{"doctor"}, args...)...)
		cmd.Env = append(cmd.Env, epmd.PortEnv+"=1")
		return runProgram(t, cmd, "")
	}
	out, errs, status := doctor()
	require.Empty(t, out)
	require.Regexp(t, `EPMD.*127\.0\.0\.1.*not respond`, errs)
	require.Equal(t, statusCannotCheck, status)
	out, _, status = doctor("1", "--json")
	require.Contains(t, out, `"no store node responds"`)
	require.Equal(t, statusFindings, status)
}

// Only nodes named nodeN are discovered automatically.
func TestUnnumberedNodesAreListedInError(t *testing.T) {
	t.Parallel()
	cmd := program(t, "db@127.0.0.1", "--size", "1", "--in-memory", "--no-shell")
	said := lines(t, cmd, cmd.StderrPipe)
	for said.Scan() && !strings.Contains(said.Text(), "[quorum:yes]") {
		t.Log(said.Text())
	}
	for _, command := range []string{"doctor", "keys"} {
		asks := program(t, command)
		asks.Env = cmd.Env
		_, errs, _ := runProgram(t, asks, "")
		require.Contains(t, errs, "db@127.0.0.1")
		require.Contains(t, errs, "--at NODE or PAXOSKV_AT")
	}
	for at, args := range map[string][]string{"gone@127.0.0.1,db@127.0.0.1": {"doctor"}, "gone@127.0.0.1": {"doctor", "db@127.0.0.1"}} {
		asks := program(t, args...)
		asks.Env = append(slices.Clone(cmd.Env), "PAXOSKV_AT="+at)
		out, errs, status := runProgram(t, asks, "")
		require.Equal(t, statusOK, status, out+errs)
		require.NotContains(t, out, "gone")
	}
}

// firstLineThenStop returns the first line of standard error, and checks that SIGTERM then causes a
// clean exit.
func firstLineThenStop(t *testing.T, cmd *exec.Cmd) string {
	t.Helper()
	errs := lines(t, cmd, cmd.StderrPipe)
	require.True(t, errs.Scan())
	line := errs.Text()
	require.NoError(t, cmd.Process.Signal(syscall.SIGTERM))
	require.NoError(t, wait(t, cmd), "a signal causes a clean exit")
	return line
}

func TestScriptBehavesTheSameInAnyEncoding(t *testing.T) {
	for _, script := range []string{"put a b\nget a\n", "\ufeffput a b\r\nget a\r\n", "put a b\rget a", "\xff\xfep\x00u\x00t\x00 \x00a\x00 \x00b\x00\n\x00g\x00e\x00t\x00 \x00a\x00"} {
		out, errs, status := runProgram(t, program(t, "1", "--size", "1", "--log-level", "error"), script)
		require.Equal(t, "{ok,b}\n{ok,b}\n", out, "%q", script)
		require.Empty(t, errs)
		require.Equal(t, statusOK, status)
	}
}

func TestScriptStopsAtFirstFailure(t *testing.T) {
	for line, cause := range map[string]string{
		"ptu c d": "{error,{bad_command,", "put k 50 % off": "{error,{bad_command,", "put a c": "the key has another value: {ok,b}",
	} {
		out, errs, status := runProgram(t, program(t, "1", "--size", "1", "--log-level", "error"), "put a b\n\n"+line+"\nget a\n")
		require.Equal(t, 2, strings.Count(out, "\n"), out)
		require.Contains(t, errs, "skipped: line 3: "+cause)
		require.Equal(t, statusScript, status)
	}
	_, errs, status := runProgram(t, program(t, "local", "--nodes", "1"), "get none\nput a b\n")
	require.Contains(t, errs, "skipped: line 1: {error,not_found}; if that line may fail, begin it with -\n")
	require.Equal(t, statusScript, status)
}

func TestMisspelledVariableStopsNodeButNotClient(t *testing.T) {
	for command, want := range map[string]int{"1": statusUsage, "local": statusUsage, "help": statusOK} {
		cmd := program(t, command)
		cmd.Env = append(cmd.Env, "PAXOSKV_DATADIR=/data")
		_, errs, status := runProgram(t, cmd, "")
		require.Regexp(t, `PAXOSKV_DATADIR.*PAXOSKV_DATA_DIR`, errs)
		require.Equal(t, want, status, command)
	}
}

// The launcher warns about a questionable cookie; its nodes do not repeat that. Neither rejects the
// variables of other commands.
func TestEnvironmentWarningsArePrintedOnce(t *testing.T) {
	cmd := program(t, "local", "--nodes", "2", "--log-level", "error", "--http", "127.0.0.1:"+strconv.Itoa(int(ports.One(t))))
	cmd.Env = append(cmd.Env, "PAXOSKV_COOKIE=SECRET ", "PAXOSKV_TIMEOUT=5s", "PAXOSKV_AT=", "PAXOSKV_JOIN=")
	out, errs, status := runProgram(t, cmd, "put a b\n")
	require.Zero(t, status, errs)
	require.Equal(t, "{ok,b}\n", out)
	require.Len(t, regexp.MustCompile(`cookie.*whitespace`).FindAllString(errs, -1), 1, errs)
	require.Equal(t, 1, strings.Count(errs, progname.Base+": "), errs)
}

// Service managers send SIGHUP to request a reload.
func TestServiceIgnoresSIGHUP(t *testing.T) {
	t.Parallel()
	cmd := program(t, "1", "--no-shell")
	said := lines(t, cmd, cmd.StderrPipe)
	require.True(t, said.Scan())
	require.Contains(t, said.Text(), "level=INFO")
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", cmd.Process.Pid))
	require.NoError(t, err)
	var ignored uint64
	_, after, _ := strings.Cut(string(status), "SigIgn:")
	_, err = fmt.Sscanf(after, "%x", &ignored)
	require.NoError(t, err)
	require.NotZero(t, ignored&(1<<(syscall.SIGHUP-1)))
	require.NoError(t, cmd.Process.Signal(syscall.SIGHUP))
	require.NoError(t, cmd.Process.Signal(syscall.SIGTERM))
	require.NoError(t, wait(t, cmd))
}
