package epmd

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/paxoskv/paxoskv/internal/base/sleep"
	"github.com/paxoskv/paxoskv/internal/base/typed"
)

// Keeper keeps one node registered with the local EPMD, and registers again whenever EPMD restarts.
// If ServeAddrs is set and its first address is free, the Keeper runs an embedded EPMD server.
type Keeper struct {
	// Addr is EPMD's address, such as "127.0.0.1:4369".
	Addr string
	// ServeAddrs are the listen addresses of the embedded server, which starts if registration at
	// Addr fails. If it is empty, no server is started.
	ServeAddrs []string
	// Entry is the node to register.
	Entry Entry
	// Log receives a line for each state change; nil disables logging.
	Log *slog.Logger

	mu     sync.Mutex
	server *Server
	hung   bool // EPMD is unresponsive, and that has been logged
	done   chan struct{}
}

// NewKeeper returns a Keeper for the local node NAME@HOST, which listens at address. mapper is the
// EPMD port; the Keeper runs an embedded server there if the port is free.
func NewKeeper(node, address string, mapper uint16) (*Keeper, error) {
	return NewKeeperOn(node, address, mapper)
}

// NewKeeperOn is NewKeeper for a node that also listens on the hosts in more.
func NewKeeperOn(node, address string, mapper uint16, more ...string) (*Keeper, error) {
	at, err := net.ResolveTCPAddr("tcp", address)
	if err != nil {
		return nil, fmt.Errorf("epmd: register %s: %w", node, err)
	}
	hosts := append([]string{""}, more...)
	if len(at.IP) > 0 {
		hosts[0] = at.IP.String()
	}
	name, _, _ := strings.Cut(node, "@")
	port := strconv.Itoa(int(mapper))
	addrs := serveAddrs(hosts, os.Getenv(addressEnv), port)
	return &Keeper{
		Addr:       net.JoinHostPort(loopback, port),
		ServeAddrs: addrs,
		Entry:      Entry{Name: name, Port: uint16(at.Port), Hidden: true, externalHosts: externalHosts(addrs)},
	}, nil
}

// Start registers the node, and keeps it registered until ctx is done; Wait then waits for the
// cleanup. Start returns ErrNameTaken if the name is in use, or the last error after ten failed
// attempts. If EPMD hangs, for example because its process is suspended, Start returns nil and the
// node is registered as soon as that process resumes or exits.
func (k *Keeper) Start(ctx context.Context) error {
	if k.Log == nil {
		k.Log = slog.New(slog.DiscardHandler)
	}
	conn, err := k.registerInitially(ctx)
	if err != nil && !k.noteIfHung(err) {
		k.close()
		if errors.Is(err, ErrProtocol) {
			err = fmt.Errorf("%w: local port %s is in use by %s; set %s to another port on all nodes, or disable EPMD",
				err, k.Addr[strings.LastIndex(k.Addr, ":")+1:], portOwner(k.Addr), PortEnv)
		}
		return err
	}
	k.done = make(chan struct{})
	go k.keepRegistered(ctx, conn)
	return nil
}

// registerInitially makes a bounded number of attempts to register. The first attempt does not
// start a server: if EPMD has just stopped, its nodes should register again before a new node can
// take one of their names. ErrNameTaken is retried, because EPMD may not have noticed yet that the
// name's previous node has stopped.
func (k *Keeper) registerInitially(ctx context.Context) (conn net.Conn, err error) {
	const attempts, silent, taken = 10, 3, 5
	for attempt := range attempts {
		conn, err = k.register(ctx, attempt > 0)
		if err == nil || errors.Is(err, ErrNameTaken) && attempt+1 >= taken || isTimeout(err) && attempt+1 >= silent {
			break
		}
		if !sleep.Jittered(ctx, 30*time.Millisecond) {
			break
		}
	}
	return conn, err
}

