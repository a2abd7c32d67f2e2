package programs

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/term"
)

// Release 0.5 decoded any map as the zero time, which was a wrong result.
func TestMapIsNoTime(t *testing.T) {
	kv := startAlone(t)
	e, err := kv.Put(testContext(t), "k", map[string]int{"year": 2020})
	require.NoError(t, err)
	var at time.Time
	err = e.Decode(&at)
	if release == "0.5" {
		require.NoError(t, err)
		require.Zero(t, at)
		return
	}
	require.ErrorIs(t, err, term.ErrMisfit)
}
