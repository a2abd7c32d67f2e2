package shake

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"strings"
)

// MaxMessage limits a handshake message, in bytes. Real ones take about 300.
const MaxMessage = 2048

var (
	// ErrMalformed reports a handshake message that cannot be parsed.
	ErrMalformed = errors.New("shake: malformed message")
	// ErrOldVersion reports that the peer uses version 5 of the handshake and is not an ergo node.
	ErrOldVersion = errors.New("shake: version 5 of the handshake is not supported")
)

// Status is B's reply to A's name, or A's reply to Alive.
type Status string

// The statuses of the protocol.
const (
	OK             Status = "ok"
	OKSimultaneous Status = "ok_simultaneous"
	NOK            Status = "nok"
	NotAllowed     Status = "not_allowed"
	Alive          Status = "alive"
	AliveAsked     Status = "alive_asked" // extension: Alive, sent to a node that has a Start
	True           Status = "true"
	False          Status = "false"
)

// Name is a node's handshake identity, and A's opening message.
type Name struct {
	Flags    uint64
	Creation uint32
	Name     string
	Nonce    Nonce
	Start
	// Incomplete reports an opening message of version 5, which lacks the creation and the upper
	// half of the flags; see Complete.
	Incomplete bool
}

// Challenge is B's identity and challenge, sent after it accepts A's name.
type Challenge struct {
	Name
	Challenge uint32
}

// Ack is B's last message. A non-empty Rival rejects A: it is the address of another running node
// with A's name, to which B is connected.
type Ack struct {
	Digest
	Rival string
}

// Reply is A's response to B's challenge, together with A's own challenge.
type Reply struct {
	Challenge uint32
	Digest    Digest
}

// AppendName appends A's opening message.
func AppendName(dst []byte, n Name) []byte {
	dst = binary.BigEndian.AppendUint64(append(dst, 'N'), n.Flags)
	return appendTail(dst, n)
}

// AppendChallenge appends B's challenge.
func AppendChallenge(dst []byte, c Challenge) []byte {
	dst = binary.BigEndian.AppendUint64(append(dst, 'N'), c.Flags)
	dst = binary.BigEndian.AppendUint32(dst, c.Challenge)
	return appendTail(dst, c.Name)
}

// nonceTag precedes the nonce. Erlang ignores bytes after the name, but a future OTP version may
// send its own there.
const nonceTag = "dist.go1"

// startTag precedes the Start, which follows the nonce.
const startTag = "start"

func appendTail(dst []byte, n Name) []byte {
	dst = binary.BigEndian.AppendUint32(dst, n.Creation)
	dst = binary.BigEndian.AppendUint16(dst, uint16(len(n.Name)))
	dst = append(dst, n.Name...)
	if n.Nonce == (Nonce{}) {
		return dst
	}
	dst = append(append(dst, nonceTag...), n.Nonce[:]...)
	if n.Start != (Start{}) {
		dst = binary.BigEndian.AppendUint64(append(dst, startTag...), n.Time)
		dst = binary.BigEndian.AppendUint16(dst, n.Port)
	}
	return dst
}

// AppendStatus appends a status, or A's reply to "alive".
func AppendStatus(dst []byte, s Status) []byte {
	return append(append(dst, 's'), s...)
}

// AppendReply appends A's response to the challenge.
func AppendReply(dst []byte, r Reply) []byte {
	dst = binary.BigEndian.AppendUint32(append(dst, 'r'), r.Challenge)
	return append(dst, r.Digest[:]...)
}

// AppendAck appends B's last message.
func AppendAck(dst []byte, a Ack) []byte {
	return append(append(append(dst, 'a'), a.Digest[:]...), a.Rival...)
}

// ParseName reads A's opening message.
func ParseName(b []byte) (Name, error) {
	if len(b) > 0 && b[0] == 'n' {
		return parseOldName(b)
	}
	if len(b) < 15 || b[0] != 'N' {
		return Name{}, fmt.Errorf("%w: name", ErrMalformed)
	}
	return parseTail(Name{Flags: binary.BigEndian.Uint64(b[1:])}, b[9:])
}

// parseOldName reads an opening message of version 5. It accepts only that of an ergo node, which
// continues with version 6.
func parseOldName(b []byte) (Name, error) {
	if len(b) < 7 {
		return Name{}, ErrOldVersion
	}
	n := Name{Flags: uint64(binary.BigEndian.Uint32(b[3:])), Name: string(b[7:]), Incomplete: true}
	if !n.IsErgo() {
		return Name{}, ErrOldVersion
	}
	return n, nil
}

