package web

import (
	"cmp"
	"context"
	"crypto/subtle"
	"crypto/tls"
	"errors"
	"fmt"
	"log"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"time"

	"github.com/paxoskv/paxoskv/dist"
	"github.com/paxoskv/paxoskv/internal/access"
	"github.com/paxoskv/paxoskv/internal/mtls"
	"github.com/paxoskv/paxoskv/internal/neterr"
	"github.com/paxoskv/paxoskv/internal/status"
)

// Access configures authentication. The zero value allows loopback clients only.
type Access struct {
	// Token, if set, authenticates clients that send it as a bearer token or as the basic-auth password of any user.
	// Other clients may request only /livez and /readyz.
	Token string
	// WriteToken is that of the handler's Options. As a bearer token it also authenticates reads.
	WriteToken string
	// File, if set, is the path of an access file. Clients without credentials may then request only /livez and /readyz.
	File string
	// TLS, if set, encrypts connections and authenticates clients with a certificate from its ClientCAs.
	TLS *tls.Config
}

// ErrUnprotected is returned for a non-loopback address with neither a token nor TLS.
var ErrUnprotected = errors.New("other machines can reach this address: set a token or an access file, enable TLS, or listen on localhost")

// Server serves a Handler on one address. A nil Server does nothing.
type Server struct {
	listener *limitedListener
	server   http.Server
	access   Access
	loopback bool
	// tokens is nil without an access file.
	tokens     *access.File
	logger     *slog.Logger
	rejections rejections
}

// Listen binds addr, or returns a nil Server if addr is empty. Connections wait until Serve is called.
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
	var config net.ListenConfig
	config.SetMultipathTCP(false) // such a socket takes no filter: see stopNewClients
	l, err := config.Listen(context.Background(), "tcp", addr)
	if err != nil {
		return nil, fmt.Errorf("serve HTTP: %w", err)
	}
	s := &Server{access: a, loopback: l.Addr().(*net.TCPAddr).IP.IsLoopback(), tokens: tokens}
	if !s.loopback {
		s.access.Token = cmp.Or(a.Token, a.WriteToken) // without a read token, the write token protects reads
	}
	switch {
	case s.loopback:
		s.access.TLS = nil
	case !s.access.takesTokens() && a.TLS == nil:
		return nil, errors.Join(fmt.Errorf("serve HTTP at %s: %w", addr, ErrUnprotected), l.Close())
	case a.TLS != nil:
		s.server.TLSConfig, err = s.access.serverTLS()
		if err != nil {
			return nil, errors.Join(fmt.Errorf("serve HTTP at %s: %w: %w", addr, dist.ErrOptions, err), l.Close())
		}
	}
	s.listener = limitConnections(l, &s.server)
	return s, nil
}

func (a Access) loadFile() (*access.File, error) {
	if a.File == "" {
		return nil, nil
	}
	return access.Load(a.File)
}

// takesTokens reports whether a read needs a token, unless the client has a certificate.
func (a Access) takesTokens() bool { return a.Token != "" || a.File != "" }

// trimTokens trims and checks the tokens. A token file often ends with a newline, which a header cannot carry.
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

// serverTLS returns the server's TLS configuration. A client certificate is required unless there is a token.
func (a Access) serverTLS() (*tls.Config, error) {
	if err := mtls.Check(a.TLS, tls.VersionTLS12); err != nil {
		return nil, err
	}
	c := a.TLS.Clone()
	c.NextProtos = []string{"h2", "http/1.1"}
	demand := tls.RequireAndVerifyClientCert
	if a.takesTokens() {
		demand = tls.VerifyClientCertIfGiven
	}
	return mtls.Server(c, tls.VersionTLS12, demand), nil
}

// Files returns the state of the access file, if the server has one.
func (s *Server) Files() []status.File { return s.tokens.Status() }