// noteIfHung reports whether err means that EPMD hangs, and logs the first such error.
func (k *Keeper) noteIfHung(err error) bool {
	if !isTimeout(err) {
		return false
	}
	if !k.hung {
		k.hung = true
		k.Log.Warn("local EPMD does not respond; peers cannot look up this node",
			"node", k.Entry.Name, "address", k.Addr, "owner", portOwner(k.Addr), "hint", "resume (kill -CONT) or stop its process")
	}
	return true
}

// Wait blocks until a started Keeper has closed its registration and server.
func (k *Keeper) Wait() {
	if k.done != nil {
		<-k.done
	}
}

// Serving reports whether this Keeper is running the embedded EPMD server.
func (k *Keeper) Serving() bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.server != nil
}

// keepRegistered registers again whenever the registration is lost, until ctx is done.
func (k *Keeper) keepRegistered(ctx context.Context, conn net.Conn) {
	defer close(k.done)
	defer k.close()
	for {
		if conn != nil {
			awaitClose(ctx, conn)
		}
		if conn = k.reregister(ctx); conn == nil {
			return
		}
		k.Log.Info("registered with EPMD", "node", k.Entry.Name)
	}
}

// awaitClose blocks until EPMD closes the registration or ctx is done, and then closes conn.
func awaitClose(ctx context.Context, conn net.Conn) {
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	conn.Read(make([]byte, 1))
}

// reregister retries the registration with backoff until it succeeds. It returns nil if ctx is
// done.
func (k *Keeper) reregister(ctx context.Context) net.Conn {
	logged := false
	for wait := time.Millisecond; sleep.Jittered(ctx, wait); wait = min(2*wait, time.Second) {
		conn, err := k.register(ctx, true)
		if err == nil {
			k.hung = false
			return conn
		}
		k.noteIfHung(err)
		if errors.Is(err, ErrNameTaken) && !logged {
			logged = true
			k.Log.Warn("cannot register with EPMD: another node has this name, and peers will find that node",
				"node", k.Entry.Name, "hint", "stop or rename one of the two nodes")
		}
	}
	return nil
}

// register makes one attempt to register. If that fails and mayServe is set, it starts the embedded
// server and tries again.
func (k *Keeper) register(ctx context.Context, mayServe bool) (net.Conn, error) {
	timeout := stepTimeout
	if k.hung {
		timeout = hungTimeout
	}
	conn, err := registerWithin(ctx, k.Addr, k.Entry, timeout)
	if err != nil && !errors.Is(err, ErrNameTaken) && mayServe && k.serve() {
		conn, err = Register(ctx, k.Addr, k.Entry)
	}
	return conn, err
}

// serve tries to start the embedded server. If several nodes try at once, one gets the port, and
// the others find its server on their next attempt.
func (k *Keeper) serve() bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	if len(k.ServeAddrs) == 0 || k.server != nil {
		return false
	}
	var listeners []net.Listener
	var served []string
	for i, addr := range k.ServeAddrs {
		l, err := net.Listen("tcp", addr)
		switch {
		case err == nil:
			listeners, served = append(listeners, l), append(served, addr)
		case i == 0:
			return false
		case !isLoopback(addr):
			k.Log.Warn("embedded EPMD cannot listen on an address; remote lookups there will fail", "address", addr, "error", err)
		}
	}
	k.server = serve(listeners, os.Getenv(addressEnv) == "", k.Entry)
	k.Log.Info("embedded EPMD started", "address", strings.Join(served, ", "))
	return true
}

func (k *Keeper) close() {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.server != nil {
		k.server.Close()
		k.server = nil
	}
}

// addressEnv is Erlang's environment variable that restricts EPMD to the listed addresses and
// loopback [https://www.erlang.org/doc/apps/erts/epmd_cmd.html].
const addressEnv = "ERL_EPMD_ADDRESS"

// Local nodes register over loopback. Erlang nodes that use IPv6 register at ::1.
const loopback, loopback6 = "127.0.0.1", "::1"

