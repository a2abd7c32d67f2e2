package dist

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/paxoskv/paxoskv/dist/epmd"
	"github.com/paxoskv/paxoskv/dist/internal/shake"
	"github.com/paxoskv/paxoskv/internal/status"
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
	ReachErgo         Reach = "ergo"         // The peer was started by ergo.StartNode.
	ReachOdd          Reach = "odd"          // Any other failure.
)

// ReachOf classifies the error of a failed connection attempt.
func ReachOf(err error) Reach {
	var opening *net.OpError
	switch why := err.Error(); {
	case errors.Is(err, ErrCookie), errors.Is(err, ErrStolen):
		return ReachCookie
	case errors.Is(err, ErrWrongName):
		return ReachMisnamed
	case errors.Is(err, ErrNameTaken):
		return ReachTaken
	case errors.Is(err, ErrNotAllowed):
		return ReachBarred
	case errors.Is(err, errErgo):
		return ReachErgo
	case errors.Is(err, ErrMissingFlags), errors.Is(err, shake.ErrOldVersion):
		return ReachOld
	case errors.Is(err, epmd.ErrUnknownNode):
		return ReachUnregistered
	case errors.Is(err, ErrNoAddress):
		return ReachUnplaced
	case strings.Contains(why, "epmd: "):
		return ReachUnmapped
	case errors.As(err, &opening) && opening.Op == "dial":
		if errors.Is(err, syscall.ECONNREFUSED) {
			return ReachRefused
		}
		return ReachUnreachable
	case hungUp(err), errors.Is(err, shake.ErrMalformed), strings.Contains(why, "tls: "):
		return ReachHungUp
	case errors.Is(err, ErrHandshake), errors.Is(err, context.DeadlineExceeded):
		return ReachSilent
	}
	return ReachOdd
}

// Cause reduces r to what it implies about the peer: "absent" (not running), "silent" (no response, so it
// may be running) or "refused" (running, but one side rejects the other). It returns "" for ReachOdd.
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
var errTrying = errors.New("dist: being dialled")

// Trouble returns the last connection error of each disconnected node that Connect was called for. The
// error is from this node's last attempt, or from a rejected attempt of the peer.
func (w *Wire) Trouble() map[string]error {
	trouble := w.standings()
	maps.DeleteFunc(trouble, func(_ string, err error) bool { return err == nil })
	return trouble
}

// Contacts returns the connection state of each node that Connect was called for: "linked" if it is
// connected, "trying" during the first attempt, and otherwise the Reach.Cause of its last connection error.
func (w *Wire) Contacts() map[string]string {
	contacts := make(map[string]string)
	for name, why := range w.standings() {
		switch why {
		case nil:
			contacts[name] = status.Linked
		case errTrying:
			contacts[name] = status.Trying
		default:
			contacts[name] = ReachOf(why).Cause()
		}
	}
	return contacts
}

// connectionErrors returns the last connection error of each node that Connect was called for; nil for a
// connected node.
func (w *Wire) standings() map[string]error {
	turnedAway, standings := w.turnedAway(), make(map[string]error)
	w.table.mu.Lock()
	defer w.table.mu.Unlock()
	for name, s := range w.table.slots {
		switch {
		case !s.wanted, s.alias == w.name:
		case s.link != nil, w.table.aliased(s) != nil:
			standings[name] = nil
		default:
			standings[name] = cmp.Or(s.apart(name, turnedAway), errTrying)
		}
	}
	return standings
}

// lastError returns why a node is disconnected, or nil if no attempt has failed yet. If the outbound error
// does not show that the peer is running, a rejected inbound handshake from the peer takes precedence. The
// table's mutex must be held.
func (s *slot) apart(name string, turnedAway []refusal) error {
	if s.failed != nil && ReachOf(s.failed).Cause() == status.Refused {
		return s.failed
	}
	for _, r := range turnedAway {
		// A rejection without a node name is attributed to every node whose dial fails at the same host,
		// unless the client merely opened and closed the port.
		if r.them.Name == name || r.them.Name == "" && !hungUp(r.err) && isAt(s.failed, r.from) {
			return fmt.Errorf("its own attempt to connect fails here: %w", r.err)
		}
	}
	return s.failed
}

// failedAtHost reports whether failed is a network error for the host of address.
func isAt(failed error, address net.Addr) bool {
	var dial *net.OpError
	return errors.As(failed, &dial) && dial.Addr != nil && hostAt(dial.Addr) == hostAt(address)
}

func hostAt(address net.Addr) string {
	host, _, _ := net.SplitHostPort(address.String())
	return host
}

const (
	// rejectionLogInterval is the minimum time between log lines for the same rejection: a peer with the
	// wrong cookie may retry several times a second, for days.
	refusalPause = time.Minute
	// maxRejections bounds the recorded rejections, because peers can invent names.
	refusalsMost = 1000
)

