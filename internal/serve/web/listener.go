package web

import (
	"bytes"
	"encoding/json"
	"io"
	"net"
	"net/http"

	"github.com/paxoskv/paxoskv/internal/serve/access"
	"github.com/paxoskv/paxoskv/internal/serve/web/budget"
	"github.com/paxoskv/paxoskv/internal/serve/web/connections"
	"github.com/paxoskv/paxoskv/internal/store/stopstate"
)

const (
	// maxServedConnections is the budget for the HTTP/1 connections that have a request.
	maxServedConnections = 2 * maxWatches
	// maxConnections is the number of open connections of a Server. Further clients wait in the
	// listener's backlog. It exceeds what the budget can admit, because only a request shows
	// whether its token is under its share.
	maxConnections = 2*maxServedConnections + 512
)

// bind returns the listener of a Server. tokens is nil without an access file.
func bind(addr string, tokens *access.File) (*connections.Listener, error) {
	return connections.Listen(addr, connections.Options{
		MaxOpen:          maxConnections,
		MaxServed:        maxServedConnections,
		StallTimeout:     stallTimeout,
		BodyTimeout:      bodyTimeout,
		Anonymous:        func() budget.Client { return anonymous(tokens) },
		IsProbe:          isHealthProbe,
		StoppingResponse: stoppingResponse(),
	})
}

// DetectVanishedClient gives a connection of another server the TCP timeouts of a Server.
func DetectVanishedClient(c net.Conn) { connections.DetectVanishedClient(c, stallTimeout) }

// stoppingResponse returns the response of a stopping node in the format of HTTP/1.1.
func stoppingResponse() []byte {
	code, stopping := failureOf(stopstate.ErrStopping, false)
	body, _ := json.Marshal(stopping) // strings always encode
	response := http.Response{StatusCode: code, ProtoMajor: 1, ProtoMinor: 1, Close: true,
		Header:        http.Header{"Content-Type": {"application/json"}},
		ContentLength: int64(len(body)), Body: io.NopCloser(bytes.NewReader(body))}
	var wire bytes.Buffer
	_ = response.Write(&wire) // a buffer does not fail
	return wire.Bytes()
}
