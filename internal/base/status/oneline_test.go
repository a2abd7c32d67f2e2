package status

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestExcerptEscapesAndCutsBetweenCharacters(t *testing.T) {
	for text, want := range map[string]string{
		"": `""`, "Zoë": `"Zoë"`, "\xff\x1b": `"\xff\x1b"`, "\u202e\"": `"\u202e\""`, "äääää": `"ääää"…`, "1234567\n": `"1234567"…`,
	} {
		require.Equal(t, want, Excerpt(text, 8))
	}
}
