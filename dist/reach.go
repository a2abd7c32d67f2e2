package dist

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net"

	"github.com/paxoskv/paxoskv/dist/epmd"
	"github.com/paxoskv/paxoskv/dist/internal/shake"
	"github.com/paxoskv/paxoskv/internal/base/neterr"
	"github.com/paxoskv/paxoskv/internal/base/status"
)

// Reach classifies a failed connection attempt by the stage at which it failed.
type Reach string

// The classes of failure.
const (
	ReachUnregistered Reach = "unregistered" // EPMD has no such node.
	ReachUnmapped     Reach = "unmapped"     // EPMD cannot be queried.
	ReachUnplaced     Reach = "unplaced"     // No address is configured, and EPMD is disabled.
	ReachRefused      Reach = "refused"      // The TCP connection is refused.
	ReachUnreachable  Reach = "unreachable"  // The TCP connect times out, or the host has no route or address.
	ReachSilent       Reach = "silent"       // The port is open, but the handshake does not complete.
	ReachHungUp       Reach = "hung up"      // The handshake is aborted, usually because of a TLS mismatch.
	ReachCookie       Reach = "cookie"       // The peer has a different cookie.
	ReachMisnamed     Reach = "misnamed"     // A different node listens at the address.
	ReachTaken        Reach = "taken"        // The peer is connected to another node with this node's name.
	ReachBarred       Reach = "barred"       // One side's allow list rejects the other.
	ReachOld          Reach = "old"          // The peer's OTP version is too old.
	ReachErgo         Reach = "ergo"         // Never returned: nodes started by ergo.StartNode connect.
	ReachOdd          Reach = "odd"          // Any other failure.
)

// ReachOf classifies the error of a failed connection attempt.
func ReachOf(err error) Reach {
	var opening *net.OpError
	var query interface{ EPMDRequest() }
	switch {
	case errors.Is(err, ErrCookie), errors.Is(err, ErrStolen):
		return ReachCookie
	case errors.Is(err, ErrWrongName):
		return ReachMisnamed
	case errors.Is(err, ErrNameTaken):
		return ReachTaken
	case errors.Is(err, ErrNotAllowed):
		return ReachBarred
	case errors.Is(err, ErrMissingFlags), errors.Is(err, shake.ErrOldVersion):
		return ReachOld
	case errors.Is(err, epmd.ErrUnknownNode):
		return ReachUnregistered
	case errors.Is(err, ErrNoAddress):
		return ReachUnplaced
	case errors.As(err, &query), errors.Is(err, epmd.ErrProtocol):
		return ReachUnmapped
	case errors.As(err, &opening) && opening.Op == "dial":
		if neterr.Refused.Matches(err) {
			return ReachRefused
		}
		return ReachUnreachable
	case isClosedByPeer(err), errors.Is(err, shake.ErrMalformed), errors.As(err, new(protocolError)):
		return ReachHungUp
	case errors.Is(err, ErrHandshake), errors.Is(err, context.DeadlineExceeded):
		return ReachSilent
	}
	return ReachOdd
}

// Cause reduces r to what it implies about the peer: "absent" (not running), "silent" (no response,
// so it may be running) or "refused" (running, but one side rejects the other). It returns "" for
// ReachOdd.
func (r Reach) Cause() string {
	switch r {
	case ReachUnregistered, ReachRefused:
		return status.Absent
	case ReachUnmapped, ReachUnplaced, ReachUnreachable, ReachSilent:
		return status.Silent
	case ReachHungUp, ReachCookie, ReachMisnamed, ReachTaken, ReachBarred, ReachOld, ReachErgo:
		return status.Refused
	}
	return ""
}

// errDialing is reported for a node whose first connection attempt is still in flight.
var errDialing = errors.New("dist: first connection attempt in progress")

// Trouble returns the last connection error of each disconnected node that Connect was called for.
// The error is from this node's last attempt, or from a rejected attempt of the peer.
func (w *Wire) Trouble() map[string]error {
	trouble := w.errs()
	maps.DeleteFunc(trouble, func(_ string, err error) bool { return err == nil })
	return trouble
}

// Contacts returns the connection state of each node that Connect was called for: "linked" if it is
// connected, "trying" during the first attempt, and otherwise the Reach.Cause of its last
// connection error.
func (w *Wire) Contacts() map[string]string {
	contacts := make(map[string]string)
	for name, why := range w.errs() {
		switch why {
		case nil:
			contacts[name] = status.Linked
		case errDialing:
			contacts[name] = status.Trying
		default:
			contacts[name] = ReachOf(why).Cause()
		}
	}
	return contacts
}

// errs returns the last connection error of each node that Connect was called for; nil for a
// connected node.
func (w *Wire) errs() map[string]error {
	rejected, errs := w.recentRejections(), make(map[string]error)
	w.table.mu.Lock()
	defer w.table.mu.Unlock()
	for name, s := range w.table.entries {
		switch {
		case !s.wanted, s.alias == w.name:
		case s.connection != nil, w.table.aliased(s) != nil:
			errs[name] = nil
		default:
			errs[name] = cmp.Or(s.lastError(name, rejected), errDialing)
		}
	}
	return errs
}

// lastError returns why a node is disconnected, or nil if no attempt has failed yet. If the
// outbound error does not show that the peer is running, a rejected inbound handshake from the peer
// takes precedence. The table's mutex must be held.
func (s *peerState) lastError(name string, rejected []rejection) error {
	if s.failed != nil && ReachOf(s.failed).Cause() == status.Refused {
		return s.failed
	}
	for _, r := range rejected {
		// A rejection without a node name is attributed to every node whose dial fails at the same
		// host, unless the client merely opened and closed the port.
		if r.peer.Name == name || r.peer.Name == "" && !isClosedByPeer(r.err) && failedAtHost(s.failed, r.from) {
			return fmt.Errorf("inbound connection rejected: %w", r.err)
		}
	}
	return s.failed
}

// failedAtHost reports whether failed is a network error for the host of address.
func failedAtHost(failed error, address net.Addr) bool {
	var dial *net.OpError
	return errors.As(failed, &dial) && dial.Addr != nil && hostAt(dial.Addr) == hostAt(address)
}

func hostAt(address net.Addr) string {
	host, _, _ := net.SplitHostPort(address.String())
	return host
}

// erlangPeerError marks a connection error whose peer is an Erlang node, and so cannot store keys.
type erlangPeerError struct{ error }

func (e erlangPeerError) Unwrap() error { return e.error }

// Storeless is the marker method that the store looks for with errors.As.
func (erlangPeerError) Storeless() {}

// markIfErlang wraps err in erlangPeerError if the peer sent a name without a nonce, as Erlang
// nodes do. An ergo peer has no nonce either, but may run the store.
func markIfErlang(them shake.Name, err error) error {
	if them.Name != "" && them.Nonce == (shake.Nonce{}) && !them.IsErgo() {
		return erlangPeerError{err}
	}
	return err
}
