package acceptor

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

func TestCopiesDoNotDisplaceRecentRecords(t *testing.T) {
	const window = 10
	m := newMember(window)
	m.choose(mutableEntry(1))
	for i := range 10 * window {
		m.StoreProven(paxos.Key(fmt.Sprint("copy/", i)), ballotAt(1), mutableEntry(1), new(paxos.Output))
	}
	require.Equal(t, 1, m.OpenRecords())
}
