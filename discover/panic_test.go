package discover_test

import (
	"context"
	"sync/atomic"
	"testing"

	"github.com/paxoskv/paxoskv/discover"
)

// panicsOnce is a discoverer with a bug.
type panicsOnce struct{ hasPanicked atomic.Bool }

func (d *panicsOnce) Discover(context.Context) ([]discover.Node, error) {
	if !d.hasPanicked.Swap(true) {
		panic("bad value")
	}
	return []discover.Node{{Name: "a@h"}}, nil
}

func TestFollowOutlastsPanicOfDiscoverer(t *testing.T) {
	follow(t, new(panicsOnce)).comes(t, map[string]string{"a@h": ""})
}
