package ergoext_test

import (
	"bytes"
	"testing"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/base/ergoext"
	"github.com/paxoskv/paxoskv/term"
)

func TestDecodeAllowsEnvelopeAroundDeepestTerm(t *testing.T) {
	nested := func(levels int) term.Raw {
		return append(append(term.Raw{131}, bytes.Repeat([]byte{104, 1}, levels)...), 97, 7)
	}
	v, err := ergoext.DecodeReply(nested(term.MaxDepth + 5))
	require.NoError(t, err)
	for range term.MaxDepth + 5 {
		v = v.(etf.Tuple)[0]
	}
	require.Equal(t, 7, v)
	_, err = ergoext.DecodeReply(nested(2 * term.MaxDepth))
	require.ErrorIs(t, err, term.ErrTooDeep)
}
