package dist

import (
	"cmp"
	"container/list"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/paxoskv/paxoskv/dist/epmd"
	"github.com/paxoskv/paxoskv/dist/internal/shake"
	"github.com/paxoskv/paxoskv/internal/base/neterr"
	"github.com/paxoskv/paxoskv/internal/base/sleep"

	"github.com/ergo-services/ergo/node"
)

// endpoint is one port on which the node accepts peers.
type endpoint struct {
	address  string // as in Options.Listen
	lastPort int    // if set, the ports up to this one are tried in turn
	policy   policy
	sockets  multiListener
}

// register opens the endpoints, registers the name, and starts the accept and heartbeat goroutines.
// o describes ergo's internal listener.
func (w *Wire) register(ctx context.Context, name string, o node.RegisterOptions) error {
	if err := w.checkOwnName(name); err != nil {
		return err
	}
	w.name = name
	w.handoff.address = addressOf(handoffHost, o.Port)
	for _, e := range w.endpoints {
		if err := w.listen(ctx, e); err != nil {
			w.closeAll()
			return err
		}
	}
	w.listener = w.endpoints[0].sockets
	w.port = uint16(w.listener.Addr().(*net.TCPAddr).Port)
	w.warnIfLoopbackOnly()
	context.AfterFunc(ctx, w.stop) // set first, so that cancellation also interrupts the registration
	if err := w.registerName(o); err != nil {
		w.closeAll()
		return err
	}
	w.work.Go(func() {
		<-w.ctx.Done()
		w.closeAll()
	})
	w.work.Add(1)
	for _, e := range w.endpoints {
		for _, l := range e.sockets {
			w.work.Add(1)
			go w.accept(l, e.policy)
		}
	}
	go w.heartbeat()
	return nil
}

// registerName registers the first endpoint with node.Options.Registrar, or else with the local
// EPMD.
func (w *Wire) registerName(o node.RegisterOptions) error {
	o.Port, o.EnableTLS, o.EnableProxy = w.port, w.endpoints[0].policy.tls != nil, false
	if w.given.Registrar != nil && !w.opts.EPMD.Unlisted {
		o.EnableTLS = o.EnableTLS || w.opts.TLS != nil
		if err := w.given.Registrar.Register(w.ctx, w.name, o); err != nil {
			return fmt.Errorf("dist: register %s: %w", w.name, err)
		}
	}
	if w.opts.EPMD.Off || w.opts.EPMD.Unlisted {
		return nil
	}
	keeper, err := epmd.NewKeeperOn(w.name, w.listener.Addr().String(), w.opts.EPMD.Port, w.listenIPs()...)
	if err != nil {
		return err
	}
	keeper.Log = w.log
	// ergo dials an entry with these marks without a client certificate, which Options.TLS
	// requires.
	if w.opts.TLS == nil && (w.opts.DropIn || o.EnableTLS) {
		keeper.Entry.Ergo, keeper.Entry.TLS = true, o.EnableTLS
	}
	if w.opts.EPMD.NoServe {
		keeper.ServeAddrs = nil
	}
	err = keeper.Start(w.ctx)
	if errors.Is(err, epmd.ErrNameTaken) {
		return fmt.Errorf("%w: %s", ErrNameTaken, w.name)
	}
	if err != nil {
		return err
	}
	w.work.Add(1)
	go func() {
		defer w.work.Done()
		keeper.Wait()
	}()
	return nil
}

// closeAll closes the listeners and every connection when the Wire or the node stops.
func (w *Wire) closeAll() {
	w.closeListeners()
	for _, c := range w.table.connections() {
		c.close(ErrStopped)
	}
}

// closeListeners returns when the ports are free. It needs the mutex because only the first of
// several concurrent calls of a listener's Close waits for that.
func (w *Wire) closeListeners() {
	w.closing.Lock()
	defer w.closing.Unlock()
	for _, e := range w.endpoints {
		e.sockets.Close()
	}
}

// listen opens an endpoint on its host, or else on every local address of the host in the node
// name. It retries while a host name is unknown or has no local address, because DNS may be updated
// only after the node starts. A DropIn node fails at once, as ergo does.
func (w *Wire) listen(ctx context.Context, e *endpoint) error {
	host, service, err := net.SplitHostPort(cmp.Or(e.address, ":0"))
	port := 0
	if err == nil {
		port, err = net.DefaultResolver.LookupPort(ctx, "tcp", service)
	}
	if err != nil {
		return fmt.Errorf("%w: Listen: %v", ErrOptions, err)
	}
	exact := host != "" || w.opts.DropIn
	host = cmp.Or(host, hostOf(w.name))
	delay, logged := backoff{min: 100 * time.Millisecond, max: w.opts.RedialMax}, ""
	for {
		err := w.listenAt(ctx, e, host, port, exact)
		var unknown *net.DNSError
		if transient := neterr.AddrUnavailable.Matches(err) || errors.As(err, &unknown); !transient || isAddress(host) || w.opts.DropIn || ctx.Err() != nil {
			return err
		}
		if key := errorKey(err); key != logged {
			logged = key
			w.log.Warn("cannot listen on this node's host yet; retrying", "host", host, "error", err)
		}
		if !sleep.For(ctx, delay.next(rand.Float64())) {
			return fmt.Errorf("%w (%w)", err, context.Cause(ctx))
		}
	}
}

