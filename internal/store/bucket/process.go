package bucket

import (
	"errors"
	"fmt"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	"github.com/ergo-services/ergo/node"

	"github.com/paxoskv/paxoskv/internal/base/ergoext"
)

// OfProcess returns the store of the node on which p runs.
func OfProcess(p gen.Process) (*Store, error) {
	n, ok := p.Env(node.EnvKeyNode).(node.Node)
	if !ok {
		return nil, errors.New("the process has no node in its environment")
	}
	s := Of(n, p)
	s.Driver.UseTransportOf(p)
	return s, nil
}

// OpenRole opens a role of a bucket for the actor p. args are the actor's start arguments: only the
// bucket's name.
func OpenRole(p gen.Process, role Role, args []etf.Term) (*Bucket, error) {
	var name string
	if len(args) == 1 {
		name, _ = args[0].(string)
	}
	if name == "" {
		return nil, fmt.Errorf("a bucket's actor takes the bucket's name, got %v", args)
	}
	s, err := OfProcess(p)
	if err != nil {
		return nil, err
	}
	ergoext.LimitArrivals(p, func() int { return s.Driver.Limits().UnderWay })
	return s.Open(name, role), nil
}

// ReplaceStopped is OfProcess, except that it replaces a store that has stopped. It first waits
// until that store's data directory is closed.
func ReplaceStopped(p gen.Process) (*Store, error) {
	s, err := OfProcess(p)
	if err != nil || s.Driver.Err() == nil {
		return s, err
	}
	s.Driver.Close()
	s.deregister()
	return OfProcess(p)
}
