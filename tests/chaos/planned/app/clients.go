package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/node"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/entity"
	"github.com/paxoskv/paxoskv/internal/base/sleep"
	"github.com/paxoskv/paxoskv/tests/chaos/planned"
	"github.com/paxoskv/paxoskv/tests/support/alarms"
)

const (
	// roundTimeout limits a round of an activity, and meanPause is the mean time between two.
	roundTimeout = 20 * time.Second
	meanPause    = 400 * time.Millisecond
	// stopPause replaces meanPause while the node stops.
	stopPause = 20 * time.Millisecond
	// idCount is the number of entities with one role in a kind.
	idCount = 12
)

// clients use the store through the node of this program.
type clients struct {
	node    node.Node
	kv      *paxoskv.Store
	running sync.WaitGroup
}

func (c *clients) start() {
	caller, caster := newSender(), newSender()
	chainSender, noteSender, floodSender := newSender(), newSender(), newSender()
	c.repeat("transactions", c.increment)
	c.repeat("sessions", c.useSession)
	c.repeat("locks", c.takeTurn)
	c.repeat("singleton", c.findSingleton)
	c.repeat("calls", func(ctx context.Context) error {
		return caller.call(ctx, c.node, anyID("front"), message{Work: 20})
	})
	c.repeat("casts", func(ctx context.Context) error { return c.castSeveral(ctx, caster) })
	c.repeat("chains", func(ctx context.Context) error {
		return chainSender.call(ctx, c.node, anyID("inbox"), message{Work: 40, Steps: 3})
	})
	c.repeat("notes", func(ctx context.Context) error { return c.castNote(ctx, noteSender) })
	c.repeat("floods", func(ctx context.Context) error {
		return floodSender.call(ctx, c.node, anyID("inbox"), message{Work: 20, Flood: true})
	})
	for range hotClients {
		c.repeatWithPause("hot entity", func() { pauseAbout(time.Millisecond) }, c.callHotEntity)
	}
	c.untilStop("watch", c.watch)
	c.untilStop("holder", c.hold)
	c.untilStop("waiter", c.wait)
}

// isRefusal reports whether an error is the definite refusal of this node during its stop. Its
// clients then end, and those on the other nodes continue.
func isRefusal(err error) bool {
	return isStopping() && !errors.Is(err, paxoskv.ErrIndeterminate) &&
		(errors.Is(err, paxoskv.ErrClosed) || errors.Is(err, entity.ErrUnavailable))
}

// repeat runs rounds of an activity.
func (c *clients) repeat(activity string, round func(context.Context) error) {
	pause := func() {
		planned.AwaitCapacity(stopping, *runDir, planned.MaxRoundDelay)
		pauseAbout(meanPause)
	}
	c.repeatWithPause(activity, pause, round)
}

// pauseAbout hardly pauses during the stop, so that calls are in flight in each step of it.
func pauseAbout(mean time.Duration) {
	sleep.For(stopping, rand.N(2*mean))
	if isStopping() {
		time.Sleep(rand.N(2 * stopPause))
	}
}

func (c *clients) repeatWithPause(activity string, pause func(), round func(context.Context) error) {
	c.running.Go(func() {
		for {
			ctx, cancel := context.WithTimeout(context.Background(), roundTimeout)
			err := round(ctx)
			cancel()
			if isRefusal(err) {
				return
			}
			journal.Report(activity, err)
			pause()
		}
	})
}

// untilStop runs an activity that only the stop of this node may end.
func (c *clients) untilStop(activity string, run func(context.Context) error) {
	c.running.Go(func() {
		if err := run(context.Background()); !isRefusal(err) {
			journal.Report(activity, fmt.Errorf("it has ended: %w", err))
		}
	})
}

// increment raises the node's counter and its copy in a transaction.
func (c *clients) increment(ctx context.Context) error {
	key := "counter/" + journal.Node
	tx, count := c.kv.Txn(), 0
	e, err := c.kv.Get(ctx, key)
	switch {
	case errors.Is(err, paxoskv.ErrNotFound):
		tx.IfAbsent(key)
	case err != nil:
		return err
	default:
		tx.IfUnchanged(e)
		count = numberOf(e)
	}
	journal.Add(planned.Read, key, count, "")
	next := strconv.Itoa(count + 1)
	if err := tx.Set(key, next).Set(key+planned.CopySuffix, next).Commit(ctx); err != nil {
		return err
	}
	journal.Add(planned.Wrote, key, count+1, "")
	return nil
}

