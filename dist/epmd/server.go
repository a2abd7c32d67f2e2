package epmd

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/paxoskv/paxoskv/internal/base/neterr"
)

// maxPending limits the connections that are not registrations. At the limit, the oldest is closed,
// so that idle clients cannot lock others out.
const maxPending = 512

// requestTimeout bounds reading a request and writing its reply. An Erlang node waits 10 s for a
// reply and may be slow to send its request; a shorter timeout would make nodes fail to start on a
// busy machine.
const requestTimeout = 10 * time.Second

// Server is an EPMD server. Any client can look up nodes, but only local nodes can register. Unlike
// OTP's EPMD, it cannot be stopped over the network.
type Server struct {
	listeners       []net.Listener
	canAddListeners bool // enables listenAlso
	done            sync.WaitGroup

	mu       sync.Mutex
	extra    []net.Listener
	nodes    map[string]*registration
	pending  []net.Conn // connections that are not registrations, oldest first
	closed   bool
	creation uint32
}

// Serve starts an EPMD server on listeners. Close stops it.
func Serve(listeners ...net.Listener) *Server { return serve(listeners, false) }

// serve is Serve with names reserved for nodes that are about to register. A node that starts a
// server must reserve its own name before accepting requests. Otherwise another node could take the
// name, and free it on stopping while the original node still runs.
func serve(listeners []net.Listener, canAddListeners bool, reserved ...Entry) *Server {
	s := &Server{
		listeners:       listeners,
		canAddListeners: canAddListeners,
		nodes:           make(map[string]*registration),
		creation:        uint32(time.Now().UnixNano()),
	}
	for _, e := range reserved {
		s.nodes[e.Name] = &registration{entry: e}
	}
	s.done.Add(len(listeners))
	for _, l := range listeners {
		go s.accept(l)
	}
	return s
}

// Addr returns the first address the server listens on.
func (s *Server) Addr() string { return s.listeners[0].Addr().String() }

// Close stops the server and drops all registrations.
func (s *Server) Close() {
	s.mu.Lock() // first, so that a concurrent call also waits until the ports are free
	s.closed = true
	for _, l := range s.listeners {
		l.Close()
	}
	for _, l := range s.extra {
		l.Close()
	}
	for _, conn := range s.pending {
		if tcp, ok := conn.(*net.TCPConn); ok {
			tcp.SetLinger(0) // a reset: ergo's own client panics on an empty reply
		}
		conn.Close()
	}
	for _, r := range s.nodes {
		r.close()
	}
	s.mu.Unlock()
	s.done.Wait()
}

// maxExtraListeners limits the listeners that registrations can add.
const maxExtraListeners = 64

// listenAlso adds listeners on the comma-separated hosts of a newly registered node. The server
// starts with only its own node's addresses, and peers query EPMD at the address of the node that
// they want.
func (s *Server) listenAlso(hosts string) {
	if !s.canAddListeners {
		return
	}
	_, port, _ := net.SplitHostPort(s.Addr())
	s.mu.Lock()
	defer s.mu.Unlock()
	for host := range strings.SplitSeq(hosts, ",") {
		if s.closed || len(s.extra) == maxExtraListeners || net.ParseIP(host) == nil {
			return
		}
		if l, err := net.Listen("tcp", net.JoinHostPort(host, port)); err == nil { // an error usually means that the address is already served
			s.extra = append(s.extra, l)
			s.done.Add(1)
			go s.accept(l)
		}
	}
}

// CloseWhen closes the server when ctx is done.
func (s *Server) CloseWhen(ctx context.Context) { context.AfterFunc(ctx, s.Close) }

func (s *Server) accept(l net.Listener) {
	defer s.done.Done()
	delay := time.Millisecond
	for {
		conn, err := l.Accept()
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if err != nil { // most likely out of file descriptors
			time.Sleep(delay)
			delay = min(2*delay, time.Second)
			continue
		}
		delay = time.Millisecond
		if !s.addPending(conn) {
			conn.Close()
			continue
		}
		s.done.Add(1)
		go s.serve(conn)
	}
}

// addPending tracks a new connection, evicting the oldest at maxPending. It returns false if the
// server is closed.
func (s *Server) addPending(conn net.Conn) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return false
	}
	if len(s.pending) == maxPending {
		s.pending[0].Close()
		s.pending = slices.Delete(s.pending, 0, 1)
	}
	s.pending = append(s.pending, conn)
	return true
}

// removePending stops tracking a connection as pending. The mutex must be held.
func (s *Server) removePending(conn net.Conn) {
	if i := slices.Index(s.pending, conn); i >= 0 {
		s.pending = slices.Delete(s.pending, i, i+1)
	}
}

func (s *Server) serve(conn net.Conn) {
	defer s.done.Done()
	defer func() {
		conn.Close()
		s.mu.Lock()
		s.removePending(conn)
		s.mu.Unlock()
	}()
	conn.SetDeadline(time.Now().Add(requestTimeout))
	body, err := readRequest(conn)
	if err != nil {
		return
	}
	switch body[0] {
	case aliveRequest:
		s.onRegister(conn, body[1:])
	case portRequest:
		s.onLookup(conn, string(body[1:]))
	case namesRequest:
		s.onNames(conn)
	}
}