// listenAt makes one attempt to open an endpoint on host. Unless exact is set, host may stand for
// all interfaces.
func (w *Wire) listenAt(ctx context.Context, e *endpoint, host string, port int, exact bool) error {
	ips, err := lookupIPs(ctx, host)
	if err != nil {
		return fmt.Errorf("dist: listen: %w", err)
	}
	everywhere := !exact && standsForMachine(host, ips)
	if err := w.checkEncryption(e, host, ips, everywhere); err != nil {
		return err
	}
	var l multiListener
	if everywhere {
		if l, err = listenInRange([]string{""}, port, e.lastPort); err == nil {
			w.log.Info("listening on all interfaces: the host name resolves only to loopback",
				"host", host, "resolved", ips[0], "hint", "restrict it with Options.Listen (--listen)")
		}
	}
	if l == nil {
		l, err = listenInRange(ips, port, e.lastPort)
	}
	switch {
	case neterr.AddrInUse.Matches(err) && e.lastPort > port:
		return fmt.Errorf("%w: %s and all ports up to %d", ErrPortTaken, addressOf(host, uint16(port)), e.lastPort)
	case neterr.AddrInUse.Matches(err):
		return fmt.Errorf("%w: %s", ErrPortTaken, addressOf(host, uint16(port)))
	case neterr.AddrUnavailable.Matches(err):
		return fmt.Errorf("dist: listen: %w; the address is not local: if peers reach this node through NAT, "+
			"set a local address with Options.Listen (--listen)", err)
	case err != nil:
		return fmt.Errorf("dist: listen: %w", err)
	}
	e.sockets = l
	return nil
}

// checkEncryption returns ErrPlaintext if other machines could connect to an endpoint without TLS,
// and the options do not permit that. The endpoint listens on ips, or on all interfaces if
// everywhere is set.
func (w *Wire) checkEncryption(e *endpoint, host string, ips []string, everywhere bool) error {
	if w.opts.Plaintext || w.opts.TLS != nil || e.policy.tls != nil || !everywhere && !slices.ContainsFunc(ips, isExternal) {
		return nil
	}
	step := "set TLS (--tls-cert, --tls-key and --tls-ca), or Plaintext (--plaintext) if the network is private"
	if w.opts.DropIn {
		step = "start the node with dist.Start and dist.Options{Cookie: cookie, DropIn: true}, " +
			"and set its field TLS, or Plaintext if the network is private"
	}
	if everywhere {
		return fmt.Errorf("%w: %s is this machine's name, so the node listens on all interfaces; %s; "+
			"for a node that only this machine uses, put 127.0.0.1 into its name instead", ErrPlaintext, host, step)
	}
	return fmt.Errorf("%w: the network could read and change all traffic at %s; %s", ErrPlaintext, host, step)
}

func (w *Wire) warnIfLoopbackOnly() {
	if own := hostOf(w.name); !w.opts.EPMD.Unlisted && !isLoopbackHost(own) && !slices.ContainsFunc(w.listenIPs(), isExternal) {
		w.log.Warn("listening on loopback only: other machines cannot connect", "host", own, "address", w.listener.Addr().String(),
			"hint", "correct the host's address in /etc/hosts or DNS, or set Options.Listen (--listen)")
	}
}

// listenIPs returns the IP addresses on which this node listens.
func (w *Wire) listenIPs() (ips []string) {
	for _, l := range w.listener {
		ips = append(ips, l.Addr().(*net.TCPAddr).IP.String())
	}
	return ips
}

// lookupIPs resolves host, omitting IPv6 link-local addresses. IPv4 comes first, because older
// nodes support nothing else.
func lookupIPs(ctx context.Context, host string) (ips []string, err error) {
	if isAddress(host) {
		return []string{host}, nil
	}
	found, err := net.DefaultResolver.LookupNetIP(ctx, "ip", host)
	for _, a := range found {
		if a = a.Unmap(); !a.IsLinkLocalUnicast() || a.Is4() {
			ips = append(ips, a.String())
		}
	}
	slices.SortStableFunc(ips, func(a, b string) int { return strings.Count(a, ":") - strings.Count(b, ":") })
	if err == nil && len(ips) == 0 {
		err = &net.DNSError{Err: "no address", Name: host, IsNotFound: true}
	}
	return slices.Compact(ips), err
}

// debianAddress is the address that Debian and its derivatives assign to the machine's name in
// /etc/hosts if the machine has no permanent IP address.
const debianAddress = "127.0.1.1"

