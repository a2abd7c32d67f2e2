package alarms

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/paxoskv/paxoskv/internal/base/sleep"
)

// pollInterval is the time between two checks of a condition.
const pollInterval = 50 * time.Millisecond

// Cluster is what a run needs from its suite.
type Cluster struct {
	// Journal is the path that the hosts have in JournalEnv.
	Journal    string
	WithErlang bool
	// Send has any node call a request. It may drop or delay the request, but not repeat it.
	// It is called concurrently.
	Send func(Request)
	// Command runs cmd/node on the cluster. Any status but 0 is an error.
	Command func(input string, args ...string) (output string, _ error)
	Lead    Lead
	// Throttle, if it is set, may delay a client before it sets new alarms.
	Throttle func(context.Context)
}

// Run is a running workload with its checker.
type Run struct {
	cluster Cluster
	ctx     context.Context
	cancel  context.CancelFunc
	clients sync.WaitGroup
	// numbers counts the requests.
	numbers  atomic.Int64
	isEnding atomic.Bool
	// commandErr is the result of the last backup or restore. One client writes it.
	commandErr error

	mu    sync.Mutex
	file  *os.File
	lines *bufio.Reader
	// partial is the start of a line whose end has not been read.
	partial string
	history *history
	// journalErr is the first error in reading the journal.
	journalErr error
}

// Start creates the journal, and starts the clients. The caller must call Close.
func Start(c Cluster, seed uint64) (*Run, error) {
	file, err := os.Create(c.Journal)
	if err != nil {
		return nil, err
	}
	r := &Run{cluster: c, file: file, lines: bufio.NewReader(file), history: newHistory()}
	r.ctx, r.cancel = context.WithCancel(context.Background())
	for i := range uint64(timerCount) {
		r.clients.Go(func() { r.useTimer(fmt.Sprint("t", i), rand.New(rand.NewPCG(seed, i))) })
	}
	r.clients.Go(r.restoreRepeatedly)
	return r, nil
}

// Close stops the clients.
func (r *Run) Close() {
	r.cancel()
	r.clients.Wait()
	_ = r.file.Close() // it was only read
}

// End lets the clients stop as soon as they have done each kind of work. It does not wait.
func (r *Run) End() { r.isEnding.Store(true) }

func (r *Run) isOver() bool {
	return r.ctx.Err() != nil || r.isEnding.Load() && len(r.missingWork()) == 0
}

// Finish calls End, waits for the clients and for all alarms, and returns the findings.
func (r *Run) Finish(timeout time.Duration) []string {
	r.End()
	if findings := r.WrongFirings(); len(findings) > 0 {
		return findings
	}
	defer time.AfterFunc(timeout, r.cancel).Stop()
	r.clients.Wait()
	var unfinished, unfired []string
	if r.ctx.Err() != nil {
		unfinished = append(r.missingWork(),
			fmt.Sprintf("the clients of the alarms still ran after %v; the error of their last command: %v", timeout, r.commandErr))
		timeout = maxRestoredDelay + maxDelay // for the alarms that they have just set
	}
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	r.await(ctx, func(h *history) bool {
		unfired = h.unfired()
		return len(unfired) == 0
	})
	return slices.Concat(r.WrongFirings(), unfired, unfinished)
}

// WrongFirings returns the findings so far about early and canceled alarms.
func (r *Run) WrongFirings() []string {
	return query(r, func(h *history) []string {
		if r.journalErr != nil {
			return []string{r.journalErr.Error()}
		}
		return h.wrongFirings(r.cluster.Lead)
	})
}

func (r *Run) missingWork() []string {
	return query(r, func(h *history) []string { return h.missingWork(r.cluster.WithErlang) })
}

// Summary describes the work so far.
func (r *Run) Summary() string {
	return query(r, func(h *history) string {
		return fmt.Sprintf("alarms: %d requests, %d firings, %v", r.numbers.Load(), len(h.firings), h.work)
	})
}

// await reports whether a condition has become true before ctx was canceled.
func (r *Run) await(ctx context.Context, condition func(*history) bool) bool {
	for !query(r, condition) {
		if ctx.Err() != nil {
			return false
		}
		sleep.For(ctx, pollInterval)
	}
	return true
}

// query returns the result of a function of the current history.
func query[T any](r *Run, f func(*history) T) T {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.journalErr == nil {
		r.journalErr = r.readNewEvents()
	}
	return f(r.history)
}

func (r *Run) readNewEvents() error {
	for {
		text, err := r.lines.ReadString('\n')
		r.partial += text
		if errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
		e, err := parseEvent(r.partial)
		if err != nil {
			return err
		}
		r.partial = ""
		r.history.add(e)
	}
}
