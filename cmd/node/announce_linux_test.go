package main

import (
	"context"
	"fmt"
	"net"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/dist/epmd"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/parts"
	"github.com/paxoskv/paxoskv/tests/support/ports"
	"github.com/paxoskv/paxoskv/tests/support/spawn"
)

func TestCommandsWorkWhileTheNodeThatServesEPMDIsPaused(t *testing.T) {
	t.Parallel()
	parts.Long(t)
	port := fmt.Sprint(ports.One(t))
	env := append(program(t).Env, epmd.PortEnv+"="+port, "PAXOSKV_COOKIE=secret")
	command := func(line string) *exec.Cmd {
		cmd := program(t, strings.Fields(line)...)
		cmd.Env = env
		return cmd
	}
	var first *exec.Cmd
	for i := 1; i <= 3; i++ {
		cmd := command(fmt.Sprintf("%d --no-shell", i))
		require.NoError(t, cmd.Start())
		t.Cleanup(func() {
			_ = cmd.Process.Kill()
			_ = cmd.Wait()
		})
		if i == 1 {
			first = cmd
		}
		expect.Eventually(t, "the node registers with EPMD", func() bool {
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			entries, _ := epmd.Names(ctx, net.JoinHostPort("127.0.0.1", port))
			return len(entries) == i
		})
	}
	out, errs, status := runProgram(t, command("doctor --wait"), "")
	require.Equal(t, statusOK, status, out+errs)

	require.NoError(t, spawn.Signal(first.Process, syscall.SIGSTOP))
	for _, step := range [][2]string{{"put a 1 --timeout 12s", "1\n"}, {"get a --at 3", "1\n"}, {"lock l --at 2 -- echo ran", "ran\n"}} {
		out, errs, status := runProgram(t, command(step[0]), "")
		require.Equal(t, statusOK, status, "%s: %s", step[0], errs)
		require.Equal(t, step[1], out, step[0])
	}
}
