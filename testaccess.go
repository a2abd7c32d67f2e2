package paxoskv

import (
	"time"

	"github.com/ergo-services/ergo/gen"

	"github.com/paxoskv/paxoskv/internal/serve/boot/testaccess"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
)

// An export_test.go would serve only the tests in this directory, and not those in tests/api.
func init() {
	testaccess.Silence = func(timeout time.Duration) any {
		return startOption(func(o *startOptions) { o.node.Links.Silence = timeout })
	}
	testaccess.Store = func(handle any) *bucket.Store { return handle.(*Store).on }
	testaccess.Intents = countIntents
}

func countIntents(p gen.Process) (n int) {
	intents.Lock()
	defer intents.Unlock()
	for at, all := range intents.of {
		if at.actor == p.Context() {
			n += len(all)
		}
	}
	return n
}
