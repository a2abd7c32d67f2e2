package web

import (
	"bytes"
	"crypto/subtle"
	"crypto/tls"
	"errors"
	"fmt"
	"log"
	"net"
	"net/http"
	"strings"
	"time"

	"github.com/paxoskv/paxoskv/dist"
	"github.com/paxoskv/paxoskv/internal/mtls"
)

// Access says who may read. If it is empty, everybody on this machine may, and nobody
// else.
type Access struct {
	// Token gives access to everybody who knows it: as a bearer token, or as the password
	// of any user. Who does not may only ask whether the node is well.
	Token string
	// TLS encrypts connections, and gives access to everybody with a certificate of its
	// ClientCAs.
	TLS *tls.Config
}

// ErrUnprotected is returned for an address that others could read without a password.
var ErrUnprotected = errors.New("other machines can reach this address: give it a token or TLS, or listen on localhost")

// Server serves a Handler on one address. A nil Server does nothing.
type Server struct {
	listener net.Listener
	server   http.Server
	access   Access
	loopback bool
}

// Listen opens an address; if it is empty, the Server is nil. Clients wait until Serve is
// called.
func Listen(addr string, a Access) (*Server, error) {
	if addr == "" {
		return nil, nil
	}
	given := a.Token != ""
	a.Token = strings.TrimSpace(a.Token) // a file that has it often ends with a line end, and a header never does
	if given && a.Token == "" {
		return nil, fmt.Errorf("serve HTTP at %s: the token is blank", addr)
	}
	l, err := net.Listen("tcp", addr)
	if err != nil {
		return nil, fmt.Errorf("serve HTTP: %w", err)
	}
	s := &Server{listener: l, access: a, loopback: l.Addr().(*net.TCPAddr).IP.IsLoopback()}
	switch {
	case s.loopback:
		s.access.TLS = nil
	case a.Token == "" && a.TLS == nil:
		return nil, errors.Join(fmt.Errorf("serve HTTP at %s: %w", addr, ErrUnprotected), l.Close())
	case a.TLS != nil:
		if s.server.TLSConfig, err = a.serverTLS(); err != nil {
			return nil, errors.Join(fmt.Errorf("serve HTTP at %s: %w: %w", addr, dist.ErrOptions, err), l.Close())
		}
	}
	return s, nil
}

// encrypted is the configuration for readers, who need a certificate unless there is a token.
func (a Access) serverTLS() (*tls.Config, error) {
	if err := mtls.Check(a.TLS, tls.VersionTLS12); err != nil {
		return nil, err
	}
	c := a.TLS.Clone()
	c.NextProtos = []string{"h2", "http/1.1"}
	demand := tls.RequireAndVerifyClientCert
	if a.Token != "" {
		demand = tls.VerifyClientCertIfGiven
	}
	return mtls.Server(c, tls.VersionTLS12, demand), nil
}

// URL is the address of the server.
func (s *Server) URL() string {
	scheme := "http"
	if s.access.TLS != nil {
		scheme = "https"
	}
	return scheme + "://" + s.listener.Addr().String()
}

// Serve answers until Close.
func (s *Server) Serve(h http.Handler) {
	if s == nil {
		return
	}
	s.server.Handler = s.authorize(h)
	s.server.ReadHeaderTimeout, s.server.IdleTimeout, s.server.ErrorLog = 10*time.Second, 2*time.Minute, log.New(errorLog{}, "", 0)
	go func() {
		if s.access.TLS != nil {
			_ = s.server.ServeTLS(s.listener, "", "") // Close ends it
		} else {
			_ = s.server.Serve(s.listener)
		}
	}()
}

// errorLog passes on what goes wrong with connections. To look whether the port is open, as load
// balancers do all the time, is nothing wrong.
type errorLog struct{}

func (errorLog) Write(text []byte) (int, error) {
	if !bytes.HasSuffix(text, []byte(": EOF\n")) && !bytes.HasSuffix(text, []byte(": connection reset by peer\n")) {
		log.Print(string(text))
	}
	return len(text), nil
}

// Close ends the server and its connections.
func (s *Server) Close() {
	if s == nil {
		return
	}
	_ = s.server.Close()
	_ = s.listener.Close() // the server closes it too, but only after Serve
}

func (s *Server) authorize(h http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.TLS != nil && len(r.TLS.VerifiedChains) > 0, s.access.Token != "" && (isHealthProbe(r) || s.access.hasToken(r)):
			h.ServeHTTP(w, r)
		case s.access.Token != "":
			w.Header().Set("WWW-Authenticate", `Basic realm="PaxosKV"`)
			http.Error(w, "the token is missing or wrong: send it as a bearer token, or as a password", http.StatusUnauthorized)
		case !s.loopback:
			http.Error(w, "a certificate is needed", http.StatusForbidden)
		case !isLiteralHost(r.Host):
			http.Error(w, "without a token this address answers to localhost only", http.StatusForbidden)
		default:
			h.ServeHTTP(w, r)
		}
	})
}

func (a Access) hasToken(r *http.Request) bool {
	scheme, token, _ := strings.Cut(r.Header.Get("Authorization"), " ")
	if !strings.EqualFold(scheme, "Bearer") {
		_, token, _ = r.BasicAuth()
	}
	return subtle.ConstantTimeCompare([]byte(strings.TrimSpace(token)), []byte(a.Token)) == 1
}

// isProbe says whether a request only asks whether the node is well. Who restarts nodes, or
// sends them requests, often cannot send a token.
func isHealthProbe(r *http.Request) bool {
	return r.URL.RawQuery == "" && (r.URL.Path == "/livez" || r.URL.Path == "/readyz")
}

// isLocal says whether a request was made to an IP address or to localhost. Any other
// name may belong to a web page that points it here, to read with the user's browser. A browser
// always sends a name, and HTTP/1.0 needs none.
func isLiteralHost(host string) bool {
	if name, _, err := net.SplitHostPort(host); err == nil {
		host = name
	}
	return host == "" || strings.EqualFold(host, "localhost") || net.ParseIP(strings.Trim(host, "[]")) != nil
}