func (s *Server) onLookup(conn net.Conn, name string) {
	s.mu.Lock()
	r, found := s.nodes[name]
	s.mu.Unlock()
	if !found {
		conn.Write([]byte{portAnswer, 1})
		return
	}
	e := r.entry
	e.externalHosts = ""
	conn.Write(appendEntry([]byte{portAnswer, 0}, e))
}

func (s *Server) onNames(conn net.Conn) {
	_, port, _ := net.SplitHostPort(s.Addr())
	var number uint32
	fmt.Sscan(port, &number)
	out := binary.BigEndian.AppendUint32(nil, number)
	s.mu.Lock()
	for name, r := range s.nodes {
		out = fmt.Appendf(out, "name %s at port %d\n", name, r.entry.Port)
	}
	s.mu.Unlock()
	conn.Write(out)
}

const (
	// maxNodes limits the number of registered nodes. At the limit, evictStale makes room or the
	// registration fails.
	maxNodes = 1024
	// maxNameChars limits a registered name to the length of an atom.
	maxNameChars = 255
	// maxEvictionProbes limits the registrations that evictStale examines.
	maxEvictionProbes = 64
)

// registration is a registered node. It lasts as long as its connection.
type registration struct {
	entry Entry
	conn  net.Conn // nil while the name is only reserved; see serve
}

func (r *registration) close() {
	if r.conn != nil {
		r.conn.Close()
	}
}

// onRegister handles an ALIVE2_REQ: it registers a local node and blocks until the connection
// closes.
func (s *Server) onRegister(conn net.Conn, body []byte) {
	e, high, err := parseEntry(body)
	if err != nil || !isValidName(e.Name) || !isLocal(conn) {
		return
	}
	r := &registration{entry: e, conn: conn}
	creation, err := s.register(r)
	if err == errNoRoom {
		return
	}
	if err == nil {
		s.listenAlso(e.externalHosts)
	}
	conn.Write(aliveReply(high, err != nil, creation))
	if err != nil {
		return
	}
	conn.SetDeadline(time.Time{})
	conn.Read(make([]byte, 1)) // returns when the connection closes
	s.mu.Lock()
	if s.nodes[e.Name] == r {
		delete(s.nodes, e.Name)
	}
	s.mu.Unlock()
}

var errNoRoom = errors.New("epmd: cannot register: the server is full or closed")

func (s *Server) register(r *registration) (creation uint32, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	old := s.nodes[r.entry.Name]
	switch {
	case s.closed:
		return 0, errNoRoom
	case old != nil && (old.conn != nil || old.entry.Port != r.entry.Port):
		return 0, ErrNameTaken
	case old == nil && len(s.nodes) >= maxNodes && !s.evictStale(r.entry.Port):
		return 0, errNoRoom
	}
	s.removePending(r.conn)
	s.nodes[r.entry.Name] = r
	s.creation = max(4, s.creation+1)
	return s.creation, nil
}

// evictStale drops one registration whose port is closed or shared with another registration, to
// make room for a node that listens on port. Bogus registrations thus cannot lock out real nodes:
// each would need its own listening port. The mutex must be held.
func (s *Server) evictStale(port uint16) bool {
	if !isListening(port) {
		return false
	}
	names := make(map[uint16]int) // registrations per port
	for _, r := range s.nodes {
		names[r.entry.Port]++
	}
	tries := 0
	for name, r := range s.nodes {
		if r.conn != nil && (names[r.entry.Port] > 1 || !isListening(r.entry.Port)) {
			r.close()
			delete(s.nodes, name)
			return true
		}
		tries++
		if tries == maxEvictionProbes {
			break
		}
	}
	return false
}

// isListening reports whether a local process listens on port, by trying to bind the wildcard
// address.
func isListening(port uint16) bool {
	l, err := net.Listen("tcp", net.JoinHostPort("", strconv.Itoa(int(port))))
	if err == nil {
		l.Close()
	}
	return neterr.AddrInUse.Matches(err)
}

// isValidName reports whether name can be registered without corrupting the reply that lists all
// names.
func isValidName(name string) bool {
	return utf8.RuneCountInString(name) <= maxNameChars && utf8.ValidString(name) && !strings.ContainsFunc(name, func(r rune) bool {
		return r == '@' || unicode.IsSpace(r) || !unicode.IsGraphic(r)
	})
}

// isLocal reports whether conn comes from this machine: from loopback, or from the address that it
// connects to. Only local nodes may register.
func isLocal(conn net.Conn) bool {
	remote, ok := conn.RemoteAddr().(*net.TCPAddr)
	here, _ := conn.LocalAddr().(*net.TCPAddr)
	return !ok || remote.IP.IsLoopback() || here != nil && here.IP.Equal(remote.IP)
}

func aliveReply(high uint16, taken bool, creation uint32) []byte {
	result := byte(0)
	if taken {
		result = 1
	}
	if high >= highestVersion {
		return binary.BigEndian.AppendUint32([]byte{aliveAnswerX, result}, creation)
	}
	return binary.BigEndian.AppendUint16([]byte{aliveAnswer, result}, uint16(creation%3+1))
}
