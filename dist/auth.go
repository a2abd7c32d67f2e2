package dist

import (
	"cmp"
	"crypto/rand"
	"encoding/binary"
	"fmt"
	"sync"

	"github.com/paxoskv/paxoskv/dist/internal/shake"
)

// checkPeer validates a peer's claimed name and flags, and applies the allow list.
func (w *Wire) checkPeer(them shake.Name) error {
	if !shake.ValidName(them.Name) || them.Name == w.name {
		return fmt.Errorf("%w: the peer's name %q is malformed or is this node's own", ErrWrongName, them.Name)
	}
	if !w.allows(them.Name) {
		return fmt.Errorf("%w: %s", ErrNotAllowed, them.Name)
	}
	if missing := shake.Missing(them.Flags); missing != 0 && !them.IsErgo() {
		return fmt.Errorf("%w: %s lacks %#x", ErrMissingFlags, them.Name, missing)
	}
	return nil
}

// challengePeer sends a challenge, verifies the response, and returns this node's own proof. Until
// it succeeds, the peer is unauthenticated and nothing that it sent may take effect. It completes
// an identity of version 5.
func (h handshake) challengePeer(them *shake.Name) (ack shake.Digest, err error) {
	number, forget := h.wire.challenges.issue()
	defer forget()
	ours := shake.Challenge{Name: h.own, Challenge: number}
	if err := h.send(shake.AppendChallenge(nil, ours)); err != nil {
		return ack, err
	}
	if err := h.receiveComplement(them); err != nil {
		return ack, err
	}
	reply, err := receiveParsed(h, shake.ParseReply)
	if err != nil {
		return ack, err
	}
	proofs, known := h.matchCookie(them.Name, reply.Digest, func(cookie string) shake.Proofs {
		return shake.Prove(cookie, *them, ours, reply.Challenge)
	})
	if !known {
		return ack, fmt.Errorf("%w: %s", ErrCookie, them.Name)
	}
	if h.wire.challenges.has(reply.Challenge) {
		return ack, fmt.Errorf("%w: %s", ErrStolen, them.Name)
	}
	return proofs.Listener, nil
}

// answerChallenge proves that this node knows the cookie, and verifies the peer's proof.
func (h handshake) answerChallenge(them shake.Challenge) error {
	if h.wire.challenges.has(them.Challenge) || them.Stolen() && !them.IsErgo() {
		return fmt.Errorf("%w: %s", ErrStolen, them.Name.Name)
	}
	if them.Stolen() {
		return markedChallengeError(them.Name.Name)
	}
	number, forget := h.wire.challenges.issue()
	defer forget()
	proofs := shake.Prove(cmp.Or(h.policy.cookie, h.wire.cookieFor(them.Name.Name)), h.own, them, number)
	if err := h.send(shake.AppendReply(nil, shake.Reply{Challenge: number, Digest: proofs.Dialer})); err != nil {
		return err
	}
	ack, err := receiveParsed(h, shake.ParseAck)
	if isClosedByPeer(err) { // a peer rejects a digest by closing the connection
		return fmt.Errorf("%w: rejected by %s (%w)", ErrCookie, them.Name.Name, err)
	}
	if err != nil {
		return err
	}
	if !ack.Equal(proofs.Listener) {
		return fmt.Errorf("%w: %s", ErrCookie, them.Name.Name)
	}
	return h.checkAck(ack)
}

// challenges holds the challenges that this node has sent in unfinished handshakes. A peer that
// sends one of them back is attempting a reflection attack, to make this node compute the response.
type challenges struct {
	mu   sync.Mutex
	open map[uint32]bool
}

// issue returns a new challenge, which stays outstanding until forget is called.
func (c *challenges) issue() (challenge uint32, forget func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.open == nil {
		c.open = make(map[uint32]bool)
	}
	for challenge == 0 || c.open[challenge] {
		var b [4]byte
		rand.Read(b[:])
		challenge = shake.Mark(binary.BigEndian.Uint32(b[:]))
	}
	c.open[challenge] = true
	return challenge, func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		delete(c.open, challenge)
	}
}

func (c *challenges) has(challenge uint32) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.open[challenge]
}

// A node has several cookies during cookie rotation. It accepts any of them from an inbound peer.
// When it dials, it tries one cookie per handshake, and moves to the next only if the peer rejects
// the current one by closing the connection. To the peer, each handshake looks like that of a node
// with a single cookie.

// cookieFor returns the cookie to use when dialing peer.
func (w *Wire) cookieFor(peer string) string { return w.cookies[w.table.get(peer).cookie] }

// tryNextCookie selects the next cookie for a peer that rejected the current one.
func (w *Wire) tryNextCookie(peer string) {
	w.table.change(peer, func(s *peerState) { s.cookie = (s.cookie + 1) % len(w.cookies) })
}

// matchCookie finds the cookie that produced a peer's digest and returns its proofs. That cookie is
// then also used to dial the peer. A listener with its own cookie accepts no other.
func (h handshake) matchCookie(peer string, shown shake.Digest, prove func(cookie string) shake.Proofs) (proofs shake.Proofs, known bool) {
	w := h.wire
	if h.policy.cookie != "" {
		proofs = prove(h.policy.cookie)
		return proofs, shown.Equal(proofs.Dialer)
	}
	for i, cookie := range w.cookies {
		if proofs = prove(cookie); shown.Equal(proofs.Dialer) {
			w.table.change(peer, func(s *peerState) { s.cookie = i })
			return proofs, true
		}
	}
	return shake.Proofs{}, false
}
