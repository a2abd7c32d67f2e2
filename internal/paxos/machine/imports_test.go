package machine

import (
	"go/build"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

// pure is what the core may import. These are left out on purpose: time (clocks), math/rand and crypto/rand (random
// numbers), sync and context (goroutines), log, log/slog and os (I/O), and ergo. fmt is for String methods and notes.
var pure = []string{"cmp", "container/heap", "encoding/binary", "fmt", "hash/fnv", "iter", "maps", "math", "slices", "strconv", "strings"}

// core has the packages of the core. Each may also import those before it.
var core = []string{"internal/containers", "internal/paxos", "internal/paxos/acceptor", "internal/paxos/proposer", "internal/paxos/membership",
	"internal/paxos/machine", "internal/paxos/watch"}

// The core is pure: it uses no ergo, clock, goroutine, random number or log. And the roles know the words of the
// protocol only, except that a member reads and merges what its acceptor holds.
func TestCoreImportsNothingOfTheWorld(t *testing.T) {
	allowed := pure
	for _, dir := range core {
		p, err := build.ImportDir(filepath.Join("../../..", dir), 0)
		require.NoError(t, err)
		require.NotEmpty(t, p.GoFiles)
		require.Subset(t, allowed, p.Imports, dir)
		allowed = append(allowed, "github.com/paxoskv/paxoskv/"+dir)
	}
}
