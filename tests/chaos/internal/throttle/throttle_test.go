package throttle

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestBytesArriveAtTheRateInTheFile(t *testing.T) {
	l, now := limiter{file: filepath.Join(t.TempDir(), "rate")}, time.Unix(0, 0)
	require.NoError(t, os.WriteFile(l.file, []byte("1000"), 0o600))
	require.Equal(t, time.Second-burst, l.reserve(now, 1000))
	require.Equal(t, 3*time.Second-burst, l.reserve(now, 2000), "connections share the limit")

	now = now.Add(time.Hour)
	require.Equal(t, time.Second-burst, l.reserve(now, 1000), "idle time does not accumulate")

	require.NoError(t, os.WriteFile(l.file, []byte("0"), 0o600))
	require.Zero(t, l.reserve(now.Add(reloadInterval), 1000))
}
