package hosting

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/base/termfmt"
	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/term"
)

// nestedTuples returns an encoded term of any depth, as a BEAM node can send it.
func nestedTuples(depth int) []byte {
	tuples := slices.Repeat([]byte{termfmt.TagSmallTuple, 1}, depth)
	return slices.Concat([]byte{termfmt.TagVersion}, tuples, []byte{termfmt.TagNil})
}

func TestUndecodableCastIsNotAcknowledged(t *testing.T) {
	for depth, want := range map[int]bool{term.MaxDepth - 1: true, term.MaxDepth + 1: false} {
		_, _, ok := parseDeliver(etf.Tuple{deliverTag, etf.Atom(Cast), []byte("id"), nestedTuples(depth), 1000})
		require.Equal(t, want, ok, depth)
	}
}

func TestUndecodableReplyIsIndeterminate(t *testing.T) {
	var v any
	err := DecodeReply(nestedTuples(term.MaxDepth+1), &v)
	require.ErrorIs(t, err, status.ErrIndeterminate)
	require.ErrorIs(t, err, term.ErrTooDeep)
	require.ErrorIs(t, DecodeReply(nestedTuples(1), new(int)), term.ErrMisfit)
}

func TestOversizedRequestIsNeverBusy(t *testing.T) {
	h := &Host{store: &bucket.Store{Driver: new(driver.Driver)}, stats: new(status.KindStats), routing: load{requests: 65536}}
	payload := make([]byte, 64<<20+1)
	for _, c := range []struct {
		request Request
		want    verdict
	}{
		{Request{ID: strings.Repeat("x", 1024)}, busy},
		{Request{ID: strings.Repeat("x", 1025)}, tooLarge},
		{Request{Payload: payload[1:]}, busy},
		{Request{Payload: payload}, tooLarge},
	} {
		outcomes := make(chan outcome)
		h.routeAsync(t.Context(), c.request, time.Now(), func(o outcome) { outcomes <- o })
		require.Equal(t, c.want, (<-outcomes).verdict)
	}
}
