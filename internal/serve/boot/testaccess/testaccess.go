// Package testaccess lets tests in other packages reach what package paxoskv does not export.
// Package paxoskv sets the variables, and tests/support/storetest calls them. The types of package
// paxoskv appear as any, because that package imports this one.
package testaccess

import (
	"time"

	"github.com/ergo-services/ergo/gen"

	"github.com/paxoskv/paxoskv/internal/store/bucket"
)

var (
	// Silence returns a paxoskv.StartOption that sets the silence timeout.
	Silence func(timeout time.Duration) any
	// Store returns the node's store behind a *paxoskv.Store.
	Store func(handle any) *bucket.Store
	// Intents returns the number of an actor's intents that have not ended.
	Intents func(actor gen.Process) int
)
