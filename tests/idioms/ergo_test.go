package idioms

import (
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"testing"

	"github.com/paxoskv/paxoskv/app"
	"github.com/paxoskv/paxoskv/paxoskvtest"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
)

// idiom is a use of ergo's gen.Server. want and differs have its result as fmt.Sprint formats it.
type idiom struct {
	name    string
	want    string
	differs *difference
	run     func(s *subject) any
}

func (i idiom) expectation() expectation { return expectation{want: i.want, differs: i.differs} }

var ergoIdioms = slices.Concat(startIdioms, callIdioms, directIdioms, timerIdioms, signalIdioms, statusIdioms, orderIdioms, burstIdioms)

func TestErgo(t *testing.T) {
	t.Parallel()
	// Some idioms make the hosts log errors.
	quiet := app.Options{Logger: slog.New(slog.DiscardHandler)}
	c := apptest.ClusterWith(t, 3, paxoskvtest.Options{Store: quiet})
	for _, i := range ergoIdioms {
		t.Run(i.name, func(t *testing.T) {
			var running sync.WaitGroup
			for _, m := range modes {
				running.Go(func() {
					t.Run(string(m), func(t *testing.T) { i.check(newSubject(t, m, c.Node(0), c.Node(1))) })
				})
			}
			running.Wait()
		})
	}
}

func (i idiom) check(s *subject) {
	i.expectation().check(s.t, s.mode, fmt.Sprint(i.run(s)))
	s.awaitMove() // fails if the idiom has not begun the move, or has blocked it
}

func TestManualListsDifferencesInGo(t *testing.T) {
	var all []expectation
	for _, i := range ergoIdioms {
		all = append(all, i.expectation())
	}
	requireListed(t, "Go", all)
}
