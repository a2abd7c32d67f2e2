package report

import (
	"sync"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
)

// sources has the arguments of AddSource.
type sources struct {
	mu  sync.Mutex
	all []func(*status.Report)
}

// AddSource makes each report of a store pass through add, with which a package above this one
// adds its state. add must not block.
func AddSource(s *bucket.Store, add func(*status.Report)) {
	sources := bucket.Shared[sources](s)
	sources.mu.Lock()
	defer sources.mu.Unlock()
	sources.all = append(sources.all, add)
}

func addFromSources(r *status.Report, s *bucket.Store) {
	sources := bucket.Shared[sources](s)
	sources.mu.Lock()
	all := sources.all
	sources.mu.Unlock()
	for _, add := range all {
		add(r)
	}
}
