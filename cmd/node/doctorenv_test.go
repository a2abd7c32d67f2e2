package main

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// A script that examines the numbered nodes of a host may have PAXOSKV_AT for other commands.
func TestDoctorKeepsTheNodesOfItsHostDespiteTheEnvironment(t *testing.T) {
	t.Parallel()
	env := program(t).Env
	for _, name := range []string{"1", "db@127.0.0.1"} { // two clusters with one EPMD
		cmd := program(t, name, "--size", "1", "--in-memory", "--no-shell")
		cmd.Env = env
		log := lines(t, cmd, cmd.StderrPipe)
		for log.Scan() && !strings.Contains(log.Text(), "[quorum:yes]") {
			t.Log(log.Text())
		}
	}
	for _, step := range []struct {
		at, flag, examined string
		hasNotice          bool
	}{
		{"gone@127.0.0.1", "--wait=false", "node1@", true},
		{"no@node@name", "--wait=false", "node1@", true},
		{"db@127.0.0.1", "--wait", "node1@", true},
		{"db@127.0.0.1", "--wait=false", "db@", false},
		{"1", "--wait", "node1@", false},
	} {
		cmd := program(t, "doctor", step.flag)
		cmd.Env = append(slices.Clone(env), "PAXOSKV_AT="+step.at)
		out, errs, status := runProgram(t, cmd, "")
		require.Equal(t, statusOK, status, "%v: %s%s", step, out, errs)
		require.Contains(t, out, step.examined, step)
		require.Equal(t, step.hasNotice, strings.Contains(errs, "PAXOSKV_AT"), "%v: %s", step, errs)
	}
}
