package web

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log"
	"log/slog"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/paxoskv/paxoskv/internal/base/mtls"
	"github.com/paxoskv/paxoskv/internal/base/neterr"
	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/node/disk"
	"github.com/paxoskv/paxoskv/internal/serve/access"
	"github.com/paxoskv/paxoskv/internal/serve/report"
	"github.com/paxoskv/paxoskv/internal/serve/web/connections"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
)

// Access configures authentication. Keys and values always need a token or a client certificate.
// With the zero value, a Server serves only the probes, the metrics and the state of the cluster.
type Access struct {
	// Token, if set, authenticates clients that send it as a bearer token or as the basic-auth
	// password of any user. Other clients may request only /livez and /readyz.
	Token string
	// WriteToken is that of the handler's Options, and also authenticates reads. Beyond loopback it
	// restricts other clients as Token does.
	WriteToken string
	// PageToken, if set, is a further read token, for a link to the status page. It restricts no
	// other client. The page's files then need no token, because a script sends this one.
	PageToken string
	// File, if set, is the path of an access file. Clients without credentials may then request
	// only /livez and /readyz.
	File string
	// TLS, if set, is the cluster's. It authenticates clients with a certificate from its
	// ClientCAs. Without Certificate it also encrypts the connections, except on loopback.
	TLS *tls.Config
	// Certificate, if set, encrypts the connections on any address. Its files are reloaded.
	Certificate KeyPair
	// Plaintext allows an address beyond loopback without TLS or Certificate.
	Plaintext bool
}

// ErrUnencrypted is returned for an address beyond loopback with neither TLS nor Plaintext.
var ErrUnencrypted = errors.New("other machines can reach this address, and the network could read the tokens and values: " +
	"pass --http-tls-cert and --http-tls-key (paxoskv.HTTPCertificate) or enable TLS for the cluster, " +
	"or pass --plaintext (paxoskv.Plaintext) if the network is trusted")

// Server serves a Handler on one address. A nil Server does nothing.
type Server struct {
	listener *connections.Listener
	server   http.Server
	access   Access
	loopback bool
	// handler is nil until Serve is called.
	handler atomic.Pointer[http.Handler]
	// starting is done after shortStart, Serve or Close. Requests wait for it.
	starting    context.Context
	endStarting context.CancelFunc
	// storage points to the argument of DescribeStart, or to nil.
	storage atomic.Pointer[disk.Store]
	// ignoresTLS is set for plain HTTP in a cluster with TLS.
	ignoresTLS bool
	// certificate is nil without Access.Certificate.
	certificate *tls.Config
	monitor     mtls.Monitor
	// tokens is nil without an access file.
	tokens     *access.File
	logger     *slog.Logger
	rejections logLimit
	// refuse responds to a request that the handler does not get, and runs reports whether the node
	// runs a bucket. ServeStore replaces both.
	refuse func(http.ResponseWriter, *http.Request, error)
	runs   func(bucket string) bool
}

// Listen binds addr, or returns a nil Server if addr is empty. Until Serve is called, requests
// wait for a short time, and then get the response of Starting.
func Listen(addr string, a Access) (*Server, error) {
	if addr == "" {
		return nil, nil
	}
	if err := a.trimTokens(); err != nil {
		return nil, fmt.Errorf("serve HTTP at %s: %w", addr, err)
	}
	tokens, err := a.loadFile()
	if err != nil {
		return nil, fmt.Errorf("serve HTTP at %s: %w", addr, err)
	}
	l, err := bind(addr, tokens)
	if err != nil {
		return nil, fmt.Errorf("serve HTTP: %w", err)
	}
	s := &Server{listener: l, access: a, loopback: l.Addr().(*net.TCPAddr).IP.IsLoopback(), tokens: tokens,
		refuse: WriteError, runs: func(string) bool { return true }}
	if s.loopback && a.Certificate == (KeyPair{}) {
		s.access.TLS, s.ignoresTLS = nil, a.TLS != nil
	}
	err = s.setUpTLS()
	if err == nil && !s.loopback && !s.isEncrypted() && !a.Plaintext {
		err = ErrUnencrypted
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("serve HTTP at %s: %w", addr, err), l.Close())
	}
	s.starting, s.endStarting = context.WithTimeout(l.Context(), shortStart)
	s.DescribeStart(nil)
	l.Attach(&s.server)
	s.accept()
	return s, nil
}