func numberOf(e paxoskv.Entry) int {
	text, err := paxoskv.As[string](e, nil)
	must(err)
	number, err := strconv.Atoi(text)
	must(err)
	return number
}

// useSession ties a new key to a session, swaps it, and closes the session.
func (c *clients) useSession(ctx context.Context) error {
	session, err := c.kv.NewSession(ctx)
	if err != nil {
		return err
	}
	defer session.Close()
	e, err := c.kv.Put(ctx, fmt.Sprint("tied/", rand.Uint64()), "first", paxoskv.TiedToPID(session.PID()))
	if err != nil {
		return err
	}
	_, err = c.kv.Swap(ctx, e, "second")
	return err
}

// takeTurn writes under the lock for which all clients compete.
func (c *clients) takeTurn(ctx context.Context) error {
	lock, err := c.kv.Lock(ctx, planned.TurnKey)
	if err != nil {
		return err
	}
	defer lock.Unlock()
	journal.Add(planned.Locked, planned.TurnKey, int(lock.Token), "")
	defer journal.Add(planned.Unlocking, planned.TurnKey, int(lock.Token), "")
	return c.kv.Txn().IfHeld(planned.TurnKey, lock.Token).Set(planned.GuardedKey, journal.Node).Commit(ctx)
}

// findSingleton looks the singleton up, which is absent while it moves.
func (c *clients) findSingleton(ctx context.Context) error {
	for {
		_, err := c.kv.WhereisSingleton(ctx, etf.Atom(singletonName))
		if !errors.Is(err, paxoskv.ErrNotFound) {
			return err
		}
		time.Sleep(20 * time.Millisecond)
	}
}

// castSeveral queues casts behind a slow one, after which the instance sometimes exits.
func (c *clients) castSeveral(ctx context.Context, s *sender) error {
	id := anyID("inbox")
	for _, m := range []message{{Work: 30, Exit: rand.N(4) == 0 && !mayBeFull()}, {}, {}} {
		if err := s.cast(ctx, c.node, id, m); err != nil {
			return err
		}
	}
	time.Sleep(30 * time.Millisecond) // no faster than the work, or a drain would run out of time
	return nil
}

func mayBeFull() bool {
	_, err := os.Stat(filepath.Join(*runDir, planned.FullFile))
	return err == nil
}

// callTimer calls a request in JSON. A restore fails the next save of a running instance, so the
// call of a restored timer may be indeterminate.
func (c *clients) callTimer(text string) {
	var r alarms.Request
	must(json.Unmarshal([]byte(text), &r))
	ctx, cancel := context.WithTimeout(context.Background(), roundTimeout)
	defer cancel()
	err := r.Call(ctx, c.node)
	if isRefusal(err) || r.IsRestored && errors.Is(err, paxoskv.ErrIndeterminate) {
		return
	}
	journal.Report("call of a timer", err)
}

func anyID(role string) string {
	return fmt.Sprint([]string{left.Name, right.Name}[rand.N(2)], "/", role, "-", rand.N(idCount))
}

func (c *clients) watch(ctx context.Context) error {
	events, err := c.kv.Watch(ctx, planned.BeatKey)
	if err != nil {
		return err
	}
	last := 0
	for e := range events {
		if e.Kind != paxoskv.Chosen {
			continue
		}
		beat := numberOf(e.Entry)
		if beat < last {
			return fmt.Errorf("the watch reports %d after %d", beat, last)
		}
		last = beat
		journal.Report("watch", nil)
	}
	return paxoskv.ErrClosed
}

// hold holds a lock for as long as the node runs.
func (c *clients) hold(ctx context.Context) error {
	lock, err := c.kv.Lock(ctx, fmt.Sprint("held/", journal.Node, "/", os.Getpid()))
	if err != nil {
		return err
	}
	<-lock.Context().Done()
	if isStopping() {
		return paxoskv.ErrClosed
	}
	return fmt.Errorf("the holder was notified: %w", context.Cause(lock.Context()))
}

func (c *clients) wait(ctx context.Context) error {
	if _, err := c.kv.Lock(ctx, planned.TakenKey); err != nil {
		return err
	}
	return errors.New("the waiter has acquired a lock that is never free")
}
