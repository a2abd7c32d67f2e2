package shake

import (
	"crypto/hmac"
	"crypto/md5"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/binary"
	"strconv"
)

// In Erlang's handshake, a node authenticates with a digest of the cookie and the other side's
// challenge. The digest identifies neither its sender nor its recipient, which permits a relay
// attack: a dialed attacker forwards a third node's challenge and authenticates there with the
// response.
//
// Go nodes prevent this. Each appends a nonce to its name, and if both sides have one, the proofs
// are HMACs of the handshake transcript. An attacker could downgrade by omitting the nonce and
// posing as an Erlang node. Go nodes therefore mark their challenges, and never answer a marked
// challenge with an Erlang digest.

// Digest is a proof that its sender knows the cookie.
type Digest [md5.Size]byte

// Equal compares two digests in constant time.
func (d Digest) Equal(other Digest) bool {
	return subtle.ConstantTimeCompare(d[:], other[:]) == 1
}

// Nonce is the random value that a Go node appends to its name in each handshake. It is zero for
// Erlang nodes.
type Nonce [16]byte

// Proofs holds the digest that each side of a handshake must send.
type Proofs struct{ Dialer, Listener Digest }

// Prove computes both proofs from the handshake transcript: the two identities, the listener's
// challenge, and the dialer's challenge.
func Prove(cookie string, dialer Name, listener Challenge, challenge uint32) Proofs {
	if dialer.Nonce == (Nonce{}) || listener.Nonce == (Nonce{}) {
		return Proofs{erlangDigest(cookie, listener.Challenge), erlangDigest(cookie, challenge)}
	}
	if dialer.Start == (Start{}) || listener.Start == (Start{}) { // one side does not support Start
		dialer.Start, listener.Start = Start{}, Start{}
	}
	transcript := AppendChallenge(AppendName(nil, dialer), listener)
	transcript = binary.BigEndian.AppendUint32(transcript, challenge)
	return Proofs{digest(cookie, "dialer", transcript), digest(cookie, "listener", transcript)}
}

func digest(cookie, by string, transcript []byte) (d Digest) {
	mac := hmac.New(sha256.New, []byte(cookie))
	mac.Write([]byte(by))
	mac.Write(transcript)
	copy(d[:], mac.Sum(nil))
	return d
}

// erlangDigest returns the MD5 of the cookie followed by the challenge in decimal.
func erlangDigest(cookie string, challenge uint32) Digest {
	return md5.Sum(append([]byte(cookie), strconv.FormatUint(uint64(challenge), 10)...))
}

// mark is the XOR of the four bytes of a marked challenge.
const mark = 'G'

// Mark turns a random number into a marked challenge, keeping 24 random bits.
func Mark(random uint32) uint32 { return random ^ uint32(xorBytes(random)^mark) }

// Stolen reports whether a challenge is marked although its sender has no nonce. Such a challenge
// must not be answered. Either an attacker relayed it, or it is one of the 1 in 256 Erlang
// challenges that look marked by chance.
func (c Challenge) Stolen() bool { return c.Nonce == (Nonce{}) && xorBytes(c.Challenge) == mark }

func xorBytes(c uint32) byte { return byte(c) ^ byte(c>>8) ^ byte(c>>16) ^ byte(c>>24) }
