package request

import (
	"slices"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/store/stopstate"
)

// The requests to the cluster service that concern clean stops.
type (
	// NotifyStop is {notify_stop, Pid}.
	NotifyStop struct{ PID etf.Pid }
	// StopStatus is {stop_status, Nodes}. The sender knows that those nodes are stopping.
	StopStatus struct{ Nodes []string }
)

// stopPhases has the atom of each stopstate.Phase.
var stopPhases = []etf.Atom{
	stopstate.NotStopping: "running", stopstate.Stopping: "stopping",
	stopstate.HandingOver: "handing_over", stopstate.Finished: "finished",
}

// Term returns the request.
func (r StopStatus) Term() etf.Term {
	nodes := etf.List{}
	for _, name := range r.Nodes {
		nodes = append(nodes, etf.Atom(name))
	}
	return etf.Tuple{etf.Atom("stop_status"), nodes}
}

// parseStopStatus decodes the argument of stop_status, or returns nil if it is invalid.
func parseStopStatus(arg any) any {
	nodes, isList := arg.(etf.List)
	if !isList {
		return nil
	}
	var r StopStatus
	for _, node := range nodes {
		name, isAtom := node.(etf.Atom)
		if !isAtom {
			return nil
		}
		r.Nodes = append(r.Nodes, string(name))
	}
	return r
}

// Reply returns {ok, Phase, HoldersDepend}.
func (StopStatus) Reply(phase stopstate.Phase, holdersDepend bool) etf.Term {
	return etf.Tuple{etf.Atom("ok"), stopPhases[phase], holdersDepend}
}

// Read is the inverse of Reply. A node of release 0.4 or earlier rejects the request, and counts as
// running.
func (StopStatus) Read(reply any) (phase stopstate.Phase, holdersDepend bool) {
	parts, _ := reply.(etf.Tuple)
	if len(parts) != 3 {
		return stopstate.NotStopping, false
	}
	name, _ := parts[1].(etf.Atom)
	holdersDepend = parts[2] == etf.Term(true) || parts[2] == etf.Term(etf.Atom("true"))
	return stopstate.Phase(max(slices.Index(stopPhases, name), 0)), holdersDepend
}
