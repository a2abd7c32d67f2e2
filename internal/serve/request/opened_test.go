package request_test

import (
	"bytes"
	"encoding/binary"
	"runtime"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/serve/request"
	"github.com/paxoskv/paxoskv/term"
)

func opened(t *testing.T, message any) any {
	t.Helper()
	v, err := request.Opened(message)
	require.NoError(t, err)
	return v
}

// empties is a list of n empty lists: one byte each, for which Go's values would take
// forty times as much.
func empties(n int) term.Raw {
	raw := binary.BigEndian.AppendUint32(term.Raw{131, 108}, uint32(n))
	return append(raw, bytes.Repeat([]byte{106}, n+1)...)
}

// A request takes only a few times as much memory as it has bytes, whatever it holds.
func TestLargeRequestUsesBoundedMemory(t *testing.T) {
	const size = 1 << 20
	long := empties(size)
	for name, c := range map[string]struct {
		message any
		fault   string
	}{
		"value":      {tuple{atom("put"), "k", long, list{}}, ""},
		"key":        {tuple{atom("put"), long, 1, list{tuple{atom("key"), long}}}, ""},
		"default":    {tuple{atom("get"), "k", list{tuple{atom("default"), long}, atom("rev")}}, ""},
		"options":    {tuple{atom("get"), "k", long}, "elements"},
		"no option":  {tuple{atom("get"), "k", list{long}}, "elements"},
		"pid":        {tuple{atom("put"), "k", 1, list{tuple{atom("pid"), long}}}, "takes a pid"},
		"no request": {tuple{atom("got"), long}, "bytes"},
		"no tuple":   {long, "elements"},
	} {
		t.Run(name, func(t *testing.T) {
			raw := encoded(t, c.message)
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			_, err := request.Parse(raw, false)
			runtime.ReadMemStats(&after)
			if c.fault == "" {
				require.NoError(t, err)
			} else {
				require.ErrorIs(t, err, request.ErrBadRequest)
				require.ErrorContains(t, err, c.fault)
			}
			require.Less(t, after.TotalAlloc-before.TotalAlloc, uint64(5*len(raw)))
		})
	}
}

// A long request means the same as a short one.
func TestLargeRequestParsesLikeSmallOne(t *testing.T) {
	value := strings.Repeat("long", 1000)
	parsed, err := request.Parse(encoded(t, tuple{atom("put"), "k", value, list{tuple{atom("pid"), pid}, atom("rev")}}), false)
	require.NoError(t, err)
	r := parsed.(request.Put)
	require.Equal(t, "k", r.Query.Key)
	require.Equal(t, encoded(t, value), r.Query.Value)
	require.Equal(t, "n@host", r.Query.Ties[0].Node)
	require.True(t, r.Rev)
}
