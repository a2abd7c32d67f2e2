package dist

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"log/slog"
	"net"
	"sync"
	"time"

	"github.com/paxoskv/paxoskv/dist/internal/shake"
	"github.com/paxoskv/paxoskv/internal/base/status"
)

const (
	// rejectionLogInterval is the minimum time between log lines for the same rejection: a peer
	// with the wrong cookie may retry several times a second, for days.
	rejectionLogInterval = time.Minute
	// maxRejections bounds the recorded rejections, because peers can invent names.
	maxRejections = 1000
)

// rejections records failed inbound handshakes. They show what outbound attempts may not: that a
// peer is running and one side rejects the other. The peers are unauthenticated, so the records
// serve only for diagnostics and to block actions that assume that a peer is down, such as
// bootstrapping.
type rejections struct {
	mu   sync.Mutex
	seen map[string]*rejection // by host, node name and errorKey
}

// rejection aggregates the failed inbound handshakes with the same peer and error.
type rejection struct {
	peer     shake.Name // zero if the handshake failed before the name, as in TLS
	from     net.Addr
	err      error
	at       time.Time // of the latest occurrence
	times    int       // occurrences since the record last expired
	logged   time.Time
	unlogged int // occurrences since the last log line
}

// add records a rejection. If a log line is due, add returns the number of occurrences since the
// previous line; otherwise it returns 0.
func (r *rejections) add(them shake.Name, from net.Addr, err error, ttl time.Duration) (due int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	now, key := time.Now(), hostAt(from)+" "+them.Name+" "+errorKey(err)
	same := r.seen[key]
	if same == nil {
		if r.seen == nil || len(r.seen) == maxRejections {
			r.seen = make(map[string]*rejection)
		}
		same = new(rejection)
		r.seen[key] = same
	}
	if now.Sub(same.at) > ttl {
		same.times = 0
	}
	same.peer, same.from, same.err, same.at = them, from, err, now
	same.times++
	same.unlogged++
	if now.Sub(same.logged) < rejectionLogInterval {
		return 0
	}
	due, same.unlogged, same.logged = same.unlogged, 0, now
	return due
}

// recordRejection counts and records a failed inbound handshake, and logs it unless the same
// failure was logged recently.
func (w *Wire) recordRejection(them shake.Name, from net.Addr, err error) {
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
	if times := w.rejections.add(them, from, err, w.rejectionTTL()); times > 0 {
		w.limited.Log(context.Background(), level, "handshake rejected", "address", from.String(), "error", err, "times", times)
	}
}

// rejectionTTL returns how long a rejection stays relevant. It leaves a rejected node time to
// redial, which takes at most RedialMax, and to repeat the handshake.
func (w *Wire) rejectionTTL() time.Duration { return 5 * w.opts.RedialMax }

// recentRejections returns the unexpired failures in which one node rejected the other, omitting
// timeouts.
func (w *Wire) recentRejections() (all []rejection) {
	w.rejections.mu.Lock()
	defer w.rejections.mu.Unlock()
	for _, r := range w.rejections.seen {
		if time.Since(r.at) <= w.rejectionTTL() && ReachOf(r.err).Cause() == status.Refused {
			all = append(all, *r)
		}
	}
	return all
}

// Knocks returns the PaxosKV nodes whose inbound handshakes keep being rejected, with the cause.
// Such a node considers this node part of its cluster, even if this node has no configured peers,
// as is the case for a seed node. The names are unauthenticated. A node that fails TLS before it
// sends its name is listed as "a node at HOST".
//
// Single attempts (as commands make) and Erlang nodes are omitted. So are connected nodes: they
// abort a handshake if they dialed this node by another name for its host.
func (w *Wire) Knocks() map[string]error {
	who := make(map[string]error)
	for _, r := range w.recentRejections() {
		switch {
		case r.times == 1:
		case r.peer.Name == "" && isCertificateError(r.err):
			who["a node at "+hostAt(r.from)] = r.err
		case r.peer.Nonce != shake.Nonce{} && w.table.connection(r.peer.Name) == nil:
			who[r.peer.Name] = r.err
		}
	}
	return who
}

// isCertificateError reports whether a handshake failed because one side does not trust the other's
// certificate.
func isCertificateError(err error) bool {
	var theirs *tls.CertificateVerificationError
	var ours *net.OpError // a TLS alert from the peer, which handshakeError preserves
	return errors.As(err, &theirs) || errors.As(err, &ours) && ours.Op == tlsAlertReceived
}