// serveAddrs returns the addresses on which EPMD must listen for a node that listens on hosts:
// loopback and those hosts. given, the value of addressEnv, replaces hosts if it is set.
func serveAddrs(hosts []string, given, port string) (addrs []string) {
	if given != "" {
		hosts = typed.List(given)
	}
	places := []string{loopback, loopback6}
	for _, host := range hosts {
		if ip := net.ParseIP(host); host == "" || ip.IsUnspecified() {
			return []string{net.JoinHostPort("", port)}
		}
		if !slices.Contains(places, host) {
			places = append(places, host)
		}
	}
	for _, place := range places {
		addrs = append(addrs, net.JoinHostPort(place, port))
	}
	return addrs
}

// maxExternalHostsBytes limits the address list in a registration.
const maxExternalHostsBytes = 900

// externalHosts returns the hosts of addrs other than 127.0.0.1 and ::1, as a list for
// Entry.externalHosts.
func externalHosts(addrs []string) (list string) {
	var hosts []string
	for _, addr := range addrs {
		host, _, _ := net.SplitHostPort(addr)
		hosts = append(hosts, host)
	}
	if hosts[0] == "" { // the wildcard address: list all interfaces
		hosts = nil
		all, _ := net.InterfaceAddrs()
		for _, a := range all {
			if ip, ok := a.(*net.IPNet); ok && !ip.IP.IsLoopback() && !ip.IP.IsLinkLocalUnicast() {
				hosts = append(hosts, ip.IP.String())
			}
		}
	}
	for _, host := range hosts {
		if host != loopback && host != loopback6 && len(list)+len(host) < maxExternalHostsBytes {
			list += "," + host
		}
	}
	return strings.TrimPrefix(list, ",")
}

// isLoopback reports whether the host of addr is a loopback address.
func isLoopback(addr string) bool {
	host, _, _ := net.SplitHostPort(addr)
	return net.ParseIP(host).IsLoopback()
}

// PortEnv is Erlang's environment variable for the EPMD port
// [https://www.erlang.org/doc/apps/erts/epmd_cmd.html].
const PortEnv = "ERL_EPMD_PORT"

// Port returns the port in PortEnv, or DefaultPort if that is unset or invalid.
func Port() uint16 {
	port, err := strconv.ParseUint(strings.TrimSpace(os.Getenv(PortEnv)), 10, 16)
	if err != nil || port == 0 {
		return DefaultPort
	}
	return uint16(port)
}

// isTimeout reports whether err is a network timeout, which means that EPMD's port is open but
// unresponsive.
func isTimeout(err error) bool {
	var n net.Error
	return errors.As(err, &n) && n.Timeout()
}

// portOwner describes the local process that listens on addr's port. If this user cannot see that
// process, the description is a command that identifies it.
func portOwner(addr string) string {
	_, port, _ := net.SplitHostPort(addr)
	sockets := listeningSockets(port)
	links, _ := filepath.Glob("/proc/[0-9]*/fd/*")
	for _, link := range links {
		if to, err := os.Readlink(link); err == nil && sockets[to] {
			pid := strings.Split(link, "/")[2]
			name, _ := os.ReadFile(filepath.Join("/proc", pid, "comm"))
			return fmt.Sprintf("process %s (%s)", pid, strings.TrimSpace(string(name)))
		}
	}
	return fmt.Sprintf("an unknown process (as root, run \"ss -ltnp sport = :%s\")", port)
}

// listeningSockets returns the sockets that listen on port, named as in the links of /proc/PID/fd.
func listeningSockets(port string) map[string]bool {
	number, _ := strconv.ParseUint(port, 10, 16)
	end := fmt.Sprintf(":%04X", number)
	sockets := make(map[string]bool)
	for _, table := range []string{"/proc/net/tcp", "/proc/net/tcp6"} {
		text, _ := os.ReadFile(table) // Linux only
		for line := range strings.Lines(string(text)) {
			const local, state, inode, listen = 1, 3, 9, "0A"
			if f := strings.Fields(line); len(f) > inode && strings.HasSuffix(f[local], end) && f[state] == listen {
				sockets["socket:["+f[inode]+"]"] = true
			}
		}
	}
	return sockets
}