// standsForMachine reports whether host should mean all interfaces: it is the machine's own name
// and resolves only to loopback. Any other name for a loopback address means loopback only.
func standsForMachine(host string, ips []string) bool {
	if isLoopbackHost(host) || slices.ContainsFunc(ips, isExternal) {
		return false
	}
	own, _ := os.Hostname()
	ownLabel, _, _ := strings.Cut(own, ".")
	label, _, _ := strings.Cut(host, ".")
	return slices.Contains(ips, debianAddress) || own != "" && strings.EqualFold(label, ownLabel)
}

// listenInRange calls listenAll with the first port from first to last that can be used.
func listenInRange(ips []string, first, last int) (multiListener, error) {
	for port := first; ; port++ {
		l, err := listenAll(ips, strconv.Itoa(port))
		if err == nil || port >= last || neterr.AddrUnavailable.Matches(err) {
			return l, err
		}
	}
}

// listenAll listens on one port at each of the addresses that this machine has.
func listenAll(ips []string, port string) (multiListener, error) {
	const attempts = 10 // to find a port that is free on all addresses
	for attempt := 1; ; attempt++ {
		l, err := tryListenAll(ips, port)
		if err == nil || port != "0" || attempt == attempts || !neterr.AddrInUse.Matches(err) {
			return l, err
		}
	}
}

// tryListenAll is one attempt of listenAll. With port "0", the first listener picks the port for
// the rest.
func tryListenAll(ips []string, port string) (all multiListener, unavailable error) {
	for _, ip := range ips {
		l, err := net.Listen("tcp", net.JoinHostPort(ip, port))
		switch {
		case err == nil:
			all, port = append(all, l), strconv.Itoa(l.Addr().(*net.TCPAddr).Port)
		case neterr.AddrUnavailable.Matches(err):
			unavailable = err
		default:
			return nil, errors.Join(err, all.Close())
		}
	}
	if len(all) > 0 {
		return all, nil
	}
	return nil, unavailable
}

// multiListener is a set of listeners on the same port at different addresses.
type multiListener []net.Listener

func (m multiListener) Addr() net.Addr { return m[0].Addr() }

func (m multiListener) Close() (err error) {
	for _, l := range m {
		err = errors.Join(err, l.Close())
	}
	return err
}

// maxInboundHandshakes limits concurrent inbound handshakes. At the limit, the oldest is aborted: a
// legitimate handshake takes milliseconds, whereas a stalled one lasts until its timeout.
const maxInboundHandshakes = 256

var errTooManyHandshakes = fmt.Errorf("%w: too many concurrent handshakes", ErrHandshake)

// inboundHandshakes tracks the inbound handshakes in flight, to enforce maxInboundHandshakes.
type inboundHandshakes struct {
	mu   sync.Mutex
	open list.List // of context.CancelCauseFunc, oldest first
}

func (i *inboundHandshakes) add(cancel context.CancelCauseFunc) *list.Element {
	i.mu.Lock()
	defer i.mu.Unlock()
	if i.open.Len() >= maxInboundHandshakes {
		oldest := i.open.Front()
		oldest.Value.(context.CancelCauseFunc)(errTooManyHandshakes)
		i.open.Remove(oldest)
	}
	return i.open.PushBack(cancel)
}

func (i *inboundHandshakes) remove(e *list.Element) {
	i.mu.Lock()
	defer i.mu.Unlock()
	i.open.Remove(e)
}

// accept accepts peer connections and starts a handshake goroutine for each.
func (w *Wire) accept(l net.Listener, p policy) {
	defer w.work.Done()
	select {
	case <-w.attached:
	case <-w.ctx.Done():
		return
	}
	delay := time.Millisecond
	for {
		conn, err := l.Accept()
		if w.ctx.Err() != nil || errors.Is(err, net.ErrClosed) {
			if err == nil {
				closeNow(conn)
			}
			return
		}
		if err != nil { // most likely out of file descriptors
			w.limited.Error("accept failed", "error", err)
			time.Sleep(delay)
			delay = min(2*delay, time.Second)
			continue
		}
		delay = time.Millisecond
		w.work.Add(1)
		go w.serveInbound(conn, p)
	}
}

// serveInbound runs one inbound handshake and hands the connection over to ergo.
func (w *Wire) serveInbound(conn net.Conn, p policy) {
	defer w.work.Done()
	ctx, cancel := context.WithTimeoutCause(w.ctx, w.opts.HandshakeTimeout, errHandshakeTimeout)
	defer cancel()
	ctx, evict := context.WithCancelCause(ctx)
	defer evict(nil)
	handshake := w.inbound.add(evict)
	defer w.inbound.remove(handshake)
	var them shake.Name
	c, err := runHandshake(ctx, conn, func() (*connection, error) { return w.acceptHandshake(ctx, conn, p, &them) })
	if err != nil {
		w.recordRejection(them, conn.RemoteAddr(), err) // before the peer sees the close
		closeNow(conn)
		return
	}
	w.handOver(c)
}
