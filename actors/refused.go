package actors

import (
	"fmt"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	"github.com/ergo-services/ergo/node"

	"github.com/paxoskv/paxoskv/dist"
	"github.com/paxoskv/paxoskv/internal/base/ergoext"
	"github.com/paxoskv/paxoskv/internal/base/status"
)

// RefusedCluster is Cluster for options that are invalid. Each start fails with err.
func RefusedCluster(err error) gen.SupervisorBehavior {
	return &supervisor{plan: func(...etf.Term) plan { return plan{description: "cluster service", err: err, runsStore: true} }}
}

// checkCookie returns an error if the node of p accepts peers that have no secret. Package dist has
// its own cookie, which is never empty.
func checkCookie(p gen.Process) error {
	if n, ok := p.Env(node.EnvKeyNode).(node.Node); ok && p.Env(dist.EnvKey) == nil && ergoext.HasEmptyCookie(n) {
		return fmt.Errorf("%w: the cookie of node %s is empty, so anyone could read and change all keys; "+
			"pass the same random cookie to ergo.StartNode on all nodes", status.ErrRefused, p.NodeName())
	}
	return nil
}

// ProcessInit fails on a node without a cookie, so that the error reaches the caller that starts
// the node.
func (a *application) ProcessInit(p gen.Process, args ...etf.Term) (gen.ProcessState, error) {
	if err := checkCookie(p); err != nil {
		return gen.ProcessState{}, err
	}
	return a.Application.ProcessInit(p, args...)
}
