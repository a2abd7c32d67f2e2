package bucket

import (
	"context"
	"fmt"
	"time"

	"github.com/paxoskv/paxoskv/internal/base/sleep"
	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
)

const (
	// capabilitiesGrace is how long a request waits for the capabilities of a node that has just
	// connected.
	capabilitiesGrace = 250 * time.Millisecond
	// capabilitiesInterval is how often it checks for them meanwhile.
	capabilitiesInterval = 2 * time.Millisecond
)

// A feature is what all nodes must support before any uses it.
type feature struct {
	capability paxos.Capability
	// ability completes "the node cannot".
	ability string
}

var (
	swaps        = feature{paxos.CapSwap, "store changed values"}
	transactions = feature{paxos.CapTxn, "take part in transactions"}
)

// support is what this node knows about one capability in its cluster.
type support struct {
	// lacking is a node that is known to lack it, and unknown is a member that may.
	lacking, unknown string
	// unknownConnected reports that the member unknown is connected, so it will reply or
	// disconnect.
	unknownConnected bool
	// awaited reports that a connected node has yet to reply with its capabilities.
	awaited bool
	// initialized reports that this node knows the members.
	initialized bool
}

func (s *Store) support(c paxos.Capability) (x support) {
	s.Driver.View(func(v machine.View) {
		x.lacking, x.awaited = v.Lacking(c)
		x.unknown, x.unknownConnected = v.UnknownMember(c)
		x.initialized = v.Config().Epoch > 0
	})
	return x
}

// RequireSwaps returns ErrRefused unless all nodes support swaps.
func (s *Store) RequireSwaps(ctx context.Context, p driver.WithoutQuorum) error {
	return s.require(ctx, swaps, p)
}

// require returns ErrRefused unless every member and every connected node has a feature, because
// any other node could not read a key that uses it. Safety does not depend on this check: that node
// would lose the messages about the key.
//
// A node that has just started knows nothing about a disconnected member. It waits for a quorum,
// and asks the others.
func (s *Store) require(ctx context.Context, f feature, p driver.WithoutQuorum) error {
	for waited, asked := time.Duration(0), ""; ; {
		switch x := s.support(f.capability); {
		case x.lacking != "":
			return fmt.Errorf("%w: the version of %s cannot %s; upgrade or remove that node", status.ErrRefused, x.lacking, f.ability)
		case x.initialized && x.unknown == "" && (!x.awaited || waited >= capabilitiesGrace):
			return nil
		case s.Driver.Err() != nil:
			return s.Driver.Err()
		case ctx.Err() != nil:
			return s.Driver.CancellationError(context.Cause(ctx), false)
		case !s.Driver.Serves() && p != driver.Retry:
			return status.ErrNoQuorum
		case !s.Driver.Serves():
			_ = Await(ctx, func() *Store { return s }, Serves) // the cases above report its errors
			waited, asked = 0, ""
		case x.unknown != "" && x.unknown != asked:
			s.askAboutMember(ctx, x.unknown, f.capability)
			asked = x.unknown
		case x.unknown == "" || waited < capabilitiesGrace:
			sleep.For(ctx, capabilitiesInterval)
			waited += capabilitiesInterval
			if waited == capabilitiesGrace {
				asked = "" // the others may have connected to the member since
			}
		case x.unknownConnected:
			sleep.For(ctx, capabilitiesGrace)
			asked = ""
		default:
			return fmt.Errorf("%w: the member %s is disconnected, and no connected node knows whether its version can %s; "+
				"start or replace that member", status.ErrRefused, x.unknown, f.ability)
		}
	}
}

// askAboutMember runs Driver.AskAboutMember once for all concurrent callers, and waits for it or
// until ctx is done.
func (s *Store) askAboutMember(ctx context.Context, member string, c paxos.Capability) {
	ask := func() (any, error) {
		s.Driver.AskAboutMember(member, c)
		return nil, nil
	}
	select {
	case <-s.memberQueries.DoChan(string(c)+" "+member, ask):
	case <-ctx.Done():
	}
}
