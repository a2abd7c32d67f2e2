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
	"syscall"
	"time"

	"github.com/paxoskv/paxoskv/dist/epmd"
	"github.com/paxoskv/paxoskv/dist/internal/shake"
)

// register opens the peer listener, registers the name with EPMD, and starts the accept and heartbeat
// goroutines. ergoPort is the port of ergo's internal listener.
func (w *Wire) register(ctx context.Context, name string, corePort uint16) error {
	if err := w.checkOwn(name); err != nil {
		return err
	}
	w.name = name
	w.junction.address = net.JoinHostPort(junctionHost, strconv.Itoa(int(corePort)))
	if err := w.listen(ctx); err != nil {
		return err
	}
	context.AfterFunc(ctx, w.stop) // set first, so that cancellation also interrupts the registration
	if err := w.registerName(); err != nil {
		w.listener.Close()
		return err
	}
	context.AfterFunc(w.ctx, w.closeAll)
	w.work.Add(1 + len(w.listener))
	for _, l := range w.listener {
		go w.accept(l)
	}
	go w.heartbeat()
	return nil
}

// registerName registers the node with the local EPMD and keeps it registered.
func (w *Wire) registerName() error {
	if w.opts.EPMD.Off || w.opts.EPMD.Unlisted {
		return nil
	}
	keeper, err := epmd.NewKeeperOn(w.name, w.listener.Addr().String(), w.opts.EPMD.Port, w.places()...)
	if err != nil {
		return err
	}
	keeper.Log = w.log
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

// closeAll closes the listener and every connection when the Wire or the node stops.
func (w *Wire) closeAll() {
	w.listener.Close()
	for _, l := range w.table.links() {
		l.close(ErrStopped)
	}
}

// listen opens the peer listener on the host in Options.Listen, or else on every local address of the host
// in the node name. It retries while a host name is unknown or has no local address, because DNS may be
// updated only after the node starts.
func (w *Wire) listen(ctx context.Context) error {
	host, port, err := net.SplitHostPort(cmp.Or(w.opts.Listen, ":0"))
	if err == nil {
		_, err = net.DefaultResolver.LookupPort(ctx, "tcp", port)
	}
	if err != nil {
		return fmt.Errorf("%w: Listen: %v", ErrOptions, err)
	}
	given := host != ""
	if !given {
		host = hostOf(w.name)
	}
	pause, told := backoff{min: 100 * time.Millisecond, max: w.opts.RedialMax}, ""
	for {
		err := w.listenAt(ctx, host, port, given)
		var unknown *net.DNSError
		if soon := isAbsent(err) || errors.As(err, &unknown); !soon || isAddress(host) || ctx.Err() != nil {
			return err
		}
		if what := gist(err); what != told {
			told = what
			w.log.Warn("cannot listen yet at the host of this node; trying again", "host", host, "error", err)
		}
		if !sleep(ctx, pause.next(rand.Float64())) {
			return fmt.Errorf("%w (%w)", err, context.Cause(ctx))
		}
	}
}

// listenAt makes one attempt to listen on host. explicit reports whether host comes from Options.Listen.
func (w *Wire) listenAt(ctx context.Context, host, port string, given bool) error {
	places, err := placesOf(ctx, host)
	if err != nil {
		return fmt.Errorf("dist: listen: %w", err)
	}
	var l joint
	if !given && standsForMachine(host, places) {
		if l, err = openAll([]string{""}, port); err == nil {
			w.log.Info("listening at all addresses of this machine; the option Listen (--listen) narrows it",
				"reason", fmt.Sprintf("%s has only the address %s here, which others cannot reach", host, places[0]))
		}
	}
	if l == nil {
		l, err = openAll(places, port)
	}
	switch {
	case errors.Is(err, syscall.EADDRINUSE):
		return fmt.Errorf("%w: %s", ErrPortTaken, net.JoinHostPort(host, port))
	case isAbsent(err):
		return fmt.Errorf("dist: listen: %w: is it an address of this machine? If others reach it in another way, "+
			"say with the option Listen (--listen) where to listen", err)
	case err != nil:
		return fmt.Errorf("dist: listen: %w", err)
	}
	w.listener, w.port = l, uint16(l.Addr().(*net.TCPAddr).Port)
	if own := hostOf(w.name); !w.opts.EPMD.Unlisted && !isLocal(own) && !slices.ContainsFunc(w.places(), isOutside) {
		w.log.Warn("only this machine can connect to this node: it listens at the loopback alone. If others should, "+
			"correct the address of its host in /etc/hosts or DNS, or say with the option Listen (--listen) where to listen",
			"host", own, "address", l.Addr().String())
	}
	return nil
}

// listenIPs returns the IP addresses on which this node listens.
func (w *Wire) places() (places []string) {
	for _, l := range w.listener {
		places = append(places, l.Addr().(*net.TCPAddr).IP.String())
	}
	return places
}

// lookupIPs resolves host, omitting IPv6 link-local addresses. IPv4 comes first, because older nodes
// support nothing else.
func placesOf(ctx context.Context, host string) (places []string, err error) {
	if isAddress(host) {
		return []string{host}, nil
	}
	found, err := net.DefaultResolver.LookupNetIP(ctx, "ip", host)
	for _, a := range found {
		if a = a.Unmap(); !a.IsLinkLocalUnicast() || a.Is4() {
			places = append(places, a.String())
		}
	}
	slices.SortStableFunc(places, func(a, b string) int { return strings.Count(a, ":") - strings.Count(b, ":") })
	if err == nil && len(places) == 0 {
		err = &net.DNSError{Err: "no address", Name: host, IsNotFound: true}
	}
	return slices.Compact(places), err
}

// debianAddress is the address that Debian and its derivatives assign to the machine's name in /etc/hosts
// if the machine has no permanent IP address.
const debianAddress = "127.0.1.1"

// standsForMachine reports whether host should mean all interfaces: it is the machine's own name and
// resolves only to loopback. Any other name for a loopback address means loopback only.
func standsForMachine(host string, places []string) bool {
	if isLocal(host) || slices.ContainsFunc(places, isOutside) {
		return false
	}
	own, _ := os.Hostname()
	ownLabel, _, _ := strings.Cut(own, ".")
	label, _, _ := strings.Cut(host, ".")
	return slices.Contains(places, debianAddress) || own != "" && strings.EqualFold(label, ownLabel)
}

// isAddrUnavailable reports whether a listen failed because this machine lacks the address or its family.
func isAbsent(err error) bool {
	return errors.Is(err, syscall.EADDRNOTAVAIL) || errors.Is(err, syscall.EAFNOSUPPORT)
}

// listenAll listens on one port at each of the addresses that this machine has.
func openAll(places []string, port string) (joint, error) {
	const attempts = 10 // to find a port that is free on all addresses
	for attempt := 1; ; attempt++ {
		l, err := open(places, port)
		if err == nil || port != "0" || attempt == attempts || !errors.Is(err, syscall.EADDRINUSE) {
			return l, err
		}
	}
}

// tryListenAll is one attempt of listenAll. With port "0", the first listener picks the port for the rest.
func open(places []string, port string) (all joint, absent error) {
	for _, place := range places {
		l, err := net.Listen("tcp", net.JoinHostPort(place, port))
		switch {
		case err == nil:
			all, port = append(all, l), strconv.Itoa(l.Addr().(*net.TCPAddr).Port)
		case isAbsent(err):
			absent = err
		default:
			return nil, errors.Join(err, all.Close())
		}
	}
	if len(all) > 0 {
		return all, nil
	}
	return nil, absent
}

// multiListener is a set of listeners on the same port at different addresses.
type joint []net.Listener

func (j joint) Addr() net.Addr { return j[0].Addr() }

func (j joint) Close() (err error) {
	for _, l := range j {
		err = errors.Join(err, l.Close())
	}
	return err
}

// maxInboundHandshakes limits concurrent inbound handshakes. At the limit, the oldest is aborted: a
// legitimate handshake takes milliseconds, whereas a stalled one lasts until its timeout.
const inboundMax = 256

var errCrowded = fmt.Errorf("%w: too many at once", ErrHandshake)

// inboundHandshakes tracks the inbound handshakes in flight, to enforce maxInboundHandshakes.
type inbound struct {
	mu   sync.Mutex
	open list.List // of context.CancelCauseFunc, oldest first
}

func (i *inbound) add(cancel context.CancelCauseFunc) *list.Element {
	i.mu.Lock()
	defer i.mu.Unlock()
	if i.open.Len() >= inboundMax {
		oldest := i.open.Front()
		oldest.Value.(context.CancelCauseFunc)(errCrowded)
		i.open.Remove(oldest)
	}
	return i.open.PushBack(cancel)
}

func (i *inbound) remove(e *list.Element) {
	i.mu.Lock()
	defer i.mu.Unlock()
	i.open.Remove(e)
}

// accept accepts peer connections and starts a handshake goroutine for each.
func (w *Wire) accept(l net.Listener) {
	defer w.work.Done()
	select {
	case <-w.attached:
	case <-w.ctx.Done():
		return
	}
	pause := time.Millisecond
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
			time.Sleep(pause)
			pause = min(2*pause, time.Second)
			continue
		}
		pause = time.Millisecond
		w.work.Add(1)
		go w.admit(conn)
	}
}

// serveInbound runs one inbound handshake and hands the connection over to ergo.
func (w *Wire) admit(conn net.Conn) {
	defer w.work.Done()
	ctx, cancel := context.WithTimeoutCause(w.ctx, w.opts.HandshakeTimeout, errHandshakeTimeout)
	defer cancel()
	ctx, crowdOut := context.WithCancelCause(ctx)
	defer crowdOut(nil)
	handshake := w.inbound.add(crowdOut)
	defer w.inbound.remove(handshake)
	var them shake.Name
	l, err := bounded(ctx, conn, func() (*link, error) { return w.receive(ctx, conn, &them) })
	if err != nil {
		w.refused(them, conn.RemoteAddr(), err) // before the peer sees the close
		closeNow(conn)
		return
	}
	w.handOver(l)
}
