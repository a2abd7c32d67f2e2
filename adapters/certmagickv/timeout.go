package certmagickv

import (
	"context"
	"fmt"
	"time"

	"github.com/caddyserver/certmagic"

	"github.com/paxoskv/paxoskv"
)

// certmagic often passes a context without a deadline, even during a TLS handshake, and the store
// waits for a quorum until its context is canceled. So each request to the store runs through
// request or read.

const (
	// requestTimeout limits one request to the store. It outlasts the bootstrap of a cluster and
	// the failure of a member.
	requestTimeout = 10 * time.Second
	// handshakeReadTimeout limits a read during a TLS handshake, while the node has not yet
	// detected the loss of its quorum.
	handshakeReadTimeout = time.Second
)

// request calls f with a context that expires after requestTimeout. During a TLS handshake it does
// not wait for a quorum, because certmagic serves the cached certificate only after its calls have
// failed.
func request(ctx context.Context, kv *paxoskv.Store, f func(context.Context) error) error {
	if inHandshake(ctx) {
		if err := checkQuorum(ctx, kv); err != nil {
			return err
		}
	}
	ctx, cancel := withTimeout(ctx, requestTimeout)
	defer cancel()
	return f(ctx)
}

// read is request for an f that changes nothing, and so can be abandoned sooner.
func read(ctx context.Context, kv *paxoskv.Store, f func(context.Context) error) error {
	if inHandshake(ctx) {
		var cancel context.CancelFunc
		ctx, cancel = withTimeout(ctx, handshakeReadTimeout)
		defer cancel()
	}
	return request(ctx, kv, f)
}

func inHandshake(ctx context.Context) bool { return ctx.Value(certmagic.ClientHelloInfoCtxKey) != nil }

func withTimeout(ctx context.Context, timeout time.Duration) (context.Context, context.CancelFunc) {
	return context.WithTimeoutCause(ctx, timeout,
		fmt.Errorf("%w: no result from the cluster within %v; check that it has a quorum", context.DeadlineExceeded, timeout))
}

// checkQuorum returns an error if the node has no quorum now.
func checkQuorum(ctx context.Context, kv *paxoskv.Store) error {
	ctx, cancel := context.WithTimeout(ctx, 0)
	defer cancel()
	return kv.WaitForQuorum(ctx)
}
