package bucket

import (
	"context"
	"strings"

	"golang.org/x/sync/errgroup"

	"github.com/paxoskv/paxoskv/internal/driver"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

// This file reads many keys at once. A survey decides most of them, and gets decide the others. In
// a slice of results, the zero value marks a key that is still undecided.

// maxSurveyKeyBytes bounds the keys that one survey names.
const maxSurveyKeyBytes = 256 << 10

// survey runs a survey, and returns nil if that fails. The gets that replace it report the cause.
// learns is as for paxos.Request.
func (b *Bucket) survey(ctx context.Context, q paxos.Survey, learns bool) *paxos.Findings {
	r, _ := b.run(ctx, paxos.Request{Kind: paxos.SurveyKeys, Survey: &q, Learns: learns}, driver.Retry)
	if r.Findings == nil {
		return nil
	}
	b.discardEmptied(ctx, r.Findings.Results)
	if !learns {
		b.refreshCached(r.Findings)
	}
	return r.Findings
}

// discardEmptied makes the results undecided whose entries are not of the current generation, which
// it reads once. A get erases such an entry.
func (b *Bucket) discardEmptied(ctx context.Context, results []paxos.Result) {
	if b.kind.Load() == permanent {
		return
	}
	generations := make(map[string]paxos.Result)
	for i := range results {
		tie, tied := generationOf(results[i].Entry)
		if !tied {
			continue
		}
		current, known := generations[tie.Subject]
		if !known {
			current, _ = b.store.own.run(ctx, paxos.Request{Kind: paxos.Get, Key: paxos.Key(tie.Subject)}, driver.Retry)
			generations[tie.Subject] = current
		}
		if current.Kind != paxos.Found || current.Entry.Rev != tie.Rev {
			results[i] = paxos.Result{}
		}
	}
}

// refreshCached replaces the cached entries that a survey has found outdated, as gets would. It
// caches no further key.
func (b *Bucket) refreshCached(f *paxos.Findings) {
	for i, key := range f.Keys {
		if r := &f.Results[i]; r.Kind == paxos.Found {
			if cached, _ := b.cache.Get(key); cached != nil && cached.Rev.Less(r.Entry.Rev) {
				b.cache.Add(paxos.Learned{Cluster: f.Cluster, Key: key, Entry: r.Entry})
			}
		}
	}
}

// surveyKeys returns the result for each key.
func (b *Bucket) surveyKeys(ctx context.Context, keys []paxos.Key, learns bool) []paxos.Result {
	results := make([]paxos.Result, len(keys))
	for from := 0; from < len(keys); {
		to, bytes := from, 0
		for ; to < len(keys) && bytes < maxSurveyKeyBytes; to++ {
			bytes += len(keys[to])
		}
		f := b.survey(ctx, paxos.Survey{Keys: keys[from:to]}, learns)
		if f == nil {
			break
		}
		from += copy(results[from:], f.Results)
	}
	return results
}

// A reading has the results for some keys, as far as they are decided.
type reading struct {
	keys    []paxos.Key
	results []paxos.Result
}

// undecided returns the positions of the keys without a result.
func (r *reading) undecided() (positions []int) {
	for i := range r.results {
		if r.results[i].Kind == 0 {
			positions = append(positions, i)
		}
	}
	return positions
}

// decideWith passes the undecided keys to read, and takes its results, if there are at least that
// many.
func (r *reading) decideWith(least int, read func([]paxos.Key) []paxos.Result) {
	positions := r.undecided()
	if len(positions) < least {
		return
	}
	keys := make([]paxos.Key, len(positions))
	for n, i := range positions {
		keys[n] = r.keys[i]
	}
	for n, result := range read(keys) {
		r.results[positions[n]] = result
	}
}

// complete decides all keys: from memory, by a survey unless there has been one, and by concurrent
// gets.
func (r *reading) complete(ctx context.Context, b *Bucket, surveyed bool) error {
	r.decideWith(1, b.finalResults)
	if !surveyed {
		r.decideWith(2, func(keys []paxos.Key) []paxos.Result { return b.surveyKeys(ctx, keys, false) })
	}
	positions := r.undecided()
	if len(positions) == 0 {
		return nil
	}
	var gets errgroup.Group
	for _, i := range positions {
		gets.Go(func() error {
			result, err := b.GetUncached(ctx, r.keys[i], false)
			if err == nil {
				r.results[i] = result
			}
			return err
		})
	}
	return gets.Wait()
}

// finalResults returns a result for each key whose final entry this node knows.
func (b *Bucket) finalResults(keys []paxos.Key) []paxos.Result {
	results := make([]paxos.Result, len(keys))
	for i, e := range b.Finals(keys) {
		if e != nil {
			results[i] = paxos.Result{Kind: paxos.Found, Entry: e}
		}
	}
	return results
}

// Survey runs one survey for each sequence of keys that belong to one bucket.
func (x listener) Survey(keys []paxos.Key) (results []paxos.Result) {
	for len(keys) > 0 {
		b, n := x.store.BucketOf(keys[0]), 1
		for b != nil && n < len(keys) && strings.HasPrefix(string(keys[n]), b.prefix) {
			n++
		}
		if n == 1 {
			results = append(results, paxos.Result{})
		} else {
			results = append(results, b.surveyKeys(context.Background(), keys[:n], true)...)
		}
		keys = keys[n:]
	}
	return results
}
