//go:build linux

package planned

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"sync"
	"time"
)

const (
	httpClient = "http"
	// httpPause is the mean time between two rounds of an activity.
	httpPause = 300 * time.Millisecond
	// sessionTTL is long enough for the pauses between two rounds, but not for every outage.
	sessionTTL = "20s"
	// committers is the number of commits that are in flight on a node when it stops.
	committers = 4
)

var httpActivities = []string{"keys", "transactions", "sessions", "locks", "holder"}

func (w *world) startHTTPClients() {
	w.repeat(httpClient, "keys", httpPause, w.beat)
	w.repeat(httpClient, "transactions", httpPause, func() error { return w.increment("counter/http", w.send) })
	w.repeat(httpClient, "sessions", httpPause, w.useSession)
	w.repeat(httpClient, "locks", httpPause, w.takeTurn)
	w.repeat(httpClient, "holder", httpPause, (&holder{w: w}).renew)
}

// sendFunc is world.send, or a variant for one node.
type sendFunc func(line, body string, expected ...int) (response, error)

// readCounter reads a key that has one writer, and returns its number and its rev, or 0 and "".
func (w *world) readCounter(key string, send sendFunc) (count int, rev string, _ error) {
	r, err := send("GET /v1/kv/"+key, "", http.StatusNotFound)
	if err == nil && r.StatusCode == http.StatusOK {
		rev = r.Header.Get("ETag")
		count, err = strconv.Atoi(r.text)
	}
	if err == nil {
		w.journal.Of(httpClient).Add(Read, key, count, "")
	}
	return count, rev, err
}

// beat raises the counter that all clients watch.
func (w *world) beat() error {
	count, _, err := w.readCounter(BeatKey, w.send)
	if err != nil {
		return err
	}
	if _, err := w.send("PUT /v1/kv/"+BeatKey, strconv.Itoa(count+1)); err != nil {
		return err
	}
	w.journal.Of(httpClient).Add(Wrote, BeatKey, count+1, "")
	return nil
}

// increment raises a counter and its copy in a transaction. Its condition would fail if a refused
// attempt had taken effect.
func (w *world) increment(key string, send sendFunc) error {
	count, rev, err := w.readCounter(key, send)
	if err != nil {
		return err
	}
	condition := fmt.Sprintf(`{"op": "if_rev", "key": %q, "rev": %q}`, key, rev)
	if rev == "" {
		condition = fmt.Sprintf(`{"op": "if_absent", "key": %q}`, key)
	}
	steps := fmt.Sprintf(`[%s, {"op": "set", "key": %q, "value": "%d"}, {"op": "set", "key": %q, "value": "%[3]d"}]`,
		condition, key, count+1, key+CopySuffix)
	if _, err := send("POST /v1/commit?timeout=20s", steps); err != nil {
		return err
	}
	w.journal.Of(httpClient).Add(Wrote, key, count+1, "")
	return nil
}

// keepCommitsInFlight commits on a node without a pause until it refuses, and returns once that has
// begun. A node that closes its connections is stopping, and must fail /readyz.
func (w *world) keepCommitsInFlight(n *node) {
	send := func(line, body string, expected ...int) (response, error) {
		r, err := w.sendTo(n, line, body, expected...)
		if err == nil && r.Close && w.passesReadyz(n) && n.process.Running() {
			err = fmt.Errorf("%s passes /readyz while it stops", n.name)
		}
		return r, err
	}
	var begun sync.WaitGroup
	for i := range committers {
		begun.Add(1)
		onCommit := sync.OnceFunc(begun.Done)
		w.clients.Go(func() {
			defer onCommit()
			w.attempt(httpClient, "commits during a stop", func() error {
				for !w.ended.Load() && n.process.Running() {
					err := w.increment(fmt.Sprint("counter/stop/", n.name, "/", i), send)
					if errors.Is(err, errRefused) {
						break
					}
					if err != nil {
						return err
					}
					onCommit()
				}
				return nil
			})
		})
	}
	begun.Wait()
}

func (w *world) openSession() (id string, _ error) {
	r, err := w.send("POST /v1/sessions?ttl="+sessionTTL, "")
	if err != nil {
		return "", err
	}
	var session struct{ ID string }
	err = json.Unmarshal([]byte(r.text), &session)
	return session.ID, err
}

// inSession calls use with a new session, and closes it.
func (w *world) inSession(use func(id string) error) error {
	id, err := w.openSession()
	if err != nil {
		return err
	}
	err = use(id)
	_, closeErr := w.send("DELETE /v1/sessions/"+id, "")
	return errors.Join(err, closeErr)
}

func (w *world) useSession() error {
	return w.inSession(func(id string) error {
		if _, err := w.send("PUT /v1/kv/tied/"+id+"?session="+id, "value"); err != nil {
			return err
		}
		_, err := w.send("GET /v1/kv/tied/"+id, "")
		return err
	})
}

func (w *world) lock(key, session string) (token int, _ error) {
	r, err := w.send("POST /v1/locks/"+key+"?wait=15s&session="+session, httpClient)
	if err != nil {
		return 0, err
	}
	var lock struct{ Token int }
	err = json.Unmarshal([]byte(r.text), &lock)
	return lock.Token, err
}

// writeUnder writes GuardedKey if a lock still has a token.
func (w *world) writeUnder(lock string, token int) error {
	_, err := w.send("POST /v1/commit?timeout=20s", fmt.Sprintf(
		`[{"op": "if_held", "key": %q, "token": %d}, {"op": "set", "key": %q, "value": "http"}]`, lock, token, GuardedKey))
	return err
}

// takeTurn writes under the lock for which all clients compete. An outage would keep its session
// from being closed, and the others would then wait for its TTL.
func (w *world) takeTurn() error {
	w.turns.Lock()
	defer w.turns.Unlock()
	return w.inSession(func(id string) error {
		token, err := w.lock(TurnKey, id)
		if err != nil {
			return err
		}
		w.journal.Of(httpClient).Add(Locked, TurnKey, token, "")
		err = w.writeUnder(TurnKey, token)
		w.journal.Of(httpClient).Add(Unlocking, TurnKey, token, "")
		if err != nil {
			return err
		}
		_, err = w.send(fmt.Sprintf("DELETE /v1/locks/%s?session=%s&token=%d", TurnKey, id, token), "")
		return err
	})
}

// holder keeps one session and its lock from one outage to the next.
type holder struct {
	w       *world
	outages int64
	session string
	token   int
}

func (h *holder) renew() (err error) {
	if outages := h.w.outages.Load(); h.token == 0 || outages != h.outages {
		h.outages, h.token = outages, 0
		h.session, err = h.w.openSession()
		if err != nil {
			return err
		}
		h.token, err = h.w.lock("held/"+h.session, h.session)
		return err
	}
	if _, err := h.w.send("POST /v1/sessions/"+h.session+"/renew", ""); err != nil {
		return err
	}
	return h.w.writeUnder("held/"+h.session, h.token)
}
