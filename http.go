package paxoskv

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strings"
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
// that a missing quorum can be diagnosed. While the node loads its data, every route but /livez
// waits for the first 5 s, and then responds with 503.
//
// Keys and values need a token on every address: see [HTTPToken]. An address that other machines
// can reach requires [HTTPCertificate], [TLS] or [Plaintext]. With TLS, the server accepts the same
// certificates as the nodes accept from each other, also instead of a read token, and also TLS
// 1.2. A loopback address is encrypted only with HTTPCertificate.
func HTTP(addr string) StartOption { return startOption(func(o *startOptions) { o.node.HTTP = addr }) }

// HTTPToken sets an access token with which HTTP clients may read everything. They send it as a
// bearer token, or as the basic-auth password of any user. Only /livez and /readyz are then served
// without a token. Start refuses a blank secret.
func HTTPToken(secret string) StartOption {
	return startOption(func(o *startOptions) {
		o.refuseBlankHTTP("HTTPToken", "secret", secret)
		o.node.Token = secret
	})
}

// HTTPWriteToken enables writes and /v1/watch on the server of [HTTP], for clients that send the
// access token secret as a bearer token, also if they have a client certificate. Those clients may
// read too. Start refuses a secret that is blank or equals that of [HTTPToken].
// docs/reference/http.md describes the requests.
func HTTPWriteToken(secret string) StartOption {
	return startOption(func(o *startOptions) {
		o.refuseBlankHTTP("HTTPWriteToken", "secret", secret)
		o.node.WriteToken = secret
	})
}

// HTTPAccessFile makes the server of [HTTP] accept the tokens in a file, each with its own rights
// to buckets and key prefixes. Only /livez and /readyz are then served without a token. The node
// reloads the file within about a second of a change, and revokes each token without a valid line.
// Start refuses an empty path. docs/operating/http-access.md describes the file.
func HTTPAccessFile(path string) StartOption {
	return startOption(func(o *startOptions) {
		o.refuseBlankHTTP("HTTPAccessFile", "path", path)
		o.node.AccessFile = path
	})
}

// HTTPCertificate makes the server of [HTTP] serve HTTPS on any address, with the certificate and
// the private key in these PEM files. It needs no [TLS] between the nodes, and authenticates no
// client. Each new connection uses the current files. Start refuses an empty path.
func HTTPCertificate(certFile, keyFile string) StartOption {
	return startOption(func(o *startOptions) {
		o.refuseBlankHTTP("HTTPCertificate", "certFile", certFile)
		o.refuseBlankHTTP("HTTPCertificate", "keyFile", keyFile)
		o.node.Certificate = web.KeyPair{Cert: certFile, Key: keyFile}
	})
}

// refuseBlankHTTP fails the start if an argument of an option is blank, as from an unset variable.
func (o *startOptions) refuseBlankHTTP(option, parameter, value string) {
	if strings.TrimSpace(value) == "" {
		o.refuse("the %s of %s is empty: pass one, or omit the option", parameter, option)
	}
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

// HandlerOption is an option of [Store.Handler] and [Store.WritableHandler].
type HandlerOption interface{ handler(*web.Options) }

type ownAuthentication struct{}

func (ownAuthentication) handler(o *web.Options) { o.OwnAuthentication = true }

// OwnAuthentication declares that your program authenticates each request before it calls the
// handler. The handler then serves all keys and values without a token. Writes still need the token
// of [Store.WritableHandler], so let your check pass the Authorization header on.
func OwnAuthentication() HandlerOption { return ownAuthentication{} }

// Handler returns a read-only HTTP handler that serves the cluster's status page, Prometheus
// metrics at /metrics, the probes /livez and /readyz, and a JSON API under /v1/, which
// /v1/openapi.json describes. It serves keys and values only with [OwnAuthentication], and
// otherwise responds with 401 to a request for them. The tokens of Start's options do not apply.
//
// To mount it under a prefix, use http.StripPrefix. It serves no Go profiles. The charts of the
// page begin with this call.
func (s *Store) Handler(opts ...HandlerOption) http.Handler { return s.handler(web.Options{}, opts) }

// WritableHandler is [Store.Handler] with reads, writes and /v1/watch for clients that send the
// access token as a bearer token. It panics if the token is blank. docs/reference/http.md describes
// the requests. Give the server [HTTPConnContext].
func (s *Store) WritableHandler(token string, opts ...HandlerOption) http.Handler {
	if strings.TrimSpace(token) == "" {
		panic("paxoskv: the token of WritableHandler is empty: pass one, or call Handler for a handler without writes")
	}
	return s.handler(web.Options{WriteToken: token}, opts)
}

func (s *Store) handler(o web.Options, opts []HandlerOption) http.Handler {
	for _, opt := range opts {
		opt.handler(&o)
	}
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
			last, handler = on, web.Handler(on, o)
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
