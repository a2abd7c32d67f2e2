package doctor

import (
	"errors"
	"fmt"

	"github.com/paxoskv/paxoskv/dist"
)

// SetError records that the attempt to connect to the node failed with err.
func (n *Node) SetError(err error) {
	n.Reach, n.Why, n.Err = Reach(dist.ReachOf(err)), err.Error(), err
	if name := PeerName(err); name != "" {
		n.Why = fmt.Sprintf("its name is %q", name)
	}
}

// PeerName returns the name that a node gave in the handshake, if err reports that a different name
// was expected. Otherwise it returns "".
func PeerName(err error) string {
	var misnamed interface{ PeerName() string }
	if errors.As(err, &misnamed) {
		return misnamed.PeerName()
	}
	return ""
}
