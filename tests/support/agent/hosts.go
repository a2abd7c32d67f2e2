package agent

import (
	"context"
	"fmt"
	"slices"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/internal/base/ergoext"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
	"github.com/paxoskv/paxoskv/term"
	"github.com/paxoskv/paxoskv/tests/support/alarms"
	"github.com/paxoskv/paxoskv/tests/support/batching"
	"github.com/paxoskv/paxoskv/tests/support/transfers"
)

// hosts returns a host for each kind of the chaos suite.
func hosts() []gen.SupervisorChildSpec {
	return []gen.SupervisorChildSpec{Counters.Host(), batching.Counters.Host(), alarms.Timers.Host(), alarms.RestoredTimers.Host(),
		transfers.Accounts.Host()}
}

// StartHosts starts the node's host of each kind. The previous ones may still be draining.
func (n *Node) StartHosts(_ struct{}, _ *struct{}) error {
	for _, host := range hosts() {
		if _, err := n.node.Spawn(host.Name, host.Options, host.Child, host.Args...); err != nil {
			return err
		}
	}
	return nil
}

// StopHosts stops those hosts as their supervisor would, which begins their drains.
func (n *Node) StopHosts(_ struct{}, _ *struct{}) error {
	for _, spec := range hosts() {
		host := n.node.ProcessByName(spec.Name)
		if host == nil {
			return fmt.Errorf("the host of the %s has exited by itself", spec.Name)
		}
		if err := host.Exit("shutdown"); err != nil {
			return err
		}
		ergoext.AwaitGone(host)
	}
	return nil
}

// DeleteHostKeys deletes the keys of the hosts of both kinds of counters on some nodes, so that
// other hosts take their entities over.
func (n *Node) DeleteHostKeys(nodes []string, _ *struct{}) error {
	ctx, kv := context.Background(), paxoskv.Default()
	for _, kind := range []string{Counters.Name, batching.Counters.Name} {
		for e, err := range kv.WithPrefix(entitykey.HostsOf(etf.Atom(kind))).Keys(ctx) {
			if err != nil {
				return err
			}
			key, _ := term.Encode(e.Key) // it has been decoded
			if host, isHost := entitykey.ParseHostKey(key); isHost && slices.Contains(nodes, string(host.Pid.Node)) {
				if err := kv.DeleteKey(ctx, e.Key); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

// CallAccount makes the call of an order of package transfers.
func (n *Node) CallAccount(order string, _ *struct{}) error { return transfers.Send(n.node, order) }

// CallTimer calls a timer with the default timeout.
func (n *Node) CallTimer(r alarms.Request, _ *struct{}) error {
	return r.Call(context.Background(), n.node)
}
