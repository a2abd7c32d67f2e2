//go:build linux

package chaos

import (
	"bytes"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/hooks"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

// A power cut loses only what a killed program wrote and did not sync, all of it or some sectors.
func TestPowerLossDropsOnlyUnsyncedWrites(t *testing.T) {
	parts.Need(t, parts.Network) // as the runs that cut the power: it takes a build of all of Go
	dir, disk := t.TempDir(), t.TempDir()
	source, path := filepath.Join(dir, "main.go"), filepath.Join(disk, "file")
	require.NoError(t, os.WriteFile(source, []byte(`package main

import (
	"bytes"
	"fmt"
	"os"
	"syscall"
)

func main() {
	file, err := os.Create(os.Args[1])
	put := func(b string, at int64) {
		if err == nil {
			_, err = file.WriteAt(bytes.Repeat([]byte(b), 1024), at)
		}
	}
	put("a", 0)
	put("a", 1024)
	put("a", 2048)
	file.Sync()
	put("b", 512)
	syscall.Fdatasync(int(file.Fd()))
	put("c", 1024)
	put("d", 1536)
	fmt.Println(err)
	select {}
}
`), 0o600))
	build(t, dir, nil, source)
	cmd := exec.Command(filepath.Join(dir, "main"), path)
	cmd.Env = append(os.Environ(), hooks.JournalEnv+"="+disk)
	out, err := cmd.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, cmd.Start())
	said := make([]byte, 6)
	_, err = out.Read(said)
	require.NoError(t, err)
	require.NoError(t, cmd.Process.Kill())
	require.Error(t, cmd.Wait())
	require.Equal(t, "<nil>\n", string(said))
	lost := map[int]bool{}
	for seed := range uint64(9) {
		after := t.TempDir()
		require.NoError(t, os.CopyFS(after, os.DirFS(disk)))
		n, err := powerCut(after, after, rand.New(rand.NewPCG(seed, 0)))
		require.NoError(t, err)
		got, err := os.ReadFile(filepath.Join(after, "file"))
		require.NoError(t, err)
		back := 0
		for i, written := range "abcddaaa"[:6] {
			now := got[i*sector : (i+1)*sector]
			if synced := "abbaaa"[i]; synced != byte(written) && now[0] == synced {
				back++
				written = rune(synced)
			}
			require.Equal(t, bytes.Repeat([]byte{byte(written)}, sector), now, "sector %d", i)
		}
		require.Equal(t, n, back)
		lost[n] = true
	}
	require.True(t, lost[3] && len(lost) > 1, "%v", lost)
}
