package learner

import (
	"context"
	"fmt"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/serve/request"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/term"
)

// watcher is a monitored process and its subscriptions. The rev of a watch is zero; that of a loss
// notification is the rev of the entry.
type watcher struct {
	monitor       etf.Ref
	subscriptions map[subject]map[paxos.Rev]*subscription
}

// subject is what a subscription observes: a key in canonical form, prefixMark and a prefix in that
// form, allKeys or absentKeys.
type subject string

// allKeys is the subject of a watch of the whole bucket. No term has an empty encoding.
const allKeys subject = ""

// prefixMark begins the subject of a watch of a prefix. No term's encoding begins with it.
const prefixMark subject = "*"

// absentKeys is the subject of a process's set of keys for watch_absence. No term has that
// encoding.
const absentKeys subject = "?"

func subjectOf(r request.Watch) (subject, error) {
	if r.All && !r.Prefixed {
		return allKeys, nil
	}
	canonical, err := term.Key(r.Key)
	if r.Prefixed {
		return prefixMark + subject(canonical), err
	}
	return subject(canonical), err
}

// add records a subscription, and cancels the one that it replaces.
func (w *watcher) add(s *subscription) {
	revs := w.subscriptions[s.subject]
	if revs == nil {
		revs = make(map[paxos.Rev]*subscription)
		w.subscriptions[s.subject] = revs
	}
	if replaced := revs[s.rev]; replaced != nil {
		replaced.cancel()
	}
	revs[s.rev] = s
}

// remove deletes a finished subscription, unless it has been replaced.
func (w *watcher) remove(s *subscription) {
	if revs := w.subscriptions[s.subject]; revs[s.rev] == s {
		delete(revs, s.rev)
		if len(revs) == 0 {
			delete(w.subscriptions, s.subject)
		}
	}
}

// cancel cancels and deletes the subscriptions to one subject. Its cost does not depend on the
// other subjects.
func (w *watcher) cancel(about subject) {
	for _, s := range w.subscriptions[about] {
		s.cancel()
	}
	delete(w.subscriptions, about)
}

// watch starts a watch. An existing watch of the same subject restarts from the current value.
func (st *state) watch(r request.Watch, encoding request.Encoding) error {
	s, err := st.newSubscription(r, encoding, paxos.Rev{})
	if err != nil {
		return err
	}
	events, err := st.subscribe(r)
	if err != nil {
		st.budget.remove(s)
		return err
	}
	st.start(s, func(ctx context.Context) { s.forwardEvents(ctx, events, r) })
	return nil
}

func (st *state) subscribe(r request.Watch) (*bucket.Subscription, error) {
	switch {
	case r.Prefixed:
		return bucket.SubscribePrefix(st.bucket, r.Key)
	case r.All:
		return bucket.SubscribeAll(st.bucket), nil
	}
	return bucket.Subscribe(st.bucket, r.Key)
}

// notifyOfLoss starts a loss notification. Unless it returns an error, confirmed is called once;
// see awaitLoss.
func (st *state) notifyOfLoss(r request.Lost, encoding request.Encoding, confirmed func()) error {
	s, err := st.newSubscription(request.Watch{PID: r.PID, Key: r.Key}, encoding, r.Rev)
	if err != nil {
		return err
	}
	st.start(s, func(ctx context.Context) { s.awaitLoss(ctx, r, confirmed) })
	return nil
}

// newSubscription returns a subscription that is charged to the budget, or ErrBusy.
func (st *state) newSubscription(r request.Watch, encoding request.Encoding, rev paxos.Rev) (*subscription, error) {
	about, err := subjectOf(r)
	if err != nil {
		return nil, err
	}
	return st.admit(&subscription{bucket: st.bucket, pid: r.PID, encoding: encoding, subject: about, rev: rev})
}

// admit returns a subscription once it is charged to the budget, or ErrBusy.
func (st *state) admit(s *subscription) (*subscription, error) {
	if !st.bucket.Store().Driver.Linked(string(s.pid.Node)) {
		return nil, fmt.Errorf("%w: the node of %s is not connected", status.ErrInvalidValue, term.Format(s.pid))
	}
	if !st.budget.add(s, st.bucket.Store().Driver.Limits().Subscriptions) {
		return nil, st.bucket.Store().Driver.Busy()
	}
	return s, nil
}

// start records a subscription, monitors its process, and calls run in a goroutine.
func (st *state) start(s *subscription, run func(context.Context)) {
	w := st.watchers[s.pid]
	if w == nil {
		w = &watcher{monitor: st.process.MonitorProcess(s.pid), subscriptions: make(map[subject]map[paxos.Rev]*subscription)}
		st.watchers[s.pid] = w
	}
	ctx, stop := context.WithCancel(st.process.Context())
	s.stop = stop
	w.add(s)
	inbox, budget := st.inbox, st.budget
	go func() {
		run(ctx)
		stop()
		budget.remove(s) // not left to the actor, which may have exited
		inbox.Post(s)
	}()
}

// unwatch cancels the subscriptions of a process to one subject, and demonitors the process if none
// remain.
func (st *state) unwatch(r request.Unwatch) error {
	about, err := subjectOf(request.Watch(r))
	w := st.watchers[r.PID]
	if err != nil || w == nil {
		return err
	}
	w.cancel(about)
	if len(w.subscriptions) == 0 {
		st.process.DemonitorProcess(w.monitor)
		delete(st.watchers, r.PID)
	}
	return nil
}

// removeFinished deletes the subscriptions whose goroutines have returned.
func (st *state) removeFinished() {
	for _, s := range st.inbox.Drain() {
		w := st.watchers[s.pid]
		switch {
		case w == nil:
		case s.unreachable && w.subscriptions[s.subject][s.rev] == s:
			st.removeWatcher(s.pid)
		default:
			w.remove(s)
		}
	}
}

// removeWatcher cancels all subscriptions of a process that has exited or is unreachable.
func (st *state) removeWatcher(pid etf.Pid) {
	if w := st.watchers[pid]; w != nil {
		for about := range w.subscriptions {
			w.cancel(about)
		}
		delete(st.watchers, pid)
	}
}
