// Package logqueue keeps a blocked log from blocking a node.
//
// A goroutine, which exists only while lines are queued, writes the lines in order. While the log
// keeps up, a caller waits for its line, so the line is written when the call returns. These waits
// share a small time budget: a slow or blocked log exhausts it, and callers then return at once. A
// full queue drops its oldest line.
package logqueue

import (
	"bytes"
	"context"
	"io"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// maxLines is the capacity of a queue.
	maxLines = 4096
	// maxWait is the budget for the waits of callers. It refills at 1/refillRatio of the elapsed
	// time.
	maxWait     = 100 * time.Millisecond
	refillRatio = 100
	// flushTimeout bounds Flush.
	flushTimeout = time.Second
)

var dropped atomic.Uint64

// Dropped returns how many lines this process has dropped or failed to write.
func Dropped() uint64 { return dropped.Load() }

// Wrap returns a logger that queues its lines for l. It returns l itself if that is nil or already
// wrapped.
func Wrap(l *slog.Logger) *slog.Logger {
	if l == nil || queueOf(l) != nil {
		return l
	}
	return slog.New(handler{l.Handler(), &queue{notices: l.Handler()}})
}

// Writer returns a writer that queues each write to w with the lines of l, which must come from
// Wrap.
func Writer(l *slog.Logger, w io.Writer) io.Writer { return writer{w, queueOf(l)} }

// Flush waits until the lines queued for l are written, for at most a second.
func Flush(l *slog.Logger) {
	q := queueOf(l)
	if q == nil {
		return
	}
	q.mu.Lock()
	drained := q.drained
	q.mu.Unlock()
	if drained != nil {
		await(drained, flushTimeout)
	}
}

func queueOf(l *slog.Logger) *queue {
	h, _ := l.Handler().(handler)
	return h.queue
}

type handler struct {
	slog.Handler
	queue *queue
}

func (h handler) Handle(ctx context.Context, r slog.Record) error {
	r = r.Clone()
	h.queue.add(func() error { return h.Handler.Handle(ctx, r) })
	return nil
}

func (h handler) WithAttrs(as []slog.Attr) slog.Handler {
	return handler{h.Handler.WithAttrs(as), h.queue}
}

func (h handler) WithGroup(name string) slog.Handler {
	return handler{h.Handler.WithGroup(name), h.queue}
}

type writer struct {
	to    io.Writer
	queue *queue
}

func (w writer) Write(p []byte) (int, error) {
	p = bytes.Clone(p)
	w.queue.add(func() error { _, err := w.to.Write(p); return err })
	return len(p), nil
}

type line struct {
	write   func() error
	written chan struct{}
}

type queue struct {
	// notices gets the line that reports dropped lines.
	notices slog.Handler

	mu    sync.Mutex
	lines []line
	// lost counts the dropped lines that no notice has reported yet.
	lost uint64
	// drained is closed when the goroutine has emptied the queue; nil while there is no goroutine.
	drained chan struct{}
	// behind reports that a wait has timed out since the queue was last empty.
	behind bool
	// refilled is when the budget is complete again.
	refilled time.Time
}

// add queues a line, and waits for it within the budget.
func (q *queue) add(write func() error) {
	l, began := line{write, make(chan struct{})}, time.Now()
	q.mu.Lock()
	if len(q.lines) == maxLines {
		q.pop()
		q.lost++
		dropped.Add(1)
	}
	q.lines = append(q.lines, l)
	if q.drained == nil {
		q.drained = make(chan struct{})
		go q.drain()
	}
	if q.refilled.Before(began) {
		q.refilled = began
	}
	budget, behind := maxWait-q.refilled.Sub(began)/refillRatio, q.behind
	q.mu.Unlock()
	if behind || budget <= 0 {
		return
	}
	written := await(l.written, budget)
	q.mu.Lock()
	defer q.mu.Unlock()
	q.refilled = q.refilled.Add(min(time.Since(began), budget) * refillRatio)
	q.behind = q.behind || !written && q.drained != nil
}

// pop removes the oldest line. It is called with mu held.
func (q *queue) pop() line {
	l := q.lines[0]
	q.lines[0], q.lines = line{}, q.lines[1:]
	return l
}

func (q *queue) drain() {
	q.mu.Lock()
	defer q.mu.Unlock()
	for len(q.lines) > 0 {
		l, lost := q.pop(), q.lost
		q.lost = 0
		q.mu.Unlock()
		if lost > 0 && succeeds(func() error { return q.notify(lost) }) {
			lost = 0
		}
		if !succeeds(l.write) {
			lost++
			dropped.Add(1)
		}
		close(l.written)
		q.mu.Lock()
		q.lost += lost
	}
	close(q.drained)
	q.lines, q.drained, q.behind = nil, nil, false
}

func (q *queue) notify(lost uint64) error {
	ctx := context.Background()
	if !q.notices.Enabled(ctx, slog.LevelError) {
		return nil
	}
	r := slog.NewRecord(time.Now(), slog.LevelError, "log lines were dropped because the log was blocked or failed", 0)
	r.AddAttrs(slog.Uint64("lines", lost))
	return q.notices.Handle(ctx, r)
}

// succeeds reports whether write returns nil. A handler that panics loses its line, and does not
// stop the node.
func succeeds(write func() error) (ok bool) {
	defer func() { _ = recover() }()
	return write() == nil
}

// await reports whether done is closed within the timeout.
func await(done <-chan struct{}, timeout time.Duration) bool {
	timer := time.NewTimer(timeout)
	defer timer.Stop()
	select {
	case <-done:
		return true
	case <-timer.C:
		return false
	}
}
