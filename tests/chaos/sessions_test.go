//go:build linux

package chaos

import (
	"cmp"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"strings"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/tests/support/agent"
)

const (
	// sessionTTL is the TTL of the sessions over HTTP.
	sessionTTL = 2 * time.Second
	// sessionClients is the number of clients, each of which has one session at a time.
	sessionClients = 3
	// textPrefix begins the text keys that are tied to sessions.
	textPrefix = "text/"
)

// useSessions starts the clients over HTTP. Each request goes to a random node.
func (w *world) useSessions() {
	for i := range uint64(sessionClients) {
		w.every(90+i, 50*time.Millisecond, w.runSession)
	}
	w.every(90+sessionClients, 20*time.Millisecond, func(r *rand.Rand) {
		key, _ := w.textKeys.draw(r)
		w.getText(w.anyMachine(r), key, leaseTimeout)
	})
}

// runSession opens a session, ties keys to it and takes turns with the lock. Then it closes the
// session, or lets it expire.
func (w *world) runSession(r *rand.Rand) {
	s := w.openSession(r)
	if s == nil {
		return
	}
	renewals := newWorkload(r.Uint64())
	renewals.every(0, renewInterval, func(r *rand.Rand) { w.renewSession(r, s) })
	// A session whose unlock has failed takes no further turn: a late unlock would release its next
	// lock.
	usable := true
	for turns := 1 + r.IntN(4); turns > 0 && usable; turns-- {
		for range 3 {
			w.createText(r, s)
		}
		w.countUp(r, httpHolder, func() *hold {
			h := w.lockInSession(r, s)
			if h != nil {
				h.unlock = func() { usable = (turns > 1 || r.IntN(3) > 0) && w.unlockInSession(r, s, h.token) }
			}
			return h
		})
	}
	renewals.unload()
	if r.IntN(4) > 0 && w.closeSession(r, s) || w.awaitExpiry(s) {
		return
	}
	for w.await(nil, time.After(renewInterval)) && !w.closeSession(r, s) {
	}
}

// openSession returns nil if the request fails.
func (w *world) openSession(r *rand.Rand) *session {
	s := &session{opened: now()}
	response := w.request(w.anyMachine(r), leaseTimeout, "POST /v1/sessions?ttl="+sessionTTL.String(), "", http.StatusCreated)
	var created struct{ ID string }
	if response.status != http.StatusCreated || !assert.NoError(w.t, json.Unmarshal(response.body, &created)) {
		return nil
	}
	s.id, s.renewed = created.ID, s.opened
	w.locked(func() { w.sessions = append(w.sessions, s) })
	return s
}

func (w *world) renewSession(r *rand.Rand, s *session) {
	began := now()
	if w.requestInSession(r, s, "POST /v1/sessions/"+s.id+"/renew", http.StatusOK).status == http.StatusOK {
		w.locked(func() { s.renewed, s.renewals = began, s.renewals+1 })
	}
}

// closeSession reports whether the session has ended.
func (w *world) closeSession(r *rand.Rand, s *session) bool {
	w.locked(func() { s.closing = cmp.Or(s.closing, now()) })
	status := w.requestInSession(r, s, "DELETE /v1/sessions/"+s.id, http.StatusNoContent).status
	if status != http.StatusNoContent && status != http.StatusGone {
		return false
	}
	w.locked(func() { s.ended = now() })
	return true
}

// awaitExpiry waits for the TTL of a session that is no longer renewed. It reports false if a wrong
// clock may have postponed the deadline, which would block the lock beyond the run.
func (w *world) awaitExpiry(s *session) (expired bool) {
	if !w.await(nil, time.After(sessionTTL)) {
		return true
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.firstWrongClock(s.opened) != never {
		return false
	}
	s.ended = now()
	return true
}

// requestInSession sends a request that gets 410 only if the session has ended, and records that.
func (w *world) requestInSession(r *rand.Rand, s *session, line string, expected ...int) response {
	response := w.request(w.anyMachine(r), 2*leaseTimeout, line, "", append(expected, http.StatusGone)...)
	w.noteEnd(s, line, response)
	return response
}

// noteEnd records the first response with the status 410.
func (w *world) noteEnd(s *session, request string, r response) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if r.status == http.StatusGone && s.over == 0 {
		s.over, s.refusal = now(), fmt.Sprintf("%s: %v", request, r.failure())
	}
}