// rejections records failed inbound handshakes. They show what outbound attempts may not: that a peer is
// running and one side rejects the other. The peers are unauthenticated, so the records serve only for
// diagnostics and to block actions that assume that a peer is down, such as bootstrapping.
type refusals struct {
	mu   sync.Mutex
	seen map[string]*refusal // by host, node name and errorKey
}

// rejection aggregates the failed inbound handshakes with the same peer and error.
type refusal struct {
	them     shake.Name // zero if the handshake failed before the name, as in TLS
	from     net.Addr
	err      error
	at       time.Time // of the latest occurrence
	times    int       // occurrences since the record last expired
	logged   time.Time
	unlogged int // occurrences since the last log line
}

// add records a rejection. If a log line is due, add returns the number of occurrences since the previous
// line; otherwise it returns 0.
func (r *refusals) add(them shake.Name, from net.Addr, err error, memory time.Duration) (due int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	now, what := time.Now(), hostAt(from)+" "+them.Name+" "+gist(err)
	same := r.seen[what]
	if same == nil {
		if r.seen == nil || len(r.seen) == refusalsMost {
			r.seen = make(map[string]*refusal)
		}
		same = new(refusal)
		r.seen[what] = same
	}
	if now.Sub(same.at) > memory {
		same.times = 0
	}
	same.them, same.from, same.err, same.at = them, from, err, now
	same.times++
	same.unlogged++
	if now.Sub(same.logged) < refusalPause {
		return 0
	}
	due, same.unlogged, same.logged = same.unlogged, 0, now
	return due
}

// recordRejection counts and records a failed inbound handshake, and logs it unless the same failure was
// logged recently.
func (w *Wire) refused(them shake.Name, from net.Addr, err error) {
	if w.ctx.Err() != nil || errors.Is(err, ErrCrossed) {
		return
	}
	w.stats.refused.Add(1)
	if errors.Is(err, ErrNameTaken) {
		return // already logged as a duplicate node name
	}
	level := slog.LevelWarn
	if errors.Is(err, io.EOF) {
		level = slog.LevelDebug // a simultaneous connect in which the peer kept its own attempt
	}
	if times := w.refusals.add(them, from, err, w.memory()); times > 0 {
		w.limited.Log(context.Background(), level, "handshake refused", "address", from.String(), "error", err, "times", times)
	}
}

// rejectionTTL returns how long a rejection stays relevant. It leaves a rejected node time to redial, which
// takes at most RedialMax, and to repeat the handshake.
func (w *Wire) memory() time.Duration { return 5 * w.opts.RedialMax }

// recentRejections returns the unexpired failures in which one node rejected the other, omitting timeouts.
func (w *Wire) turnedAway() (all []refusal) {
	w.refusals.mu.Lock()
	defer w.refusals.mu.Unlock()
	for _, r := range w.refusals.seen {
		if time.Since(r.at) <= w.memory() && ReachOf(r.err).Cause() == status.Refused {
			all = append(all, *r)
		}
	}
	return all
}

// Knocks returns the PaxosKV nodes whose inbound handshakes keep being rejected, with the cause. Such a
// node considers this node part of its cluster, even if this node has no configured peers, as is the case
// for a seed node. The names are unauthenticated. A node that fails TLS before it sends its name is listed
// as "a node at HOST".
//
// Single attempts (as commands make) and Erlang nodes are omitted. So are connected nodes: they abort a
// handshake if they dialed this node by another name for its host.
func (w *Wire) Knocks() map[string]error {
	who := make(map[string]error)
	for _, r := range w.turnedAway() {
		switch {
		case r.times == 1:
		case r.them.Name == "" && certificates(r.err):
			who["a node at "+hostAt(r.from)] = r.err
		case r.them.Nonce != shake.Nonce{} && w.table.link(r.them.Name) == nil:
			who[r.them.Name] = r.err
		}
	}
	return who
}

// isCertificateError reports whether a handshake failed because one side does not trust the other's
// certificate.
func certificates(err error) bool {
	var theirs *tls.CertificateVerificationError
	var ours *net.OpError // a TLS alert from the peer, which handshakeError preserves
	return errors.As(err, &theirs) || errors.As(err, &ours) && ours.Op == "remote error"
}

// erlangPeerError marks a connection error whose peer is an Erlang node, and so cannot store keys.
type storeless struct{ error }

func (e storeless) Unwrap() error { return e.error }

// Storeless is the marker method that the store looks for with errors.As.
func (storeless) Storeless() {}

// markIfErlang wraps err in erlangPeerError if the peer sent a name without a nonce, as Erlang nodes do.
func storelessIf(them shake.Name, err error) error {
	if them.Name != "" && them.Nonce == (shake.Nonce{}) {
		return storeless{err}
	}
	return err
}
