package cluster

import (
	"cmp"
	"fmt"
	"os/exec"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/cmd/node/config"
	"github.com/paxoskv/paxoskv/tests/support/parts"
	"github.com/paxoskv/paxoskv/tests/support/spawn"
)

// OnCluster runs a command with an input, which asks a cluster.
func OnCluster(t *testing.T, c *Cluster, input, name string) (out, errs string, status int) {
	t.Helper()
	return Command{Cookie: c.Cookie(), Input: input}.Run(t, name, "--at", c.At(1)+","+c.At(2), "--timeout", "20s")
}

// Command is a run of the program to its end.
type Command struct {
	Cookie, Input string
	Program       string        // a build of it, such as an earlier release; today's if empty
	on            spawn.Starter // nil means this machine
	Mapper        uint16        // the port of the EPMD that it uses; 0 means none
}

// Run returns what the command prints, and its exit status.
func (c Command) Run(t *testing.T, args ...string) (out, errs string, status int) {
	t.Helper()
	cmd := exec.Command(cmp.Or(c.Program, Program(t)), args...)
	cmd.Env = append(parts.Environ(), "HOME="+t.TempDir(),
		fmt.Sprintf("ERL_EPMD_PORT=%d", max(c.Mapper, 1)), "GORACE=atexit_sleep_ms=0 exitcode=0")
	if c.Cookie != "" { // the command refuses an empty variable
		cmd.Env = append(cmd.Env, config.EnvOf("cookie")+"="+c.Cookie)
	}
	cmd.Stdin = strings.NewReader(c.Input)
	if c.on == nil {
		c.on = spawn.Main()
	}
	out, errs, status, err := c.on.Run(cmd)
	require.NoError(t, err)
	return out, errs, status
}

// Ask runs a command on nodes with a cookie, and returns everything that it prints.
func Ask(t *testing.T, c *Cluster, cookie string, nodes []int, args ...string) (said string, status int) {
	t.Helper()
	out, errs, status := Command{Cookie: cookie}.Run(t, append(args, "--at", strings.Join(Addresses(c, nodes...), ","))...)
	return out + errs, status
}

// Doctor runs "paxoskv doctor" and returns its findings, its table and its exit status. It
// uses only the cluster's EPMD.
func Doctor(t *testing.T, on spawn.Starter, c *Cluster, cookie string, args ...string) (findings []string, table string, status int) {
	t.Helper()
	out, errs, status := Command{Cookie: cookie, on: on, Mapper: c.EPMDPort()}.Run(t, append([]string{"doctor"}, args...)...)
	require.Empty(t, spawn.WithoutRacesOfErgo(errs))
	said, table, _ := strings.Cut(out, "\n\n")
	t.Log(out)
	return strings.Split(said, "\n"), table, status
}

// Refused runs a node that must not start, and returns its log.
func Refused(t *testing.T, args ...string) string {
	t.Helper()
	_, errs, status := Command{Cookie: "c"}.Run(t, append(args, "--routes", "node9@127.0.0.1:9", "--no-shell")...)
	require.Equal(t, 1, status, errs)
	return errs
}

// Addresses lists nodes with their ports.
func Addresses(c *Cluster, numbers ...int) (patients []string) {
	for _, n := range numbers {
		patients = append(patients, c.At(n))
	}
	return patients
}

// OnFirst runs a command on node 1, requires an exit status, and returns all output.
func OnFirst(t *testing.T, c *Cluster, want int, input string, args ...string) string {
	t.Helper()
	return ProgramOnFirst(t, "", c, want, input, args...)
}

// ProgramOnFirst is onFirst with the command of another version.
func ProgramOnFirst(t *testing.T, program string, c *Cluster, want int, input string, args ...string) string {
	t.Helper()
	out, errs, status := Command{Program: program, Cookie: c.Cookie(), Input: input}.Run(t, append(args, "--at", c.At(1), "--timeout", "30s")...)
	require.Equal(t, want, status, errs)
	return out + errs
}

// BackupOf returns a backup with these lines.
func BackupOf(lines ...string) string {
	return fmt.Sprintf("%s\n{\"keys\":%d}\n", strings.Join(lines, "\n"), len(lines))
}