// URL returns the server's base URL.
func (s *Server) URL() string {
	scheme := "http"
	if s.access.TLS != nil {
		scheme = "https"
	}
	return scheme + "://" + s.listener.Addr().String()
}

// Serve serves h in the background until Close is called.
func (s *Server) Serve(h http.Handler, logger *slog.Logger) {
	if s == nil {
		return
	}
	s.logger = logger
	if s.tokens != nil {
		go s.tokens.Follow(s.listener.closed, logger)
	}
	s.server.Handler = s.listener.admit(s.authenticate(h))
	s.server.ReadHeaderTimeout, s.server.IdleTimeout, s.server.ErrorLog = 10*time.Second, 2*time.Minute, log.New(errorLog{}, "", 0)
	go func() {
		if s.access.TLS != nil {
			_ = s.server.ServeTLS(s.listener, "", "") // returns on Close
		} else {
			_ = s.server.Serve(s.listener)
		}
	}()
}

// errorLog forwards the HTTP server's errors to the standard logger. It drops those caused by TCP health checks,
// which load balancers run constantly.
type errorLog struct{}

func (errorLog) Write(text []byte) (int, error) {
	line := strings.TrimSuffix(string(text), "\n")
	if !strings.HasSuffix(line, ": EOF") && !neterr.Reset.Ends(line) {
		log.Print(line)
	}
	return len(text), nil
}

// Close closes the listener and all connections.
func (s *Server) Close() {
	if s == nil {
		return
	}
	_ = s.server.Close()
	_ = s.listener.Close() // the server closes it too, but only after Serve
}

// authenticate wraps h with the rules described at Access.
func (s *Server) authenticate(h http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		secret := secretOf(r)
		switch token := s.tokens.Find(secret); {
		case token != nil:
			serveWithToken(h, w, r, token)
		case r.TLS != nil && len(r.TLS.VerifiedChains) > 0, s.access.takesTokens() && isHealthProbe(r):
			h.ServeHTTP(w, r)
		case isToken(secret, s.access.Token), isToken(bearerToken(r), s.access.WriteToken):
			h.ServeHTTP(w, r)
		case s.access.takesTokens():
			if secret != "" { // a browser first sends none
				s.rejections.log(s.logger, r, "unknown", errUnknownToken)
			}
			WriteError(w, r, errNoToken)
		case !s.loopback:
			WriteError(w, r, fmt.Errorf("%w: a client certificate is required", errNoRight))
		case !isLiteralHost(r.Host):
			WriteError(w, r, fmt.Errorf("%w: without a token, the Host header must be localhost or an IP address", errNoRight))
		default:
			h.ServeHTTP(w, r)
		}
	})
}

var errUnknownToken = errors.New("the token is wrong, or was revoked")

// secretOf returns the bearer token of a request, or else its password.
func secretOf(r *http.Request) string {
	_, password, _ := r.BasicAuth()
	return cmp.Or(bearerToken(r), strings.TrimSpace(password))
}

// isToken compares in constant time. Nothing matches an empty token.
func isToken(sent, token string) bool {
	return token != "" && subtle.ConstantTimeCompare([]byte(sent), []byte(token)) == 1
}

// isHealthProbe reports whether r is a plain liveness or readiness probe. These need no token, because orchestrators
// and load balancers often cannot send one.
func isHealthProbe(r *http.Request) bool {
	return withoutCacheBusters(r.URL.RawQuery) == "" && (r.URL.Path == "/livez" || r.URL.Path == "/readyz")
}

// isLiteralHost reports whether a Host header is an IP address, localhost or empty. Any other name may be a DNS
// rebinding attack through the user's browser. An empty header is safe: HTTP/1.0 allows it, but browsers always send
// one.
func isLiteralHost(host string) bool {
	if name, _, err := net.SplitHostPort(host); err == nil {
		host = name
	}
	return host == "" || strings.EqualFold(host, "localhost") || net.ParseIP(strings.Trim(host, "[]")) != nil
}
