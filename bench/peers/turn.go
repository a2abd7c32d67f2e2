package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"slices"
	"strings"
	"time"

	"github.com/paxoskv/paxoskv/tests/support/lan"
)

// A turn is one store's part of a round. It measures the scenarios that have no result yet.
type turn struct {
	options
	store   contender
	round   int
	results *results
	// repeated is the time that repeated attempts have taken.
	repeated time.Duration
}

// run returns early only if ctx is canceled or the results cannot be saved.
func (t *turn) run(ctx context.Context, wanted func(scenario) bool) error {
	for _, some := range clusters() {
		some = slices.DeleteFunc(slices.Clone(some), func(s scenario) bool {
			return !t.store.does(s) || !wanted(s) || t.results.find(t.round, t.store.name, s.String()) != nil
		})
		for len(some) > 0 {
			var err error
			if some, err = t.inCluster(ctx, some); err != nil {
				return err
			}
		}
	}
	return nil
}

// inCluster starts a cluster and measures scenarios until one fails. It returns the remaining
// scenarios, which need a new cluster.
func (t *turn) inCluster(ctx context.Context, some []scenario) (rest []scenario, err error) {
	c, broken := t.newCluster(ctx, t.store, some[0].over)
	defer c.close()
	for i, s := range some {
		f, err := figures{}, broken
		if err == nil {
			f, err = t.measure(c, s)
		}
		if ctx.Err() != nil {
			return nil, errors.New("interrupted")
		}
		r := row{Round: t.round, Store: t.store.name, Scenario: s.String(), Figures: f}
		if err != nil {
			log.Printf("%s, %v: %v\n%s", t.store.name, s, err, c.logs.Excerpt())
			c.logs.Clear()
			r.Failed, r.Figures = strings.SplitN(err.Error(), "\n", 2)[0], figures{}
		}
		if kept := t.results.add(r); kept != nil || err != nil && broken == nil {
			return some[i+1:], kept
		}
	}
	return nil, nil
}

// measure measures a scenario, and repeats a closed-loop workload that the hypervisor has
// disturbed, while the turn has time for that. The other scenarios need a fresh cluster.
func (t *turn) measure(c *cluster, s scenario) (figures, error) {
	attempts := 1
	if s.at == fromErlang || s.at == overHTTP || s.locks() || slices.Contains(operations, s.operation) {
		attempts = min(t.attempts, 1+int((t.repeat-t.repeated)/s.long(t.each)))
	}
	var firstEnded time.Time
	a := leastDisturbed(attempts, func() (a attempt) {
		a.err = c.prepare(s, t.options)
		if a.err == nil {
			a = measureOnce(func() (figures, error) { return c.measure(s, t.options) })
		}
		if firstEnded.IsZero() {
			firstEnded = time.Now()
		}
		return a
	})
	t.repeated += time.Since(firstEnded)
	return a.figures, a.err
}

// networked describes the scenarios that are skipped without network namespaces.
const networked = "the scenarios with wide-area latency, node failures, partitions and membership changes"

// missingNetwork returns why network namespaces are unavailable, or "".
func missingNetwork() string {
	l, err := lan.New(1, 1)
	if err != nil {
		return err.Error()
	}
	l.Close()
	return ""
}

// Failures lists the rows that have no figures.
func (s summary) Failures() string {
	var b strings.Builder
	for _, r := range s.results.rows {
		if r.Failed != "" {
			fmt.Fprintf(&b, "- %s, %s, round %d: %s\n", r.Store, r.Scenario, r.Round+1, r.Failed)
		}
	}
	return b.String()
}
