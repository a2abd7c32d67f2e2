package api_test

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strconv"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

const (
	// machineMiB is the memory of a small machine, and valueKiB the size of a value.
	machineMiB, valueKiB = 512, 64
	// memoryFile is the variable with the path of the file that replaces /proc/meminfo.
	memoryFile = "MEMINFO"
)

// onSmallMachine runs a program with a setting of the garbage collector, in a process that sees
// machineMiB of memory in its own mount namespace. It fails if the process has ever used more.
func onSmallMachine(t *testing.T, setting string, program func()) {
	parts.Long(t)
	if os.Getenv(memoryFile) != "" {
		program()
		require.Less(t, peakKiB(t), machineMiB<<10)
		return
	}
	file := filepath.Join(t.TempDir(), "meminfo")
	require.NoError(t, os.WriteFile(file, fmt.Appendf(nil, "MemTotal: %d kB\n", machineMiB<<10), 0o644))
	self, err := os.Executable()
	require.NoError(t, err)
	script := `mount --bind "$` + memoryFile + `" /proc/meminfo && exec "$0" -test.v "$1"`
	cmd := exec.Command("sh", "-c", script, self, "-test.run=^"+t.Name()+"$")
	cmd.Env = append(os.Environ(), memoryFile+"="+file, "GOGC=", "GOMEMLIMIT=", setting)
	cmd.SysProcAttr = &syscall.SysProcAttr{Unshareflags: syscall.CLONE_NEWNS}
	out, err := cmd.CombinedOutput()
	if os.IsPermission(err) {
		parts.Need(t, parts.Network)
	}
	require.NoError(t, err, string(out))
	t.Log(string(out))
}

func peakKiB(t *testing.T) int {
	status, err := os.ReadFile("/proc/self/status")
	require.NoError(t, err)
	peak, err := strconv.Atoi(string(regexp.MustCompile(`VmHWM:\s*(\d+)`).FindSubmatch(status)[1]))
	require.NoError(t, err)
	t.Logf("the peak is %d MiB", peak>>10)
	return peak
}

// storeBesideCache stores values while the program has a cache, and returns the first error.
func storeBesideCache(t *testing.T, cacheMiB, dataMiB int) error {
	cache := bytes.Repeat([]byte{1}, cacheMiB<<20)
	defer runtime.KeepAlive(cache)
	kv, ctx, value := startAlone(t, "small@127.0.0.1", paxoskv.InMemory()), apptest.Context(t), make([]byte, valueKiB<<10-1024)
	for i := range dataMiB << 10 / valueKiB {
		if _, err := kv.Put(ctx, i, value, paxoskv.FailFast()); err != nil {
			t.Logf("stored %d MiB", i*valueKiB>>10)
			return err
		}
	}
	return nil
}

func TestMemoryThatTheProgramManages(t *testing.T) {
	for name, c := range map[string]struct {
		setting           string
		cacheMiB, dataMiB int
	}{
		"beside_a_cache":   {"GOMEMLIMIT=460MiB", 370, 40},
		"only_data":        {"GOMEMLIMIT=460MiB", 0, 370},
		"frequent_collect": {"GOGC=10", 370, 40},
	} {
		t.Run(name, func(t *testing.T) {
			onSmallMachine(t, c.setting, func() { require.NoError(t, storeBesideCache(t, c.cacheMiB, c.dataMiB)) })
		})
	}
}

func TestMemoryIsFullBeforeItRunsOut(t *testing.T) {
	for name, c := range map[string]struct {
		setting  string
		cacheMiB int
	}{
		"defaults":       {"GOGC=100", 0},
		"beside_a_cache": {"GOMEMLIMIT=460MiB", 370},
		"only_data":      {"GOMEMLIMIT=460MiB", 0},
	} {
		t.Run(name, func(t *testing.T) {
			onSmallMachine(t, c.setting, func() {
				require.ErrorIs(t, storeBesideCache(t, c.cacheMiB, machineMiB), paxoskv.ErrFull)
			})
		})
	}
}
