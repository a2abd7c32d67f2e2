package driver

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/base/ergoext"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
	"github.com/paxoskv/paxoskv/internal/paxos/membership"
)

// A node learns the capabilities of a peer as a client does: it calls the peer's cluster service. A
// version without capabilities replies bad_request and logs nothing, so every version gives a
// definite reply.

// capabilitiesTimeout is how long a node waits for the capabilities of a peer before it asks again.
const capabilitiesTimeout = 3 * time.Second

// Capabilities returns the capabilities of this version as a list of atoms.
func Capabilities() etf.List { return CapabilityAtoms(paxos.Supported()) }

// CapabilityAtoms returns capabilities as a list of atoms.
func CapabilityAtoms(names []paxos.Capability) etf.List {
	atoms := etf.List{}
	for _, c := range names {
		atoms = append(atoms, etf.Atom(c))
	}
	return atoms
}

// syncCapabilities copies the known capabilities of a peer to its outbox, and requests them if they
// are unknown. It is called with mu held.
func (d *Driver) syncCapabilities(v machine.View, peer string) {
	if !d.peers.SetCapabilities(peer, v.Capabilities(peer)) {
		return
	}
	incarnation, needs := v.NeedsCapabilities(peer)
	if !needs || d.capabilityRequests[peer] == incarnation {
		return
	}
	d.capabilityRequests[peer] = incarnation
	go func() {
		names, err := d.requestCapabilities(peer)
		d.step(func(n *machine.Node, out *paxos.Output) {
			if d.capabilityRequests[peer] == incarnation {
				delete(d.capabilityRequests, peer)
			}
			if err == nil {
				n.SetCapabilities(now(), peer, incarnation, names, out)
				d.syncCapabilities(n.View(), peer)
			}
		})
	}()
}

// requestCapabilities calls the cluster service of a peer.
func (d *Driver) requestCapabilities(peer string) ([]paxos.Capability, error) {
	ctx, cancel := context.WithTimeout(d.ctx, capabilitiesTimeout)
	defer cancel()
	a, err := d.Ask(ctx, peer, ClusterName, etf.Atom("capabilities"))
	switch {
	case errors.Is(err, ergoext.ErrNoNode):
		return nil, nil // a node that cannot make calls uses no extensions
	case err != nil:
		return nil, err
	}
	return parseCapabilities(a.Term)
}

// AskAboutMember requests the last known capabilities of a member from the other connected members,
// and records the first reply that shows whether it has c. It returns then, or when all have
// replied or timed out.
func (d *Driver) AskAboutMember(member string, c paxos.Capability) {
	var others []string
	d.View(func(v machine.View) { others = paxos.Names(v.Up()) })
	others = slices.DeleteFunc(others, func(name string) bool { return name == member || name == d.Name() })
	ctx, cancel := context.WithTimeout(d.ctx, capabilitiesTimeout)
	defer cancel()
	replies := make(chan any, len(others))
	for _, other := range others {
		go func() {
			a, _ := d.Ask(ctx, other, ClusterName, etf.Tuple{etf.Atom("capabilities"), etf.Atom(member)}) // a failure has no term
			replies <- a.Term
		}()
	}
	for range others {
		names, ok := parseCapabilityList(<-replies) // bad_request is about the version of the other member
		if ok && membership.Decides(names, c) {
			d.stepAndWait(func(n *machine.Node, _ *paxos.Output) { n.SetLastCapabilities(member, names) })
			return
		}
	}
}

// parseCapabilityList parses {ok, [Atom]}.
func parseCapabilityList(reply any) (names []paxos.Capability, ok bool) {
	t, _ := reply.(etf.Tuple)
	if len(t) != 2 || t[0] != etf.Atom("ok") {
		return nil, false
	}
	list, ok := t[1].(etf.List)
	for _, item := range list {
		if name, ok := item.(etf.Atom); ok {
			names = append(names, paxos.Capability(name))
		}
	}
	return names, ok
}

// parseCapabilities parses {ok, [Atom]}, or the {error, {bad_request, Text}} of a version that has
// none.
func parseCapabilities(reply any) (names []paxos.Capability, err error) {
	if names, ok := parseCapabilityList(reply); ok {
		return names, nil
	}
	if t, _ := reply.(etf.Tuple); len(t) == 2 {
		if reason, _ := t[1].(etf.Tuple); t[0] == etf.Atom("error") && len(reason) == 2 && reason[0] == etf.Atom("bad_request") {
			return nil, nil
		}
	}
	return nil, fmt.Errorf("unexpected reply to the call capabilities: %v", reply)
}
