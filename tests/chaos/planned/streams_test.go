//go:build linux

package planned

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"
)

// openStreams keeps a watch and a waiter on a node, so that each stop has to end both. The node
// must end the watch with a complete response, and refuse the waiter.
func (w *world) openStreams(n *node) {
	for activity, stream := range map[string]func(context.Context, *node, *token) error{
		"watch on " + n.name: w.watch, "waiter on " + n.name: w.wait} {
		w.clients.Go(func() {
			for !w.ended.Load() && n.process.Running() {
				w.runStream(activity, func(t *token) error { return stream(t.current, n, t) })
				time.Sleep(httpPause)
			}
		})
	}
}

// runStream runs a stream until it ends or the token is rotated, and reports only a failure.
func (w *world) runStream(activity string, stream func(*token) error) {
	outages := w.outages.Load()
	err := w.withToken(func(t *token) error {
		if err := stream(t); t.current.Err() == nil && !errors.Is(err, errRefused) {
			return err
		}
		return nil
	})
	if err != nil && outages%2 == 0 {
		w.journal.Of(httpClient).Report(activity, err)
	}
}

func (w *world) cancelStreams() { w.token.Load().retire() }

func (w *world) watch(ctx context.Context, n *node, t *token) error {
	r, err := w.open(ctx, n, t, "GET /v1/events?key="+BeatKey, "")
	if err != nil {
		return err
	}
	if r.StatusCode != http.StatusOK {
		_, err := complete(n, r)
		return err
	}
	defer r.Body.Close()
	lines, last := bufio.NewScanner(r.Body), 0
	for lines.Scan() {
		var event struct{ Event, Value string }
		data, isData := strings.CutPrefix(lines.Text(), "data: ")
		if !isData || json.Unmarshal([]byte(data), &event) != nil || event.Event != "chosen" {
			continue
		}
		beat, err := strconv.Atoi(event.Value)
		if err != nil || beat < last {
			return fmt.Errorf("the watch reports %q after %d", event.Value, last)
		}
		last = beat
		w.journal.Of(httpClient).Report("watch on "+n.name, nil)
	}
	return lines.Err()
}

// wait waits for the lock that is never free, for longer than a stop waits for requests.
func (w *world) wait(ctx context.Context, n *node, t *token) error {
	r, err := w.open(ctx, n, t, "POST /v1/sessions?ttl=1m", "")
	if err != nil {
		return err
	}
	opened, err := complete(n, r)
	if err != nil {
		return err
	}
	var session struct{ ID string }
	if err := json.Unmarshal([]byte(opened.text), &session); err != nil {
		return err
	}
	r, err = w.open(ctx, n, t, "POST /v1/locks/"+TakenKey+"?wait=50s&session="+session.ID, "")
	if err != nil {
		return err
	}
	if _, err := complete(n, r, http.StatusLocked); err != nil || r.StatusCode == http.StatusLocked {
		return err
	}
	return errors.New("the waiter has acquired a lock that is never free")
}
