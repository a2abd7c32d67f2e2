// Package resize changes the size of a cluster for as long as its members make progress, and waits
// until they have the data.
package resize

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/cmd/node/internal/remote"
	"github.com/paxoskv/paxoskv/internal/base/progname"
	"github.com/paxoskv/paxoskv/internal/base/sleep"
	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/serve/request"
)

const (
	// pollInterval is the delay between two requests for the reports of the nodes.
	pollInterval = 250 * time.Millisecond
	// pollTimeout limits these requests, so that a node that hangs does not hide the others.
	pollTimeout = 3 * time.Second
	// printInterval is the shortest time before a line of progress.
	printInterval = 2 * time.Second
)

// Cluster is the part of remote.Cluster that a resize uses.
type Cluster interface {
	Resize(ctx context.Context, size int) error
	Neighbors(ctx context.Context) ([]status.Report, error)
}

// run is the state of one resize.
type run struct {
	cluster Cluster
	size    int
	timeout time.Duration
	log     func(line string)

	progress progress
	// advancedAt is the time of the last progress.
	advancedAt time.Time
	// printed is the last line of progress, and printedAt its time.
	printed   string
	printedAt time.Time
}

// Run resizes a cluster, and passes its progress to log. timeout limits the time without progress.
// A timeout after the size is reached is only logged, because the members catch up by themselves.
func Run(ctx context.Context, c Cluster, size int, timeout time.Duration, log func(line string)) error {
	r := &run{cluster: c, size: size, timeout: timeout, log: log, advancedAt: time.Now(), printedAt: time.Now()}
	if err := r.reachSize(ctx); err != nil {
		return err
	}
	return r.awaitData(ctx)
}

// reachSize repeats the request while it times out in spite of progress. A single request without a
// timeout would have to be abandoned, which leaves its outcome unknown.
func (r *run) reachSize(ctx context.Context) error {
	var outcome error
	for {
		before := r.advancedAt
		err := r.attempt(ctx)
		if outcome == nil || !isUnstarted(err) { // otherwise the earlier error still states the size
			outcome = err
		}
		if !isTimeout(err) || r.advancedAt.Equal(before) || ctx.Err() != nil {
			return outcome
		}
	}
}

// attempt sends one request, and polls the progress until its reply.
func (r *run) attempt(ctx context.Context) error {
	var polling sync.WaitGroup
	defer polling.Wait()
	left := max(time.Until(r.advancedAt.Add(r.timeout)), r.timeout/2) // a node needs time to make a step
	ctx, cancel := context.WithTimeout(ctx, left)
	defer cancel()
	polling.Go(func() {
		for sleep.For(ctx, pollInterval) {
			r.poll(ctx)
		}
	})
	return r.cluster.Resize(ctx, r.size)
}

// isTimeout reports whether a node has replied that the request has run out of time.
func isTimeout(err error) bool {
	return slices.Contains([]etf.Atom{"timeout", "no_quorum", "indeterminate"}, request.ReasonOf(err))
}

// isUnstarted reports whether no node has begun to work on a request.
func isUnstarted(err error) bool {
	if f, ok := errors.AsType[*request.Failure](err); ok {
		return f.Text == "" && (f.Reason == "no_quorum" || f.Reason == "closed")
	}
	_, unreachable := errors.AsType[*remote.UnreachableError](err)
	return unreachable
}

// awaitData waits until the connected members have the data.
func (r *run) awaitData(ctx context.Context) error {
	advice := `run "` + progname.Name + ` doctor --wait" before you stop a member`
	r.advancedAt = time.Now()
	for !r.poll(ctx) || !r.progress.isComplete(r.size) {
		if time.Since(r.advancedAt) >= r.timeout {
			r.log(fmt.Sprintf("the size is %d, but members may lack data after %v without progress: %s", r.size, r.timeout, advice))
			return nil
		}
		if !sleep.For(ctx, pollInterval) {
			return ctx.Err()
		}
	}
	for _, member := range r.progress.unresponsive() {
		r.log(fmt.Sprintf("%s does not respond, and may lack data: %s", member, advice))
	}
	return nil
}

// poll updates and prints the progress, and reports whether a node has replied.
func (r *run) poll(ctx context.Context) bool {
	limited, cancel := context.WithTimeout(ctx, pollTimeout)
	defer cancel()
	reports, err := r.cluster.Neighbors(limited)
	if err == nil && r.progress.update(reports) {
		r.advancedAt = time.Now()
	}
	switch {
	case ctx.Err() != nil: // the reports are incomplete
		return false
	case err != nil:
		r.print("cannot read the progress: " + err.Error())
		return false
	}
	r.print(r.progress.String())
	return true
}

// print logs a line of progress, unless it is unchanged or the last one is recent.
func (r *run) print(line string) {
	if line != r.printed && time.Since(r.printedAt) >= printInterval {
		r.log(line)
		r.printed, r.printedAt = line, time.Now()
	}
}
