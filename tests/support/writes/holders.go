package writes

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync"
	"time"

	"github.com/ergo-services/ergo/gen"
	"golang.org/x/sync/errgroup"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/internal/base/ergoext"
)

// The writes that have a holder.
const (
	// Lock takes a lock, and sets its value.
	Lock Kind = "lock"
	// Session ties the key to a new session, and its Twin to the key.
	Session Kind = "session"
	// HTTPSession ties the key to a new session of the HTTP interface, which it renews once.
	HTTPSession Kind = "HTTP session"
	// Name registers a new process.
	Name Kind = "name"
	// Elect wins an election, and resigns. It ignores Keep.
	Elect Kind = "elect"
)

// releaser releases what a write has acquired.
type releaser func(context.Context) error

// acquirer runs a write. It may return both a releaser and an error, if a later step has failed.
type acquirer func(*Writer, context.Context, Write) (releaser, error)

var acquirers = map[Kind]acquirer{Lock: (*Writer).lock, Session: (*Writer).openSession,
	HTTPSession: (*Writer).openHTTPSession, Name: (*Writer).register, Elect: (*Writer).elect}

// holders has the releasers of the writes with Keep.
type holders struct {
	mu   sync.Mutex
	kept []releaser
}

func (r *Writer) hold(ctx context.Context, w Write, acquire acquirer) error {
	release, err := acquire(r, ctx, w)
	if release == nil {
		return err
	}
	if err == nil && w.Keep {
		r.holders.mu.Lock()
		defer r.holders.mu.Unlock()
		r.holders.kept = append(r.holders.kept, release)
		return nil
	}
	if failure := release(ctx); failure != nil {
		// Without %w, because no caller may take this for the refusal of a new write.
		return fmt.Errorf("the release has failed: %v", failure)
	}
	return err
}

// ReleaseAll releases what the writes with Keep hold. It fails if a lock was lost before.
func (r *Writer) ReleaseAll(ctx context.Context) error {
	const concurrentReleases = 16
	r.holders.mu.Lock()
	kept := r.holders.kept
	r.holders.kept = nil
	r.holders.mu.Unlock()
	var releases errgroup.Group
	releases.SetLimit(concurrentReleases)
	for _, release := range kept {
		releases.Go(func() error { return release(ctx) })
	}
	return releases.Wait()
}

func (r *Writer) lock(ctx context.Context, w Write) (releaser, error) {
	l, err := paxoskv.Default().TryLock(ctx, w.Key)
	if err != nil {
		return nil, err
	}
	release := func(ctx context.Context) error {
		if loss := context.Cause(l.Context()); loss != nil {
			return fmt.Errorf("the lock %.40q was lost: %w", w.Key, loss)
		}
		return l.UnlockContext(ctx)
	}
	return release, l.Set(ctx, w.Value)
}

func (r *Writer) openSession(ctx context.Context, w Write) (releaser, error) {
	kv := paxoskv.Default()
	s, err := kv.NewSession(ctx)
	if err != nil {
		return nil, err
	}
	_, err = kv.Put(ctx, w.Key, w.Value, paxoskv.TiedToPID(s.PID()))
	if err == nil {
		_, err = kv.Put(ctx, Twin(w.Key), w.Value, paxoskv.TiedToKey(w.Key))
	}
	return s.CloseContext, err
}

func (r *Writer) register(ctx context.Context, w Write) (releaser, error) {
	p, err := r.node.Spawn("", gen.ProcessOptions{}, &ergoext.Idle{})
	if err != nil {
		return nil, err
	}
	release := func(context.Context) error {
		p.Kill()
		return nil
	}
	return release, paxoskv.Default().Register(ctx, w.Key, p.Self())
}

func (r *Writer) elect(ctx context.Context, w Write) (releaser, error) {
	return nil, paxoskv.Default().Campaign(ctx, w.Key, func(context.Context, uint64) error { return nil })
}

func (r *Writer) openHTTPSession(ctx context.Context, w Write) (releaser, error) {
	body, err := serve(ctx, http.MethodPost, "/v1/sessions?ttl="+w.Lifetime.String(), "")
	var session struct{ ID string }
	if err == nil {
		err = json.Unmarshal(body, &session)
	}
	if err != nil {
		return nil, err
	}
	release := func(ctx context.Context) error {
		_, err := serve(ctx, http.MethodDelete, "/v1/sessions/"+session.ID, "")
		return err
	}
	_, err = serve(ctx, http.MethodPut, "/v1/kv/"+url.PathEscape(w.Key)+"?session="+session.ID, w.Value)
	if _, failure := serve(ctx, http.MethodPost, "/v1/sessions/"+session.ID+"/renew", ""); failure != nil {
		return release, fmt.Errorf("the renewal has failed: %v", failure) // without %w, as in hold
	}
	return release, err
}

const httpToken = "the-write-token-of-package-writes"

var handler = sync.OnceValue(func() http.Handler { return paxoskv.Default().WritableHandler(httpToken) })

// statusErrors has the errors of the Go API for some statuses.
var statusErrors = map[int]error{http.StatusInsufficientStorage: paxoskv.ErrFull, http.StatusGatewayTimeout: paxoskv.ErrIndeterminate}

// serve passes a request to the node's HTTP interface, and returns the body of a success.
func serve(ctx context.Context, method, target, body string) ([]byte, error) {
	request, response := httptest.NewRequestWithContext(ctx, method, target, strings.NewReader(body)), httptest.NewRecorder()
	request.Header.Set("Authorization", "Bearer "+httpToken)
	if deadline, hasDeadline := ctx.Deadline(); hasDeadline { // instead of the short default
		query := request.URL.Query()
		query.Set("timeout", time.Until(deadline).Round(time.Millisecond).String())
		request.URL.RawQuery = query.Encode()
	}
	handler().ServeHTTP(response, request)
	if response.Code >= http.StatusMultipleChoices {
		return nil, errors.Join(statusErrors[response.Code], fmt.Errorf("status %d for %s %.60s: %s", response.Code, method, target, response.Body))
	}
	return response.Body.Bytes(), nil
}
