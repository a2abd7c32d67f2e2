package cleanstop

import (
	"slices"
	"time"

	"github.com/paxoskv/paxoskv/internal/base/sleep"
)

const (
	// surveyInterval is the delay between two surveys while other nodes need this member.
	surveyInterval = 20 * time.Millisecond
	// logDelay is how long a wait lasts before its reason is logged.
	logDelay = 500 * time.Millisecond
)

// The reasons for which a stopping member keeps running.
const (
	holdersDepend = "holders still need its confirmations, because another member has just started"
	hostsDrain    = "entities or singletons on other nodes may still save their state"
	peersStop     = "other stopping nodes need its vote to finish"
)

// waitWhile waits until reason returns "", or the handover timeout expires. A node that cannot
// contribute to a quorum does not wait.
func (st *stop) waitWhile(reason func(survey) string) {
	s := st.store
	began, why, logged := time.Now(), "", ""
	for st.handover.Err() == nil {
		if !st.canHelp() {
			return
		}
		why = reason(st.survey())
		if why == "" {
			return
		}
		if why != logged && time.Since(began) >= logDelay {
			s.Driver.Logger().Info("waiting to stop", "reason", why)
			logged = why
		}
		sleep.For(st.handover, surveyInterval)
	}
	if why != "" {
		st.warn("the handover timed out, so this member stops although it is needed", "reason", why,
			"timeout", s.Driver.HandoverTimeout(), "hint", "raise the handover timeout")
	}
}

// canHelp reports whether this node is a member, has a quorum and can vote.
func (st *stop) canHelp() bool {
	s := st.store
	return slices.Contains(s.ClusterInfo().Members, s.Name()) && s.Driver.Serves() && !s.Driver.LacksFiles()
}

// reasonToServe returns why this member must still accept requests. Hosts on the BEAM have no store
// of their own, and save through the members.
func (st *stop) reasonToServe(v survey) string {
	if v.losesQuorum() && st.hosts.mayDrain(st.handover, st.store) {
		return hostsDrain
	}
	return v.reasonOfHolders()
}

// reasonToVote returns why this member must still vote after its own work has finished.
func (st *stop) reasonToVote(v survey) string {
	if v.losesQuorum() && v.anyUnfinished {
		return peersStop
	}
	return v.reasonOfHolders()
}

// losesQuorum reports whether the stops in progress leave no quorum, as when all nodes stop. A
// member that hands over restores the quorum, and may be waiting for this one to exit.
func (v survey) losesQuorum() bool { return !v.quorumStays && !v.anyHandingOver }

// reasonOfHolders returns holdersDepend if a wait can spare holders their notification.
func (v survey) reasonOfHolders() string {
	if v.quorumStays && v.holdersDepend {
		return holdersDepend
	}
	return ""
}
