package programs

import (
	"math/big"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/term"
)

// Release 0.5 ignored the content of these maps and left the zero value, which was a wrong result.
func TestMapThatDoesNotFitIsAnError(t *testing.T) {
	encoded, err := term.Encode(map[string]string{"Year": "last"})
	require.NoError(t, err)
	for _, into := range []any{new(time.Time), new(big.Int), new(struct{ Year int })} {
		err := term.DecodeInto(encoded, into)
		if release == "0.5" {
			require.NoError(t, err, "%T", into)
		} else {
			require.ErrorIs(t, err, term.ErrMisfit, "%T", into)
		}
	}
}
