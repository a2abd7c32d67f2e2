package hooks

import (
	"encoding/binary"
	"fmt"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/repo"
)

// ClockOffset returns the content of the file in ClockEnv for a clock that is ahead by offset.
func ClockOffset(offset time.Duration) []byte {
	return binary.NativeEndian.AppendUint64(nil, uint64(offset))
}

// ErlangClock is the path of a library that gives an Erlang node a wrong clock.
type ErlangClock string

// BuildErlangClock compiles that library.
func BuildErlangClock(t testing.TB) ErlangClock {
	t.Helper()
	library, source := filepath.Join(t.TempDir(), "clock.so"), repo.Path("tests/support/hooks/testdata/clock.c")
	out, err := exec.Command("cc", "-shared", "-fPIC", "-o", library, source, "-ldl").CombinedOutput()
	require.NoError(t, err, "the wrong clocks of Erlang nodes need a C compiler: %s", out)
	return ErlangClock(library)
}

// Flags returns the flags of erl for a clock that is ahead by the whole seconds of offset.
func (c ErlangClock) Flags(offset time.Duration) []string {
	return []string{"-env", "LD_PRELOAD", string(c), "-env", "CHAOS_CLOCK_SECONDS", fmt.Sprint(int(offset.Seconds()))}
}