// accept serves the listener in the background until Close is called.
func (s *Server) accept() {
	s.server.Handler = http.HandlerFunc(s.dispatch)
	s.server.ReadHeaderTimeout, s.server.IdleTimeout, s.server.ErrorLog = 10*time.Second, 2*time.Minute, log.New(errorLog{}, "", 0)
	go func() {
		if s.isEncrypted() {
			_ = s.server.ServeTLS(s.listener, "", "") // returns on Close
		} else {
			_ = s.server.Serve(s.listener)
		}
	}()
}

func (a Access) loadFile() (*access.File, error) {
	if a.File == "" {
		return nil, nil
	}
	return access.Load(a.File)
}

// isPrivate reports whether the metrics and the state of the cluster need a token, unless the
// client has a certificate.
func (s *Server) isPrivate() bool {
	return s.access.Token != "" || s.access.File != "" || s.access.WriteToken != "" && !s.loopback
}

// trimTokens trims and checks the tokens. A token file often ends with a newline, which a header
// cannot carry.
func (a *Access) trimTokens() error {
	read, write := strings.TrimSpace(a.Token), strings.TrimSpace(a.WriteToken)
	switch {
	case a.Token != "" && read == "":
		return errors.New("the token is blank")
	case a.WriteToken != "" && write == "":
		return errors.New("the write token is blank")
	case write != "" && write == read:
		return errors.New("the write token equals the read token, so every reader could write: choose another secret")
	}
	a.Token, a.WriteToken = read, write
	return nil
}

// URL returns the server's base URL.
func (s *Server) URL() string {
	scheme := "http"
	if s.isEncrypted() {
		scheme = "https"
	}
	return scheme + "://" + s.listener.Addr().String()
}

// ServeStore serves the Handler of a store, and adds the server to the store's metrics, its status
// report and its clean stop.
func (s *Server) ServeStore(store *bucket.Store, o Options) {
	if s == nil {
		return
	}
	service := newService(store, o)
	s.listener.AddBudgetsTo(&service.budgets)
	s.refuse = service.refuse
	s.runs = func(name string) bool { return store.Started(name) != nil }
	report.AddSource(store, s.addTo)
	store.StopState.SetHTTPShutdown(s.Shutdown)
	s.Serve(service, store.Driver.Logger())
}

// addTo adds the server's files and its own certificate to a status report.
func (s *Server) addTo(r *status.Report) {
	r.Files = slices.Concat(r.Files, s.tokens.Status(), s.monitor.Files(status.HTTPSFiles))
	r.UnknownBuckets = s.tokens.UnknownBuckets()
	for _, c := range s.monitor.Certificates() {
		c.Name = status.HTTPSPrefix + c.Name
		r.Certificates = append(r.Certificates, c)
	}
}

// Serve serves h in the background until Close is called.
func (s *Server) Serve(h http.Handler, logger *slog.Logger) {
	if s == nil {
		return
	}
	s.logger = logger
	if s.tokens != nil {
		go s.tokens.Follow(s.listener.Context(), s.runs, logger)
	}
	if s.certificate != nil {
		go s.monitor.Run(s.listener.Context(), s.certificate, "", logger.With("use", "HTTPS"))
	}
	if s.ignoresTLS {
		logger.Info("HTTP is not encrypted, because the cluster's certificate does not apply to a loopback address",
			"hint", "for HTTPS, pass --http-tls-cert and --http-tls-key (paxoskv.HTTPCertificate)")
	}
	s.handler.Store(new(s.guard(h)))
	s.endStarting()
}

// errorLog forwards the HTTP server's errors to the standard logger. It drops those caused by TCP
// health checks, which load balancers run constantly.
type errorLog struct{}

func (errorLog) Write(text []byte) (int, error) {
	line := strings.TrimSuffix(string(text), "\n")
	if !strings.HasSuffix(line, ": EOF") && !neterr.Reset.Ends(line) {
		log.Print(line)
	}
	return len(text), nil
}

// Shutdown closes the listener, and waits until the clients have disconnected or ctx is done. The
// handler must refuse requests by then. Close must follow.
func (s *Server) Shutdown(ctx context.Context) {
	s.listener.Drain(ctx)
	_ = s.server.Shutdown(ctx) // in HTTP/2, GOAWAY shows which requests were not executed
}

// Close closes the listener and all connections.
func (s *Server) Close() {
	if s == nil {
		return
	}
	_ = s.server.Close()
	_ = s.listener.Close() // the server closes it too, but only once its goroutine runs
}