// lockInSession returns nil unless the session holds the lock. It repeats a request without a
// definite result once.
func (w *world) lockInSession(r *rand.Rand, s *session) *hold {
	line := fmt.Sprintf("POST /v1/locks/%s?session=%s&wait=%v", agent.LockKey, s.id, lockWait)
	expected := []int{http.StatusOK, http.StatusLocked}
	response := w.requestInSession(r, s, line, expected...)
	if response.isIndeterminate() {
		response = w.requestInSession(r, s, line, expected...)
	}
	var grant struct{ Token uint64 }
	if response.status != http.StatusOK || !assert.NoError(w.t, json.Unmarshal(response.body, &grant)) {
		return nil
	}
	return &hold{token: grant.Token, mayBeLost: func(_, to int64) bool { return w.earliestSessionEnd(s) <= to }}
}

// unlockInSession reports whether the lock was released. The session's lock can be lost only with
// the session, so 410 counts as its end.
func (w *world) unlockInSession(r *rand.Rand, s *session, token uint64) bool {
	line := fmt.Sprintf("DELETE /v1/locks/%s?session=%s&token=%d", agent.LockKey, s.id, token)
	return w.requestInSession(r, s, line, http.StatusNoContent).status == http.StatusNoContent
}

// createText tries to create a text key that is tied to a session, and records the call for the
// checker.
func (w *world) createText(r *rand.Rand, s *session) {
	key, _ := w.textKeys.draw(r)
	c := &call{key: textPrefix + key, put: true, value: fmt.Sprint("v", w.values.Add(1)), session: s,
		at: w.anyMachine(r), from: w.nodes, timeout: int64(leaseTimeout + responseMargin)}
	w.begins(c)
	response := w.request(c.at, leaseTimeout, "PUT /v1/kv/"+c.key+"?session="+s.id, c.value,
		http.StatusCreated, http.StatusPreconditionFailed, http.StatusGone)
	w.noteEnd(s, "PUT "+c.key, response)
	w.ends(c, w.textAnswer(response, c.value))
}

// getText reads a text key, and records the call for the checker.
func (w *world) getText(at int, key string, timeout time.Duration) {
	c := &call{key: textPrefix + key, at: at, from: w.nodes, timeout: int64(timeout + responseMargin)}
	w.begins(c)
	response := w.request(at, timeout, "GET /v1/kv/"+c.key, "", http.StatusOK, http.StatusNotFound)
	w.ends(c, w.textAnswer(response, string(response.body)))
}

// textAnswer converts a response that has just arrived. value is that of the entry if the request
// has succeeded.
func (w *world) textAnswer(r response, value string) answer {
	a := answer{end: now(), err: r.failure()}
	switch {
	case r.status == http.StatusOK, r.status == http.StatusCreated:
		var rev paxoskv.Rev
		assert.NoError(w.t, rev.UnmarshalText([]byte(strings.Trim(r.etag, `"`))))
		a.outcome, a.got, a.rev, a.err = found, value, internalRev(rev), nil
	case r.status == http.StatusNotFound:
		a.outcome = absent
	case !r.isIndeterminate():
		a.outcome = refused
	}
	return a
}

// finishSessions returns the findings about all sessions. The clients must have stopped.
func (w *world) finishSessions() []string {
	w.mu.Lock()
	defer w.mu.Unlock()
	findings, work := w.checkSessions(w.sessions)
	w.t.Logf("%d sessions over HTTP: %v", len(w.sessions), work)
	return findings
}
