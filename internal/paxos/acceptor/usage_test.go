package acceptor

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

func TestBucketIsListedWhileItHasLiveEntries(t *testing.T) {
	const x, y = "\x01x", "\x01y"
	s := newShelf(t)
	s.load(x, 2)
	s.accept(y+"0", false)
	s.erase("\x01z0")
	require.Equal(t, []paxos.Key{x, y}, s.a.Buckets())

	s.erase(x + "0")
	s.erase(x + "0")
	s.accept(x+"1", false)
	require.Equal(t, []paxos.Key{x, y}, s.a.Buckets())

	s.erase(x + "1")
	require.Equal(t, []paxos.Key{y}, s.a.Buckets())
}
