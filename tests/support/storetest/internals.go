package storetest

import (
	"github.com/ergo-services/ergo/gen"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/internal/serve/boot/testaccess"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

// LongSilence sets the silence timeout to expect.Silence. Start has no public option for it.
func LongSilence() paxoskv.StartOption {
	return testaccess.Silence(expect.Silence).(paxoskv.StartOption)
}

// Internals returns the node's store behind a handle from Start or Of.
func Internals(kv *paxoskv.Store) *bucket.Store { return testaccess.Store(kv) }

// Intents returns the number of an actor's intents that have not ended.
func Intents(actor gen.Process) int { return testaccess.Intents(actor) }
