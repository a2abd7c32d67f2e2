package agent

import (
	"context"
	"fmt"

	"github.com/paxoskv/paxoskv/entity"
	"github.com/paxoskv/paxoskv/internal/ergoext"
	"github.com/paxoskv/paxoskv/tests/support/alarms"
)

// kinds are those of the chaos suite.
var kinds = []*entity.Kind{&Counters, &alarms.Timers, &alarms.RestoredTimers}

// StartHosts starts the node's host of each kind. The previous ones may still be draining.
func (n *Node) StartHosts(_ struct{}, _ *struct{}) error {
	for _, kind := range kinds {
		host := kind.Host()
		if _, err := n.node.Spawn(host.Name, host.Options, host.Child, host.Args...); err != nil {
			return err
		}
	}
	return nil
}

// StopHosts stops those hosts as their supervisor would, which begins their drains.
func (n *Node) StopHosts(_ struct{}, _ *struct{}) error {
	for _, kind := range kinds {
		host := n.node.ProcessByName(kind.Name)
		if host == nil {
			return fmt.Errorf("the host of the %s has exited by itself", kind.Name)
		}
		if err := host.Exit("shutdown"); err != nil {
			return err
		}
		ergoext.AwaitGone(host)
	}
	return nil
}

// CallTimer calls a timer with the default timeout.
func (n *Node) CallTimer(r alarms.Request, _ *struct{}) error {
	return r.Call(context.Background(), n.node)
}
