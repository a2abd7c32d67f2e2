package dist

import (
	"cmp"
	"crypto/tls"
	"fmt"
	"math"
	"net"
	"reflect"
	"strconv"
	"strings"
	"time"

	"github.com/paxoskv/paxoskv/dist/internal/shake"

	"github.com/ergo-services/ergo/node"
	ergodist "github.com/ergo-services/ergo/proto/dist"
)

// This file translates the network settings of node.Options. Each is applied or rejected with
// ErrOptions. Settings that only tune ergo's own network stack are accepted and logged.

// policy holds the settings of a connection that depend on its listener or route.
type policy struct {
	cookie     string      // replaces the node's cookies, if set
	flags      uint64      // the distribution flags to announce
	tls        *tls.Config // used unchanged; nil for plain TCP, and if Options.TLS is set
	maxMessage int         // limits incoming messages for the application's processes, if positive
}

// adopt applies the network settings of a node's options to the Wire.
func (w *Wire) adopt(o node.Options) error {
	w.given = o
	if err := cmp.Or(checkUnsupported(o), w.checkTLS("TLS", o.TLS), w.adoptCreation(o.Creation)); err != nil {
		return err
	}
	s, err := readStack("node.Options", o.Handshake, o.Proto)
	if err != nil {
		return err
	}
	if w.opts.HandshakeTimeout == defaultHandshake {
		w.opts.HandshakeTimeout = cmp.Or(s.timeout, defaultHandshake)
	}
	w.opts.EPMD.Off = w.opts.EPMD.Off || o.StaticRoutesOnly || o.Registrar != nil
	w.outbound = policy{flags: w.announced(o.Flags), maxMessage: s.maxMessage}
	if w.opts.TLS == nil {
		w.outbound.tls = o.TLS.Clone()
	}
	w.logUnused(append(append(s.unused, unusedFlags(o.Flags)...), unusedProxy(o.Proxy)...))
	if err := w.adoptListeners(o.Listeners); err != nil {
		return err
	}
	w.fitLimits()
	return nil
}

func checkUnsupported(o node.Options) error {
	switch {
	case o.Cloud.Enable:
		return fmt.Errorf("%w: Cloud.Enable: Ergo Cloud is not supported; connect the nodes directly, for example with "+
			"AddStaticRoute, or start this node with ergo.StartNode", ErrOptions)
	case o.Proxy.Transit:
		return errProxy("Proxy.Transit")
	case o.Proxy.Accept:
		return errProxy("Proxy.Accept")
	case len(o.Proxy.Routes) > 0:
		return errProxy("Proxy.Routes")
	}
	return nil
}

func (w *Wire) adoptCreation(creation uint32) error {
	if creation == 0 {
		return nil
	}
	if !w.randomCreation && creation != w.opts.Creation {
		return fmt.Errorf("%w: node.Options.Creation and dist.Options.Creation differ; set only one of them", ErrOptions)
	}
	w.opts.Creation = creation
	return nil
}

// checkTLS validates the TLS configuration of the node or of a listener. Without a certificate ergo
// uses it only for dialing, and accepts plain TCP. Only a DropIn node does the same.
func (w *Wire) checkTLS(option string, config *tls.Config) error {
	if config != nil && !canServe(config) && !w.opts.DropIn && w.opts.TLS == nil {
		return fmt.Errorf("%w: %s has no certificate, so peers could connect without TLS; set Certificates or "+
			"GetCertificate, or use dist.Options.TLS", ErrOptions, option)
	}
	return w.checkTLSConflict(option, config)
}

func (w *Wire) checkTLSConflict(option string, config *tls.Config) error {
	if config != nil && w.opts.TLS != nil && config != w.givenTLS {
		return fmt.Errorf("%w: %s conflicts with dist.Options.TLS, which applies to every connection; set only one of them",
			ErrOptions, option)
	}
	return nil
}

func canServe(c *tls.Config) bool {
	return c != nil && (len(c.Certificates) > 0 || c.GetCertificate != nil || c.GetConfigForClient != nil)
}

// The ports among which ergo chooses for a listener without a port.
const firstDefaultPort, lastDefaultPort = 15000, 65000

// adoptListeners sets the endpoints. The first is the one that the node registers: that of
// Options.Listen, if set.
func (w *Wire) adoptListeners(listeners []node.Listener) error {
	own := &endpoint{address: w.opts.Listen, policy: w.outbound}
	if len(listeners) == 0 && w.opts.Listen == "" && w.opts.DropIn {
		listeners = []node.Listener{node.DefaultListener()}
	}
	w.endpoints = nil
	if len(listeners) == 0 || w.opts.Listen != "" {
		w.endpoints = append(w.endpoints, own)
	}
	ownHost, ownPort, _ := net.SplitHostPort(w.opts.Listen)
	for i, l := range listeners {
		e, err := w.endpointOf(fmt.Sprintf("Listeners[%d]", i), l)
		if err != nil {
			return err
		}
		if strconv.Itoa(int(l.Listen)) == ownPort && l.Listen != 0 && (l.Hostname == "" || l.Hostname == cmp.Or(ownHost, l.Hostname)) {
			own.policy = e.policy // both describe the same socket
			continue
		}
		w.endpoints = append(w.endpoints, e)
	}
	for _, e := range w.endpoints {
		if e.policy.tls != nil && !canServe(e.policy.tls) {
			w.log.Warn("TLS configuration has no certificate; a listener accepts connections without TLS",
				"hint", "set Certificates or GetCertificate")
			e.policy.tls = nil
		}
	}
	return nil
}

