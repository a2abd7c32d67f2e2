package drivertest

import (
	"context"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
)

// CallingNode is a Node whose driver can call other nodes, for example for their capabilities and
// clocks.
type CallingNode struct {
	*Node
	// Serve handles each call instead of the called node. It may send the reply later.
	Serve func(node string, request etf.Term, send func(reply etf.Term))
}

// Spawn runs the temporary process of ergoext.Call.
func (n *CallingNode) Spawn(_ string, _ gen.ProcessOptions, b gen.ProcessBehavior, _ ...etf.Term) (gen.Process, error) {
	p := &caller{node: n, server: b.(gen.ServerBehavior)}
	return p, p.server.Init(&gen.ServerProcess{ProcessState: gen.ProcessState{Process: p}})
}

// caller is a process that only sends a call and receives its reply.
type caller struct {
	gen.Process
	node   *CallingNode
	server gen.ServerBehavior
}

func (*caller) Self() etf.Pid            { return etf.Pid{} }
func (*caller) MakeRef() etf.Ref         { return etf.Ref{} }
func (*caller) Context() context.Context { return context.Background() }
func (*caller) Kill()                    {}

func (p *caller) Send(to any, call etf.Term) error {
	p.node.Serve(to.(gen.ProcessID).Node, call.(etf.Tuple)[2], func(reply etf.Term) {
		_ = p.server.HandleInfo(nil, etf.Tuple{p.MakeRef(), reply})
	})
	return nil
}
