package ergoext

import (
	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
)

// {Shed, Name} replaces a request that the distribution has discarded before it was complete. Name
// is the atom with which the request began. See LimitArrivals.
const Shed = etf.Atom("$paxos_kv_shed")

const envArrivalLimit gen.EnvKey = "paxoskv:ArrivalLimit"

// LimitArrivals lets the distribution discard a large call to p while the fragments of other
// messages take more than limit() bytes. p then receives a call with the request {Shed, Name},
// which it must answer.
func LimitArrivals(p gen.Process, limit func() int) { p.SetEnv(envArrivalLimit, limit) }

// ArrivalLimit returns the current limit of LimitArrivals. ok is false if p has none.
func ArrivalLimit(p gen.Process) (bytes int, ok bool) {
	limit, ok := p.Env(envArrivalLimit).(func() int)
	if !ok {
		return 0, false
	}
	return limit(), true
}
