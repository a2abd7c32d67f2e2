package hooks

import (
	"fmt"

	"github.com/paxoskv/paxoskv/tests/support/overlay"
)

const memoryEnv = "CHAOS_MEMORY_BYTES"

// memoryEdits replace the measurement of the memory that the data may use. A container could not
// leave only a few megabytes, because the rest of the process needs far more.
var memoryEdits = []overlay.Edit{
	{"internal/node/memory/share.go", "func (s *Share) Measure(dataBytes int64) int64 {\n", `func (s *Share) Measure(dataBytes int64) int64 {
	if chaosMemoryBytes > 0 {
		return chaosMemoryBytes
	}
`},
	{"internal/node/memory/chaos.go", "", fmt.Sprintf(`package memory

import (
	"os"
	"strconv"
)

var chaosMemoryBytes, _ = strconv.ParseInt(os.Getenv(%q), 10, 64)
`, memoryEnv)},
}

// MemoryForData returns the environment variable that gives the data of a node a number of bytes of
// memory. With 0, the node measures its memory.
func MemoryForData(bytes int) string { return fmt.Sprint(memoryEnv, "=", bytes) }
