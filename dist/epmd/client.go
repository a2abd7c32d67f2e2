package epmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"time"

	"github.com/paxoskv/paxoskv/internal/base/neterr"
	"github.com/paxoskv/paxoskv/internal/base/sleep"
)

// requestError reports a request that did not reach EPMD or got no reply.
type requestError struct {
	request string
	cause   error
}

func (e requestError) Error() string { return fmt.Sprintf("epmd: %s: %v", e.request, e.cause) }

func (e requestError) Unwrap() error { return e.cause }

// EPMDRequest is the marker method by which dist.ReachOf distinguishes a failure to reach EPMD from
// a failure to reach the node.
func (requestError) EPMDRequest() {}

func dial(ctx context.Context, addr string) (net.Conn, error) {
	d := net.Dialer{Timeout: stepTimeout}
	return d.DialContext(ctx, "tcp", addr)
}

// Lookup returns the port of a node from the EPMD at addr ("host:4369"). It returns ErrUnknownNode
// if the name is not registered; any other error means that the query failed.
func Lookup(ctx context.Context, addr, name string) (port uint16, err error) {
	e, err := LookupEntry(ctx, addr, name)
	return e.Port, err
}

// LookupEntry is like Lookup, but returns the node's whole entry.
func LookupEntry(ctx context.Context, addr, name string) (e Entry, err error) {
	err = query(ctx, addr, append([]byte{portRequest}, name...), maxRequestBytes, func(answer []byte) (err error) {
		e, err = parsePortAnswer(answer, name)
		return err
	})
	if err != nil && !errors.Is(err, ErrUnknownNode) && !errors.Is(err, ErrProtocol) {
		err = requestError{"look up " + name, err}
	}
	return e, err
}

// Names returns all nodes registered with the EPMD at addr.
func Names(ctx context.Context, addr string) (entries []Entry, err error) {
	err = query(ctx, addr, []byte{namesRequest}, maxNamesBytes, func(answer []byte) (err error) {
		entries, err = parseNames(answer)
		return err
	})
	if err != nil && !errors.Is(err, ErrProtocol) {
		err = requestError{"names", err}
	}
	return entries, err
}

// parseNames parses a NAMES_RESP: EPMD's own port in four bytes, then lines of the form "name NAME
// at port PORT".
func parseNames(answer []byte) (entries []Entry, err error) {
	if len(answer) < 4 {
		return nil, fmt.Errorf("%w: names", ErrProtocol)
	}
	for line := range strings.Lines(string(answer[4:])) {
		var e Entry
		if _, wrong := fmt.Sscanf(line, "name %s at port %d\n", &e.Name, &e.Port); wrong != nil {
			err = fmt.Errorf("%w: names: %.80q", ErrProtocol, line)
			continue // OTP's EPMD accepts any name, even one with spaces
		}
		entries = append(entries, e)
	}
	if len(entries) > 0 {
		return entries, nil
	}
	return nil, err
}

func parsePortAnswer(answer []byte, name string) (Entry, error) {
	if len(answer) < 2 || answer[0] != portAnswer {
		return Entry{}, fmt.Errorf("%w: look up %s", ErrProtocol, name)
	}
	if answer[1] != 0 {
		return Entry{}, fmt.Errorf("%w: %s", ErrUnknownNode, name)
	}
	e, _, err := parseEntry(answer[2:])
	return e, err
}

// Register registers a node with the EPMD at addr. The registration lasts until either side closes
// the returned connection.
func Register(ctx context.Context, addr string, e Entry) (net.Conn, error) {
	return registerWithin(ctx, addr, e, stepTimeout)
}

// registerWithin is Register with a timeout for the reply.
func registerWithin(ctx context.Context, addr string, e Entry, timeout time.Duration) (net.Conn, error) {
	conn, err := dial(ctx, addr)
	if err != nil {
		return nil, requestError{"register " + e.Name, err}
	}
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	if err := register(conn, e, timeout); err != nil {
		conn.Close()
		return nil, err
	}
	return conn, conn.SetDeadline(time.Time{})
}

func register(conn net.Conn, e Entry, timeout time.Duration) error {
	if err := writeRequest(conn, appendEntry([]byte{aliveRequest}, e)); err != nil {
		return requestError{"register " + e.Name, err}
	}
	conn.SetReadDeadline(time.Now().Add(timeout))
	var head [2]byte
	if _, err := io.ReadFull(conn, head[:]); err != nil {
		return requestError{"register " + e.Name, err}
	}
	creation := 0
	switch head[0] {
	case aliveAnswer:
		creation = 2
	case aliveAnswerX:
		creation = 4
	default:
		return fmt.Errorf("%w: register %s", ErrProtocol, e.Name)
	}
	if head[1] != 0 {
		return fmt.Errorf("%w: %s", ErrNameTaken, e.Name)
	}
	_, err := io.ReadFull(conn, make([]byte, creation))
	return err
}

// failoverTimeout is how long a query retries after an EPMD stops. In that time, another node on
// the host starts a server and the rest register with it.
const failoverTimeout = 500 * time.Millisecond

// query sends a request and passes the reply, limited to maxBytes, to read. An embedded EPMD can
// stop with its node in mid-request. In that case query retries for up to failoverTimeout, also
// while the successor does not know the name yet.
func query(ctx context.Context, addr string, request []byte, maxBytes int64, read func(answer []byte) error) error {
	interrupted := false
	for began := time.Now(); ; {
		answer, err := exchange(ctx, addr, request, maxBytes)
		interrupted = interrupted || isInterrupted(err)
		if err == nil {
			err = read(answer)
		}
		again := isInterrupted(err) || neterr.Refused.Matches(err) || errors.Is(err, ErrUnknownNode)
		if !interrupted || !again || time.Since(began) > failoverTimeout || !sleep.Jittered(ctx, 8*time.Millisecond) {
			return err
		}
	}
}

// isInterrupted reports whether EPMD closed the connection without replying.
func isInterrupted(err error) bool {
	return neterr.Reset.Matches(err) || neterr.BrokenPipe.Matches(err) || errors.Is(err, io.ErrUnexpectedEOF)
}

// exchange sends a request and reads the reply up to EOF. It returns io.ErrUnexpectedEOF for an
// empty reply.
func exchange(ctx context.Context, addr string, request []byte, maxBytes int64) ([]byte, error) {
	conn, err := dial(ctx, addr)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	if err := writeRequest(conn, request); err != nil {
		return nil, err
	}
	answer, err := io.ReadAll(io.LimitReader(conn, maxBytes))
	if err == nil && len(answer) == 0 {
		err = io.ErrUnexpectedEOF
	}
	return answer, err
}
