// Package health decides whether a node is live and ready, for HTTP probes and for systemd.
package health

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
	"github.com/paxoskv/paxoskv/internal/serve/report"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
)

// Liveness returns the handler of /livez. readsKeys reports whether a client may read all keys.
func Liveness(s *bucket.Store, readsKeys func(*http.Request) bool) http.Handler {
	return handler(s, checkLiveness, readsKeys)
}

// Readiness returns the handler of /readyz. readsKeys is as for Liveness.
func Readiness(s *bucket.Store, readsKeys func(*http.Request) bool) http.Handler {
	return handler(s, checkReadiness, readsKeys)
}

// HiddenCause replaces the cause of a failed store for a client that may not read all keys, because
// an error of the storage can quote a key.
const HiddenCause = "the node's log has the cause"

// AtStart returns the handler of either check for a node whose store has not started yet.
func AtStart(ok bool, text string) http.Handler {
	return handler(nil, func(context.Context, *bucket.Store) []check {
		return []check{{"store", ok, text}}
	}, func(*http.Request) bool { return true })
}

// checkReadiness runs all checks of /readyz. It first waits for the result of a disk probe, which
// liveness does not depend on.
func checkReadiness(ctx context.Context, s *bucket.Store) []check {
	s.Driver.CheckDisk(ctx)
	checks := readinessChecks(report.Of(s))
	s.Driver.View(func(v machine.View) { checks = append(checks, checkDeploy(v, s.StopState.Phase())) })
	if uncallable := bucket.Shared[entityCheck](s).Load(); uncallable != nil {
		checks = append(checks, checkEntities((*uncallable)()))
	}
	return checks
}

// entityCheck has the argument of RequireEntities.
type entityCheck struct {
	atomic.Pointer[func() []string]
}

// RequireEntities makes /readyz fail while uncallable returns any reasons.
func RequireEntities(s *bucket.Store, uncallable func() []string) {
	bucket.Shared[entityCheck](s).Store(&uncallable)
}

// FailedReadinessChecks returns why /readyz fails, or nil if the node is ready.
func FailedReadinessChecks(ctx context.Context, s *bucket.Store) (failed []string) {
	for _, c := range checkReadiness(ctx, s) {
		if !c.ok {
			failed = append(failed, status.OneLine(c.text))
		}
	}
	return failed
}

// checkLiveness runs all checks of /livez.
func checkLiveness(_ context.Context, s *bucket.Store) []check { return livenessChecks(report.Of(s)) }

// handler responds with 200 if all checks pass, and otherwise with 503 and the names of the
// failed checks. That response needs no token, so the explanations appear only with ?verbose.
func handler(s *bucket.Store, checks func(context.Context, *bucket.Store) []check, readsKeys func(*http.Request) bool) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var details strings.Builder
		var failed []string
		for _, c := range checks(r.Context(), s) {
			if !c.ok {
				failed = append(failed, c.name)
			}
			if !c.ok && c.name == "store" && !readsKeys(r) {
				c.text = "stopped: " + HiddenCause
			}
			fmt.Fprintln(&details, c)
		}
		w.Header().Set("Content-Type", "text/plain; charset=utf-8")
		w.Header().Set("Cache-Control", "no-store")
		if failed != nil {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
		switch {
		case r.URL.Query().Has("verbose"):
			fmt.Fprint(w, details.String())
		case failed != nil:
			fmt.Fprintf(w, "failed: %s; add ?verbose for details\n", strings.Join(failed, ", "))
		default:
			fmt.Fprintln(w, "ok")
		}
	})
}
