package bucket_test

import (
	"flag"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// Few tests change enough keys to pack a mutable record, so "make test-packed" repeats them with
// this flag.
func init() {
	flag.BoolFunc("packed", "pack every mutable record at once", func(string) error {
		paxos.DefaultTiming.OpenRecords = -1
		return nil
	})
}
