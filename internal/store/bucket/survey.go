package bucket

import (
	"context"

	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

// maxSurveyKeyBytes bounds the keys that one survey names.
const maxSurveyKeyBytes = 256 << 10

// runSurvey runs the survey of a request, and returns nil if that fails. The gets that replace it
// report the cause.
func (b *Bucket) runSurvey(ctx context.Context, request paxos.Request) *paxos.Findings {
	request.Kind = paxos.SurveyKeys
	r, _ := b.run(ctx, request, driver.Retry)
	if r.Findings == nil {
		return nil
	}
	b.discardEmptied(ctx, r.Findings.Results)
	if !request.Learns {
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

// surveyAll returns the result for each key, or zero if it needs a get.
func (b *Bucket) surveyAll(ctx context.Context, keys []paxos.Key, withoutValues bool) []paxos.Result {
	results := make([]paxos.Result, len(keys))
	for from := 0; from < len(keys); {
		to, bytes := from, 0
		for ; to < len(keys) && bytes < maxSurveyKeyBytes; to++ {
			bytes += len(keys[to])
		}
		f := b.runSurvey(ctx, paxos.Request{Survey: &paxos.Survey{Keys: keys[from:to]}, WithoutValue: withoutValues})
		if f == nil {
			break
		}
		from += copy(results[from:], f.Results)
	}
	return results
}
