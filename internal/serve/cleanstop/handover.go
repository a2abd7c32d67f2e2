package cleanstop

import (
	"context"
	"sync"

	"github.com/paxoskv/paxoskv/internal/base/sleep"
	"github.com/paxoskv/paxoskv/internal/serve/request"
	"github.com/paxoskv/paxoskv/internal/store/stopstate"
)

// handOver waits until a quorum remains without this member. Giving its seat to a spare ends its
// confirmations, as a stop does, so meanwhile it checks whether holders depend on them.
func (st *stop) handOver() {
	s := st.store
	var checking sync.WaitGroup
	defer checking.Wait()
	ctx, cancel := context.WithCancel(st.handover)
	defer cancel()
	s.Driver.SetDispensable(0)
	checking.Go(func() {
		for sleep.For(ctx, surveyInterval) {
			st.checkDispensable(ctx)
		}
	})
	s.Driver.Leave(ctx, func() { s.StopState.SetPhase(stopstate.HandingOver) })
}

// checkDispensable asks all store nodes whether their holders can do without this member.
func (st *stop) checkDispensable(ctx context.Context) {
	s, self := st.store, []string{st.store.Name()}
	config, _, _ := s.Driver.Membership()
	depends := s.Driver.HoldersDependOn(self)
	for _, p := range st.queryPeers(ctx, request.StopStatus{Nodes: self}) {
		depends = depends || p.holdersDepend
	}
	if config == nil || depends {
		s.Driver.SetDispensable(0)
	} else {
		s.Driver.SetDispensable(config.Epoch)
	}
}
