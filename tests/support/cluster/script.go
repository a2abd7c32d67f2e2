package cluster

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// StartAlone starts the program as a person does in a terminal: its nodes find others through EPMD.
func StartAlone(t *testing.T, epmd int, args ...string) *Shell {
	t.Helper()
	return New(t, Setup{}).Run([]string{"PAXOSKV_COOKIE=numbers", fmt.Sprint("ERL_EPMD_PORT=", epmd)},
		append(args, "--log-level", "error")...)
}

// StartShells starts nodes of the program, and waits until each is connected to all.
func StartShells(t *testing.T, c *Cluster, numbers ...int) []*Shell {
	t.Helper()
	var all []*Shell
	for _, number := range numbers {
		all = append(all, c.StartShell(number))
	}
	for _, s := range all {
		s.Expect("cluster", ClusterLine(3, numbers...))
	}
	return all
}

// ClusterLine is the reply to the shell command "cluster" when these nodes are connected and have a
// quorum.
func ClusterLine(size int, numbers ...int) string {
	var names []string
	for _, number := range numbers {
		names = append(names, "'"+Name(number)+"'")
	}
	return fmt.Sprintf("{ok,[{size,%d},{nodes,[%s]},{quorum,true}]}", size, strings.Join(names, ","))
}

// Script runs commands on a shell, each with its expected answer.
func Script(t *testing.T, s *Shell, lines ...string) {
	t.Helper()
	for i := 0; i < len(lines); i += 2 {
		got, err := s.Do(lines[i])
		require.NoError(t, err)
		require.Equal(t, lines[i+1], got, "%s on %s", lines[i], s.Name)
	}
}

// ValueOf runs a command and returns the value in its {ok,...}.
func ValueOf(t *testing.T, s *Shell, command string) string {
	t.Helper()
	got, err := s.Do(command)
	require.NoError(t, err)
	require.True(t, strings.HasPrefix(got, "{ok,"), "%s: %s", command, got)
	return strings.TrimSuffix(strings.TrimPrefix(got, "{ok,"), "}")
}