// Complete returns n with the contents of A's complement message.
func (n Name) Complete(b []byte) (Name, error) {
	if len(b) != 9 || b[0] != 'c' {
		return Name{}, fmt.Errorf("%w: complement", ErrMalformed)
	}
	n.Flags |= uint64(binary.BigEndian.Uint32(b[1:])) << 32
	n.Creation, n.Incomplete = binary.BigEndian.Uint32(b[5:]), false
	return n, nil
}

// ParseChallenge reads B's challenge.
func ParseChallenge(b []byte) (Challenge, error) {
	if len(b) < 19 || b[0] != 'N' {
		return Challenge{}, fmt.Errorf("%w: challenge", ErrMalformed)
	}
	c := Challenge{Challenge: binary.BigEndian.Uint32(b[9:])}
	name, err := parseTail(Name{Flags: binary.BigEndian.Uint64(b[1:])}, b[13:])
	c.Name = name
	return c, err
}

// parseTail parses the creation, name, nonce and Start. It ignores other bytes after the name,
// which the protocol reserves for future versions.
func parseTail(n Name, b []byte) (Name, error) {
	size := int(binary.BigEndian.Uint16(b[4:]))
	if size > len(b)-6 {
		return Name{}, fmt.Errorf("%w: name", ErrMalformed)
	}
	n.Creation = binary.BigEndian.Uint32(b)
	n.Name = string(b[6 : 6+size])
	rest, found := bytes.CutPrefix(b[6+size:], []byte(nonceTag))
	if !found || len(rest) < len(n.Nonce) {
		return n, nil
	}
	rest = rest[copy(n.Nonce[:], rest):]
	if start, found := bytes.CutPrefix(rest, []byte(startTag)); found && len(start) >= 10 && n.Nonce != (Nonce{}) {
		n.Start = Start{binary.BigEndian.Uint64(start), binary.BigEndian.Uint16(start[8:])}
	}
	return n, nil
}

// ParseStatus reads a status.
func ParseStatus(b []byte) (Status, error) {
	if len(b) < 2 || b[0] != 's' {
		return "", fmt.Errorf("%w: status", ErrMalformed)
	}
	return Status(b[1:]), nil
}

// ParseReply reads A's response to the challenge.
func ParseReply(b []byte) (Reply, error) {
	if len(b) != 5+len(Digest{}) || b[0] != 'r' {
		return Reply{}, fmt.Errorf("%w: challenge reply", ErrMalformed)
	}
	r := Reply{Challenge: binary.BigEndian.Uint32(b[1:])}
	copy(r.Digest[:], b[5:])
	return r, nil
}

// ParseAck reads B's last message.
func ParseAck(b []byte) (a Ack, err error) {
	if len(b) < 1+len(a.Digest) || b[0] != 'a' {
		return a, fmt.Errorf("%w: challenge ack", ErrMalformed)
	}
	a.Rival = string(b[1+copy(a.Digest[:], b[1:]):])
	if strings.ContainsFunc(a.Rival, func(c rune) bool { return c <= ' ' || c > '~' }) {
		return a, fmt.Errorf("%w: address of another node", ErrMalformed)
	}
	return a, nil
}

// The first two bytes of a TLS alert record and of a TLS handshake record.
const (
	tlsAlert = 0x1503
	tlsHello = 0x1603
)

// Read reads one message with a length prefix of lenSize (2 or 4) bytes. It does not read ahead,
// because the following bytes belong to the established connection.
func Read(r io.Reader, lenSize int) ([]byte, error) {
	var head [4]byte
	if _, err := io.ReadFull(r, head[4-lenSize:]); err != nil {
		return nil, err
	}
	n := binary.BigEndian.Uint32(head[:])
	if n == tlsAlert || n == tlsHello {
		return nil, fmt.Errorf("%w: the peer uses TLS and this node does not", ErrMalformed)
	}
	if n == 0 || n > MaxMessage {
		return nil, fmt.Errorf("%w: %d bytes", ErrMalformed, n)
	}
	b := make([]byte, n)
	_, err := io.ReadFull(r, b)
	return b, err
}

// Write writes one length-prefixed message in a single call.
func Write(w io.Writer, lenSize int, message []byte) error {
	var head [4]byte
	binary.BigEndian.PutUint32(head[:], uint32(len(message)))
	_, err := w.Write(append(append([]byte(nil), head[4-lenSize:]...), message...))
	return err
}