func (w *Wire) endpointOf(option string, l node.Listener) (*endpoint, error) {
	s, err := readStack(option, l.Handshake, l.Proto)
	if err = cmp.Or(err, w.checkTLS(option+".TLS", l.TLS)); err != nil {
		return nil, err
	}
	first := cmp.Or(l.Listen, l.ListenBegin, firstDefaultPort)
	last := cmp.Or(l.Listen, l.ListenEnd, max(first, lastDefaultPort))
	if first > last {
		return nil, fmt.Errorf("%w: %s: the port range %d to %d is empty; correct ListenBegin and ListenEnd", ErrOptions, option, first, last)
	}
	e := &endpoint{address: net.JoinHostPort(l.Hostname, strconv.Itoa(int(first))), lastPort: int(last), policy: w.outbound}
	if l.Cookie != w.opts.Cookie {
		e.policy.cookie = l.Cookie
	}
	if l.Flags.Enable {
		e.policy.flags = w.announced(l.Flags)
	}
	if l.TLS != nil && w.opts.TLS == nil {
		e.policy.tls = l.TLS.Clone()
	}
	if l.Proto != nil {
		e.policy.maxMessage = s.maxMessage
	}
	w.logUnused(append(s.unusedPerPeer(), unusedFlags(l.Flags)...))
	return e, nil
}

// fitLimits raises the default limits so that the largest permitted message fits.
func (w *Wire) fitLimits() {
	if w.opts.MaxFrame == defaultFrame {
		for _, e := range w.endpoints {
			w.opts.MaxFrame = min(max(w.opts.MaxFrame, e.policy.maxMessage, w.outbound.maxMessage), math.MaxInt32)
		}
	}
	if w.opts.DropIn && w.opts.QueueBytes == defaultQueue {
		w.opts.QueueBytes += min(w.opts.MaxFrame, math.MaxInt-defaultQueue)
	}
}

// announced returns the distribution flags that correspond to ergo's.
func (w *Wire) announced(f node.Flags) uint64 {
	if !f.Enable {
		f = node.DefaultFlags()
	}
	flags := shake.Announced
	set := func(flag uint64, on bool) {
		flags &^= flag
		if on {
			flags |= flag
		}
	}
	set(shake.Fragments, f.EnableFragmentation)
	set(shake.Alias|shake.AltactSig, f.EnableAlias)
	set(shake.Spawn, f.EnableRemoteSpawn)
	set(shake.Compression, f.EnableCompression)
	set(shake.ExactSend, w.opts.DropIn)
	return flags
}

// unusedFlags lists the flags that cannot be turned off, because OTP 26 and later require them. The
// atom cache and proxy connections are only permitted by their flags, and are never used.
func unusedFlags(f node.Flags) (unused []string) {
	if f.Enable && !f.EnableBigCreation {
		unused = append(unused, "Flags.EnableBigCreation")
	}
	if f.Enable && !f.EnableBigPidRef {
		unused = append(unused, "Flags.EnableBigPidRef")
	}
	return unused
}

// unusedProxy lists the settings for proxy connections, which cannot be enabled.
func unusedProxy(p node.Proxy) (unused []string) {
	if p.Cookie != "" {
		unused = append(unused, "Proxy.Cookie")
	}
	if p.Flags.Enable {
		unused = append(unused, "Proxy.Flags")
	}
	return unused
}

func (w *Wire) logUnused(options []string) {
	if len(options) > 0 {
		w.log.Info("options that tune ergo's own network stack have no effect", "options", strings.Join(options, ", "))
	}
}

// stackSettings holds the settings of ergo's own handshake and protocol.
type stackSettings struct {
	timeout    time.Duration // 0 for ergo's default
	maxMessage int
	unused     []string
}

// unusedPerPeer lists the settings that have no effect on a listener or a route.
func (s stackSettings) unusedPerPeer() []string {
	if s.timeout != 0 {
		return append(s.unused, "HandshakeOptions.Timeout")
	}
	return s.unused
}

// readStack returns the settings of ergo's own handshake and protocol, either of which may be nil.
// It rejects other implementations. ergo has no accessors for the settings, so it reads them by
// reflection. The handshake version needs no setting: the Wire accepts both, and every ergo node
// accepts version 6.
func readStack(option string, h node.HandshakeInterface, p node.ProtoInterface) (s stackSettings, err error) {
	custom := func(field string, v any) error {
		return fmt.Errorf("%w: %s.%s: %T cannot be used, because package dist replaces that layer; leave the field nil, "+
			"or start this node with ergo.StartNode", ErrOptions, option, field, v)
	}
	if h != nil {
		if _, ok := h.(*ergodist.DistHandshake); !ok {
			return s, custom("Handshake", h)
		}
		if t := time.Duration(optionsOf(h).FieldByName("Timeout").Int()); t != ergodist.DefaultHandshakeTimeout {
			s.timeout = t
		}
	}
	if p == nil {
		return s, nil
	}
	standard := ergodist.CreateProto(node.DefaultProtoOptions())
	if reflect.TypeOf(p) != reflect.TypeOf(standard) {
		return s, custom("Proto", p)
	}
	s.maxMessage = int(optionsOf(p).FieldByName("MaxMessageSize").Int())
	for _, name := range []string{"NumHandlers", "SendQueueLength", "RecvQueueLength", "FragmentationUnit"} {
		if optionsOf(p).FieldByName(name).Int() != optionsOf(standard).FieldByName(name).Int() {
			s.unused = append(s.unused, "ProtoOptions."+name)
		}
	}
	return s, nil
}

func optionsOf(layer any) reflect.Value { return reflect.ValueOf(layer).Elem().FieldByName("options") }
