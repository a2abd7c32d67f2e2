package dist

import (
	"context"
	"net"
	"reflect"
	"runtime"
	"strconv"
	"strings"
	"time"

	"github.com/paxoskv/paxoskv/internal/base/ergoext"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/lib"
	"github.com/ergo-services/ergo/node"
)

// registrar implements node.Registrar. When ergo finds no connection to a node, it calls
// ResolveProxy, checks its connections again, and would then resolve the name and dial. It must
// never get that far: it dials in the sender's goroutine, sometimes while it holds its monitor
// mutex. ResolveProxy therefore either connects through the Wire or ends the attempt.
type registrar struct{ w *Wire }

// Register implements node.Registrar. ergo calls it during startup, after opening its listener and
// before accepting. An error aborts the startup.
func (r registrar) Register(ctx context.Context, name string, o node.RegisterOptions) error {
	if r.w.holdsErgoMu { // registration can be slow, and must not block other nodes in this process
		ergoext.GlobalMu.Unlock()
		defer ergoext.GlobalMu.Lock()
	}
	r.w.registerErr = r.w.register(ctx, name, o)
	return r.w.registerErr
}

// ResolveProxy implements node.Registrar. No node has a proxy route.
func (r registrar) ResolveProxy(name string) (node.ProxyRoute, error) {
	w := r.w
	operation, byStore := findOperation()
	switch {
	case operation == "": // Node.ResolveProxy
		return node.ProxyRoute{}, lib.ErrProxyNoRoute
	case w.running() != nil:
		return node.ProxyRoute{}, nil
	case operation == "Connect", w.opts.DropIn && dialingOperations[operation] && !byStore:
		w.connectNow(name)
	default:
		w.dialOnDemand(name)
	}
	if w.table.isUp(name) {
		return node.ProxyRoute{}, lib.ErrProxyNoRoute
	}
	if operation == "monitorNode" {
		w.serializeNodeDown(name)
	}
	// ergo cannot reach a proxy without a name, and returns lib.ErrNoRoute without trying a static
	// route.
	return node.ProxyRoute{}, nil
}

// Resolve implements node.Registrar. It returns a route only to Node.Resolve, so that ergo does not
// dial.
func (r registrar) Resolve(name string) (node.Route, error) {
	if operation, _ := findOperation(); operation != "" || r.w.running() != nil {
		return node.Route{}, lib.ErrNoRoute
	}
	ctx, cancel := context.WithTimeout(r.w.ctx, r.w.opts.HandshakeTimeout)
	defer cancel()
	if err := checkName(name, true); err != nil {
		return node.Route{}, err
	}
	address, options, err := r.w.lookup(ctx, name)
	if err != nil {
		return node.Route{}, err
	}
	host, port, _ := net.SplitHostPort(address)
	number, err := strconv.ParseUint(port, 10, 16)
	return node.Route{Node: name, Host: host, Port: uint16(number), Options: options}, err
}

func (registrar) RegisterProxy(string, int, node.ProxyFlags) error { return lib.ErrUnsupported }
func (registrar) UnregisterProxy(string) error                     { return lib.ErrUnsupported }

func (r registrar) Config() (node.RegistrarConfig, error) {
	if given := r.w.given.Registrar; given != nil {
		return given.Config()
	}
	return node.RegistrarConfig{}, lib.ErrUnsupported
}

func (r registrar) ConfigItem(name string) (etf.Term, error) {
	if given := r.w.given.Registrar; given != nil {
		return given.ConfigItem(name)
	}
	return nil, lib.ErrUnsupported
}

func (r registrar) SetConfigUpdateCallback(f func(string, etf.Term) error) error {
	if given := r.w.given.Registrar; given != nil {
		return given.SetConfigUpdateCallback(f)
	}
	return lib.ErrUnsupported
}

// dialingOperations are the functions of ergo that start using a node. They hold no lock. The
// others that need a connection remove a link or monitor, or report an exit, which is pointless on
// a new connection.
var dialingOperations = map[string]bool{
	"RouteSend": true, "RouteSendReg": true, "RouteSendAlias": true, "RouteSpawnRequest": true,
	"RouteLink": true, "RouteMonitor": true, "RouteMonitorReg": true, "monitorNode": true,
}

// The import paths of ergo and of this module, each with a trailing slash.
var (
	ergoPath   = strings.TrimSuffix(reflect.TypeFor[node.Options]().PkgPath(), "node")
	modulePath = strings.TrimSuffix(reflect.TypeFor[Options]().PkgPath(), "dist")
)

// findOperation returns the function of ergo that needs a connection, or "" if the registrar was
// called for another reason. It also reports whether the store called ergo; the store must not wait
// for a dial.
//
// ergo passes the registrar nothing but a node name, so findOperation reads the call stack. That
// costs a few microseconds, and happens only if there is no connection.
func findOperation() (operation string, byStore bool) {
	var counters [32]uintptr
	frames := runtime.CallersFrames(counters[:runtime.Callers(3, counters[:])])
	connecting := false
	for more := true; more; {
		var frame runtime.Frame
		frame, more = frames.Next()
		name := frame.Function
		switch method := name[strings.LastIndexByte(name, '.')+1:]; {
		case !strings.HasPrefix(name, ergoPath):
			return operation, strings.HasPrefix(name, modulePath+"internal/") || strings.HasPrefix(name, modulePath+"actors/")
		case method == "getConnection":
			connecting = true
		case connecting && operation == "":
			operation = method
		}
	}
	return operation, false
}

// serializeNodeDown holds nodeDownMu while ergo reports an unreachable node to a caller of
// MonitorNode. Two concurrent reports write to the same map and crash the program. ergo has no
// callback for the end of a report, but its last step breaks the links to the node. A process that
// is linked to a made-up pid on that node therefore exits at that point.
func (w *Wire) serializeNodeDown(name string) {
	sentinel, err := w.node.Spawn("", ergoext.IdleOptions, &ergoext.Idle{})
	if err != nil {
		return
	}
	w.nodeDownMu.Lock()
	w.linkMu.Lock()
	w.node.(node.CoreRouter).RouteLink(etf.Pid{Node: etf.Atom(name), ID: 1}, sentinel.Self())
	w.linkMu.Unlock()
	go func() {
		defer w.nodeDownMu.Unlock()
		select {
		case <-sentinel.Context().Done():
		case <-time.After(handoffTimeout): // ergo found a new connection, and made no report
			ergoext.Kill(sentinel)
		}
	}()
}
