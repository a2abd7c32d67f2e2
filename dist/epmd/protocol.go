package epmd

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"time"
)

// DefaultPort is EPMD's well-known port.
const DefaultPort = 4369

// maxRequestBytes limits the size of a request.
const maxRequestBytes = 2048

// maxNamesBytes limits the size of the reply that lists all names.
const maxNamesBytes = 1 << 20

// stepTimeout bounds each step of the client: dial, write, read.
const stepTimeout = time.Second

// hungTimeout is the reply timeout for an EPMD that is known to hang. It is long because every
// request stays in that EPMD's backlog, and a pending request is served as soon as EPMD resumes.
const hungTimeout = time.Minute

const (
	aliveRequest   = 120
	aliveAnswer    = 121
	aliveAnswerX   = 118
	portRequest    = 122
	portAnswer     = 119
	namesRequest   = 110
	normalNode     = 77
	hiddenNode     = 72
	highestVersion = 6
)

var (
	// ErrNameTaken reports that another node is registered under the name.
	ErrNameTaken = errors.New("epmd: node name is taken")
	// ErrUnknownNode reports that no node is registered under the name.
	ErrUnknownNode = errors.New("epmd: no such node")
	// ErrProtocol reports a message that violates the EPMD protocol, usually because another
	// service owns the port.
	ErrProtocol = errors.New("epmd: not the protocol of a port mapper")
)

// ergoExtra starts the Extra field of an ergo node: a magic number and a version. The next byte is
// 1 if the node uses TLS.
const ergoExtra = "\x11\x3b\x01"

// Entry is one registered node.
type Entry struct {
	Name   string // the part before the @
	Port   uint16
	Hidden bool
	// Ergo marks an ergo node, and TLS one that accepts only TLS. ergo's own network stack dials
	// accordingly.
	Ergo, TLS bool

	externalHosts string // the node's external addresses, comma-separated, sent in the Extra field; see Server.listenAlso
}

// writeRequest writes a length-prefixed request.
func writeRequest(conn net.Conn, body []byte) error {
	conn.SetDeadline(time.Now().Add(stepTimeout))
	_, err := conn.Write(append(binary.BigEndian.AppendUint16(nil, uint16(len(body))), body...))
	return err
}

// readRequest reads a length-prefixed request.
func readRequest(conn net.Conn) ([]byte, error) {
	var head [2]byte
	if _, err := io.ReadFull(conn, head[:]); err != nil {
		return nil, err
	}
	n := binary.BigEndian.Uint16(head[:])
	if n == 0 || n > maxRequestBytes {
		return nil, fmt.Errorf("%w: request of %d bytes", ErrProtocol, n)
	}
	body := make([]byte, n)
	_, err := io.ReadFull(conn, body)
	return body, err
}

// appendEntry appends the fields that ALIVE2_REQ and PORT2_RESP share.
func appendEntry(dst []byte, e Entry) []byte {
	kind := byte(normalNode)
	if e.Hidden {
		kind = hiddenNode
	}
	dst = binary.BigEndian.AppendUint16(dst, e.Port)
	dst = append(dst, kind, 0, 0, highestVersion, 0, highestVersion)
	dst = binary.BigEndian.AppendUint16(dst, uint16(len(e.Name)))
	dst = append(dst, e.Name...)
	extra := e.externalHosts
	switch {
	case e.Ergo && e.TLS:
		extra = ergoExtra + "\x01" + extra
	case e.Ergo:
		extra = ergoExtra + "\x00" + extra
	}
	return append(binary.BigEndian.AppendUint16(dst, uint16(len(extra))), extra...)
}

// parseEntry is the inverse of appendEntry. It also returns the node's highest protocol version.
func parseEntry(b []byte) (e Entry, high uint16, err error) {
	if len(b) < 10 {
		return e, 0, fmt.Errorf("%w: short entry", ErrProtocol)
	}
	n := int(binary.BigEndian.Uint16(b[8:]))
	if n == 0 || len(b) < 10+n {
		return e, 0, fmt.Errorf("%w: bad name length", ErrProtocol)
	}
	e = Entry{Name: string(b[10 : 10+n]), Port: binary.BigEndian.Uint16(b), Hidden: b[2] == hiddenNode}
	if extra := b[10+n:]; len(extra) > 2 {
		e.externalHosts = string(extra[2:min(len(extra), 2+int(binary.BigEndian.Uint16(extra)))])
	}
	if rest, ok := strings.CutPrefix(e.externalHosts, ergoExtra); ok && rest != "" {
		e.Ergo, e.TLS, e.externalHosts = true, rest[0] == 1, rest[1:]
	}
	return e, binary.BigEndian.Uint16(b[4:]), nil
}
