package paxoskv

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"sync"

	"github.com/prometheus/client_golang/prometheus"
	"go.opentelemetry.io/otel/trace"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/entities/hosting"
	"github.com/paxoskv/paxoskv/internal/serve/web"
	"github.com/paxoskv/paxoskv/internal/serve/web/page"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
)

// HTTP serves [Store.Handler] at addr, "host:port". The server starts before there is a quorum, so
// that a missing quorum can be diagnosed. An address that other machines can reach requires a token
// or [TLS]. With TLS, the server accepts the same certificates as the nodes accept from each other,
// and also TLS 1.2. A loopback address is encrypted only with [HTTPCertificate]. While the node
// loads its data, every route but /livez waits for the first 5 s, and then responds with 503.
func HTTP(addr string) StartOption { return startOption(func(o *startOptions) { o.node.HTTP = addr }) }

// HTTPToken sets an access token that HTTP clients must send, as a bearer token or as the
// basic-auth password of any user. Only /livez and /readyz are served without it.
func HTTPToken(secret string) StartOption {
	return startOption(func(o *startOptions) { o.node.Token = secret })
}

// HTTPWriteToken enables writes and /v1/watch on the server of [HTTP], for clients that send the
// access token secret as a bearer token, also on loopback and with a client certificate. Those
// clients may read too. The secret must differ from that of [HTTPToken]; an empty one leaves writes
// off. docs/reference/http.md describes the requests.
func HTTPWriteToken(secret string) StartOption {
	return startOption(func(o *startOptions) { o.node.WriteToken = secret })
}

// HTTPAccessFile makes the server of [HTTP] accept the tokens in a file, each with its own rights
// to buckets and key prefixes. Clients without credentials are then rejected on loopback too. The
// node reloads the file within about a second of a change. docs/operating/http-access.md describes
// it.
func HTTPAccessFile(path string) StartOption {
	return startOption(func(o *startOptions) { o.node.AccessFile = path })
}

// HTTPCertificate makes the server of [HTTP] serve HTTPS on any address, with the certificate and
// the private key in these PEM files. It needs no [TLS] between the nodes, and authenticates no
// client. Each new connection uses the current files.
func HTTPCertificate(certFile, keyFile string) StartOption {
	return startOption(func(o *startOptions) { o.node.Certificate = web.KeyPair{Cert: certFile, Key: keyFile} })
}

// Registry registers the store's Prometheus metrics with r, except those whose labels have
// prefixes of keys. A metric that r rejects, for example because r adds one of its labels, is
// logged and omitted.
func Registry(r prometheus.Registerer) StartOption {
	return startOption(func(o *startOptions) { o.node.Registry = r })
}

// Traces records an OpenTelemetry span for each Put, Swap and Delete, with a child span for each
// request to another member that lasts until the reply. The span of an Update, Renew or Lock.Set
// has its puts and swaps as children. A request to an entity has spans on the caller's node and on
// its host. Spans contain no keys, values or ids.
func Traces(p trace.TracerProvider) StartOption {
	return startOption(func(o *startOptions) { o.node.Store.Traces = p })
}

// Handler returns an HTTP handler that serves the cluster's status page, Prometheus metrics at
// /metrics, the probes /livez and /readyz, and a JSON API under /v1/, which /v1/openapi.json
// describes. The handler is read-only and does no authentication: add your own if others can reach
// it. To mount it under a prefix, use http.StripPrefix. It serves no Go profiles: add
// net/http/pprof to your own server. The charts of the page begin with this call.
func (s *Store) Handler() http.Handler { return s.WritableHandler("") }

// WritableHandler is [Store.Handler] with writes and /v1/watch, for clients that send the access
// token as a bearer token. A blank token leaves them off. Reads are not authenticated: add your own
// check if others can reach the handler, and let it pass the Authorization header on.
// docs/reference/http.md describes the requests. Give the server [HTTPConnContext].
func (s *Store) WritableHandler(token string) http.Handler {
	s.recordHistory()
	var mu sync.Mutex
	var last *bucket.Store
	var handler http.Handler
	find := func() http.Handler { // the Default store may start later, or restart
		mu.Lock()
		defer mu.Unlock()
		switch on := s.resolve(); {
		case on == nil || on == last:
		case on.IsStarting():
			return web.Starting(on.Driver.StartActivity())
		default:
			last, handler = on, web.Handler(on, web.Options{WriteToken: token})
		}
		return handler
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if h := find(); h != nil {
			h.ServeHTTP(w, r)
			return
		}
		web.WriteError(w, r, fmt.Errorf("%w: %s", ErrClosed, s.describeMissing()))
	})
}

// recordHistory starts the charts of the status page. For Default it also does so for a store that
// starts later, or restarts.
func (s *Store) recordHistory() {
	if s.on == nil {
		bucket.OnEachLoad(func(loaded *bucket.Store) {
			if loaded == defaultStore.resolve() {
				page.Record(loaded)
			}
		})
	}
	if on := s.resolve(); on != nil {
		page.Record(on)
	}
}

// HTTPConnContext is for the field ConnContext of an http.Server that serves [Store.Handler] or
// [Store.WritableHandler]. It sets TCP options that close a connection whose client has not
// responded for 30 s, as on the server of [HTTP], and returns ctx. A handler cannot set them, and
// without them Linux keeps the watches of a client that has lost its network for about 15 minutes.
// On other systems the options end only connections without data in flight.
func HTTPConnContext(ctx context.Context, c net.Conn) context.Context {
	web.DetectVanishedClient(c)
	return ctx
}

// HTTPStatus returns the status code with which your HTTP handler reports an error of the store or
// of an entity, which may be wrapped:
//
//	if err != nil {
//		http.Error(w, err.Error(), paxoskv.HTTPStatus(err))
//	}
//
// The errors of the store have the statuses of its own HTTP API, except that ErrUnknownBucket is
// 503. An entity.Error of your handler is 409, and 503 means that the request had no effect and may
// be repeated. Only 504 means that the outcome is unknown. The status is 200 for nil, and 500 for a
// failed handler and any unknown error. docs/reference/errors.md lists all statuses.
func HTTPStatus(err error) int {
	if err == nil {
		return http.StatusOK
	}
	code, _ := web.StatusOf(err)
	if code == http.StatusNotFound && errors.Is(err, ErrUnknownBucket) {
		return http.StatusServiceUnavailable // a client would take 404 for a missing key
	}
	switch {
	case code != 0:
		return code
	case errors.Is(err, hosting.ErrUnavailable):
		return http.StatusServiceUnavailable
	case errors.Is(err, status.ErrRejected), errors.Is(err, ErrNameTaken):
		return http.StatusConflict
	case errors.Is(err, hosting.ErrKeyReused):
		return http.StatusUnprocessableEntity
	case errors.Is(err, hosting.ErrIgnore):
		return http.StatusNotFound
	}
	return http.StatusInternalServerError
}
