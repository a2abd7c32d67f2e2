package transfers

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/paxoskv/paxoskv/internal/base/sleep"
)

const (
	// pollInterval is the time between two checks of a condition.
	pollInterval = 250 * time.Millisecond
	// lateBound is how long after its timeout the result of a call is awaited.
	lateBound = 5 * time.Second
)

// Caller passes an order to Send on one node, or to chaos_account:send/1. It may drop the order,
// and need not wait for the call. It is called concurrently.
type Caller func(order string)

// Cluster is what a run needs from its suite.
type Cluster struct {
	// Journal is the path that the hosts have in JournalEnv.
	Journal    string
	WithErlang bool
	// Callers returns one for each node that runs.
	Callers func() []Caller
	// HasExited reports whether the process that a node had at a time has exited.
	HasExited func(node string, ranAt time.Time) bool
	// BackUp returns a backup of the default bucket.
	BackUp func() (string, error)
	Clocks Clocks
	// SkipTo, if it is set, is called at the end with the time of the latest message, which a wrong
	// clock may have put far into the future.
	SkipTo func(time.Time)
	// Throttle, if it is set, may delay the next round of transfers.
	Throttle func(context.Context)
}

// Run is a running workload with its checker.
type Run struct {
	cluster Cluster
	ctx     context.Context
	cancel  context.CancelFunc
	clients sync.WaitGroup
	// transfers counts the transfers.
	transfers atomic.Int64
	isEnding  atomic.Bool

	mu     sync.Mutex
	orders []order
	// findings are those before Finish.
	findings []string
	// audits counts the backups so far, and auditsWithMessages those with pending messages.
	audits, auditsWithMessages int
	tally                      tally
}

// Start creates the journal, and starts the clients. The caller must call Close.
func Start(c Cluster, seed uint64) (*Run, error) {
	if err := os.WriteFile(c.Journal, nil, 0o644); err != nil {
		return nil, err
	}
	r := &Run{cluster: c}
	r.ctx, r.cancel = context.WithCancel(context.Background())
	r.clients.Go(func() { r.transferRepeatedly(rand.New(rand.NewPCG(seed, 0))) })
	return r, nil
}

// Close stops the clients.
func (r *Run) Close() {
	r.cancel()
	r.clients.Wait()
}

// End lets the clients stop as soon as they have done each kind of work. It does not wait.
func (r *Run) End() { r.isEnding.Store(true) }

func (r *Run) isOver() bool {
	return r.ctx.Err() != nil || r.isEnding.Load() && len(missingCalls(r.Calls(), r.cluster.WithErlang)) == 0
}

// Calls returns the calls so far.
func (r *Run) Calls() []*Call {
	text, err := os.ReadFile(r.cluster.Journal)
	var events []event
	if err == nil {
		events, err = parseJournal(string(text))
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if err != nil {
		r.findings = append(r.findings, err.Error())
	}
	return callsOf(events, r.orders)
}

// Audit checks the sum in a backup of the default bucket, which may be taken at any time. Finish
// returns the findings.
func (r *Run) Audit(text string) {
	b, err := parseBackup(text)
	r.mu.Lock()
	defer r.mu.Unlock()
	if err != nil {
		r.findings = append(r.findings, err.Error())
		return
	}
	r.findings = append(r.findings, b.wrongSum()...)
	r.audits++
	if len(b.messages) > 0 {
		r.auditsWithMessages++
	}
}

func (r *Run) backUp() (backup, error) {
	text, err := r.cluster.BackUp()
	if err != nil {
		return backup{}, err
	}
	return parseBackup(text)
}

// Backlog returns a function that describes a message of the transfers so far which is still
// pending, or returns "".
func (r *Run) Backlog() (remaining func() string) {
	last := int(r.transfers.Load())
	return func() string {
		b, err := r.backUp()
		if err != nil {
			return err.Error()
		}
		for _, m := range b.messages {
			if m.Transfer <= last {
				return fmt.Sprint(RemainingMessage, ": ", m)
			}
		}
		return ""
	}
}

// Stop calls End, and waits for the clients. After the timeout, they leave their work incomplete.
func (r *Run) Stop(timeout time.Duration) {
	r.End()
	defer time.AfterFunc(timeout, r.cancel).Stop()
	r.clients.Wait()
}

// Finish calls Stop, waits for the calls and the messages, and returns the findings.
func (r *Run) Finish(timeout time.Duration) []string {
	r.Stop(timeout)
	calls := r.awaitResults()
	b, err := r.awaitMessages(timeout)
	if err != nil {
		return []string{fmt.Sprint("cannot read the accounts: ", err)}
	}
	// A node may have begun an order only now. Its call counts as unanswered, because its result
	// may be later than the backup.
	for _, c := range r.Calls()[len(calls):] {
		c.Outcome = Unanswered
		calls = append(calls, c)
	}
	findings, t := check(calls, b, r.cluster.Clocks)
	missing := missingCalls(calls, r.cluster.WithErlang)
	if t.firedTimers == 0 || t.canceledTimers == 0 {
		missing = append(missing, "a fired and a canceled timer")
	}
	if len(missing) > 0 {
		findings = append(findings, "the accounts did too little work, without "+strings.Join(missing, ", "))
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.tally = t
	return append(findings, r.findings...)
}

// awaitResults returns the calls once no further result can be expected.
func (r *Run) awaitResults() []*Call {
	isRunning := func(c *Call) bool {
		return c.Outcome == Unanswered && time.Since(c.End) < lateBound && !r.cluster.HasExited(c.Node, c.Begin)
	}
	for ; ; time.Sleep(pollInterval) {
		if calls := r.Calls(); !slices.ContainsFunc(calls, isRunning) {
			return calls
		}
	}
}

// awaitMessages returns the first backup without messages, or the last one in the timeout.
func (r *Run) awaitMessages(timeout time.Duration) (backup, error) {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	for {
		b, err := r.backUp()
		if err == nil && len(b.messages) == 0 || ctx.Err() != nil {
			return b, err
		}
		var latest int64
		for _, m := range b.messages {
			latest = max(latest, m.DueAt())
		}
		if due := time.UnixMilli(latest); r.cluster.SkipTo != nil && time.Until(due) > maxTimerDelay {
			r.cluster.SkipTo(due)
		}
		sleep.For(ctx, pollInterval)
	}
}

// Summary describes what Finish has checked.
func (r *Run) Summary() string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return fmt.Sprintf("%v; %d backups were audited, %d of them with pending messages", r.tally, r.audits, r.auditsWithMessages)
}
