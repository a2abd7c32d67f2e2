package archive

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/term"
)

func TestEditedTermIsNotSilentlyChanged(t *testing.T) {
	for _, line := range []string{`{"key":"sale%10","value":"1"}`, `{"key":"a","value":"50%"}`, `{"key":"a","value":"1","ties":["{key,b}%c"]}`} {
		_, err := Read(strings.NewReader(line + "\n" + `{"keys":1}`))
		require.ErrorContains(t, err, "would start a comment", line)
	}
}

// Older versions wrote their backups with term.Format.
func TestTermsOfOlderBackupsAreRead(t *testing.T) {
	for _, want := range []any{[]byte("Zo\xeb"), "Zoë", "C:\temp"} {
		text, err := json.Marshal(term.Format(want))
		require.NoError(t, err)
		a := readLines(t, `{"key":"a","value":`+string(text)+`}`)
		raw, err := a.Value(a.Parts[0].records[0])
		require.NoError(t, err)
		got, err := term.Decode(raw)
		require.NoError(t, err)
		require.Equal(t, want, got)
	}
}
