package web

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// largestWrite records a stream, and the size of its largest write.
type largestWrite struct {
	all  strings.Builder
	size int
}

func (w *largestWrite) Write(p []byte) (int, error) {
	w.size = max(w.size, len(p))
	return w.all.Write(p)
}

func TestStreamedJSONEqualsThatOfEncodingJSON(t *testing.T) {
	for _, unit := range []string{"a", "<", "\x00", "é", "\u2028", "😀", "\x80", "\xF0\x9F", "\x7F\"\\"} {
		for offset := range 4 {
			text := strings.Repeat("x", offset) + strings.Repeat(unit, 3*bufferBytes)
			for _, v := range []any{keyEntry{Value: text, Text: &text, Ties: []string{"a", text}}, change{Key: text}} {
				want, err := json.Marshal(v)
				require.NoError(t, err)
				var got largestWrite
				require.NoError(t, streamJSON(&got, "", v, ""))
				require.True(t, string(want) == got.all.String(), "%q after %d bytes", unit, offset)
				require.Less(t, got.size, 2*bufferBytes)
			}
		}
	}
}
