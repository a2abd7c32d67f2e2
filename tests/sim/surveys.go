package sim

import (
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/confirm"
)

// drawSurveys adds surveys to a schedule of another profile.
func drawSurveys(seed uint64, r *rand.Rand) Options {
	bases := [...]Profile{Main, Rounds, Churn, Seats, Merges, Disk, Recovery, Swaps, Swaps, Wide, Wide, Wide, Watches, Watches, Transactions}
	o := Draw(bases[r.IntN(len(bases))], seed)
	if o.Faults[faultRollback] > 0 { // a rollback may hide a chosen entry from any read
		o = Draw(Swaps, seed)
	}
	o.Surveys = 30 + r.IntN(90)
	return o
}

// SurveyStats counts the keys of surveys by their results, and the surveys of each kind with
// findings.
type SurveyStats struct{ Found, NotFound, Undecided, Ranges, ForWatches int }

// survey is a running survey of a client or of the watches. Its results are checked against the
// chains of the witness.
type survey struct {
	on           *incarnation
	op           paxos.OpID
	request      paxos.Survey
	began        int64
	withoutValue bool
	// onFindings, unless it is nil, receives the result.
	onFindings func(*paxos.Findings)
}

// startSurveys starts the surveys of clients at random times, on members and spares.
func (w *world) startSurveys() {
	for range w.opt.Surveys {
		w.after(between(w.wch, 0, w.opt.Duration), func() {
			if l := w.hosts[w.wch.IntN(len(w.hosts))].running; l != nil {
				l.run(func() { l.startSurvey(w.drawSurvey(), nil) })
			}
		})
	}
}

// drawSurvey returns a request for all keys, or for a range that may have only some.
func (w *world) drawSurvey() paxos.Survey {
	keys := w.keys[:w.opt.Keys]
	if w.wch.IntN(2) == 0 {
		return paxos.Survey{Keys: keys}
	}
	q := paxos.RangeRequest{Prefix: bucketPrefix, Limit: 1 + w.wch.IntN(maxKeys)}
	switch key := keys[w.wch.IntN(len(keys))]; w.wch.IntN(4) {
	case 0:
		q.Path = pathOf(key)
	case 1:
		q.After = key
	}
	return paxos.Survey{Range: q}
}

func (l *incarnation) startSurvey(q paxos.Survey, onFindings func(*paxos.Findings)) {
	l.nextOp++
	s := &survey{on: l, op: l.nextOp, request: q, began: l.w.now, onFindings: onFindings}
	s.withoutValue = l.w.opt.omitsValue(s.op) // a feed accepts a stub from any survey
	l.w.tracef("%s starts survey %d: %+v", l.id, s.op, q)
	l.w.surveys = append(l.w.surveys, s)
	l.releases[s.op] = true
	l.do(func(out *paxos.Output) {
		l.n.Start(l.clockNow(), s.op, paxos.Request{Kind: paxos.SurveyKeys, Survey: &s.request, Learns: onFindings != nil, WithoutValue: s.withoutValue}, out)
	})
}

// endSurvey checks the result of an operation if that is a survey.
func (l *incarnation) endSurvey(r paxos.Result) {
	w := l.w
	i := slices.IndexFunc(w.surveys, func(s *survey) bool { return s.on == l && s.op == r.Op })
	if i < 0 {
		return
	}
	s := w.surveys[i]
	w.surveys = slices.Delete(w.surveys, i, i+1)
	w.tracef("%s ends survey %d: %+v", l.id, s.op, r.Findings)
	if r.Findings != nil {
		s.checkFindings(r.Findings)
	}
	if s.onFindings != nil {
		s.onFindings(r.Findings)
	}
}

// checkFindings checks each result, and that a range omits no live key.
func (s *survey) checkFindings(f *paxos.Findings) {
	w := s.on.w
	for i, r := range f.Results {
		switch r.Kind {
		case paxos.Found:
			w.stats.Surveys.Found++
		case paxos.NotFound:
			w.stats.Surveys.NotFound++
		default:
			w.stats.Surveys.Undecided++
			continue
		}
		r.Entry = w.wholeResult(f.Keys[i], r.Entry, s.withoutValue)
		s.checkResult(chainOf{f.Cluster, f.Keys[i]}, r)
		s.checkSettled(chainOf{f.Cluster, f.Keys[i]}, r)
	}
	if !s.request.IsRange() {
		return
	}
	w.stats.Surveys.Ranges++
	q, order := s.request.Range, paxos.KeyOrder(bucketPrefix)
	for _, key := range w.keys[:w.opt.Keys] {
		covered := strings.HasPrefix(pathOf(key), q.Path) && (q.After == "" || order(q.After, key) < 0) &&
			(!f.More || order(key, f.Keys[len(f.Keys)-1]) <= 0)
		switch listed := slices.Contains(f.Keys, key); {
		case listed && !covered:
			w.fail("a survey outside its range", "%s lists %s for %+v", s.on.id, key, q)
		case covered && !listed:
			s.checkResult(chainOf{f.Cluster, key}, paxos.Result{Kind: paxos.NotFound})
		}
	}
}

// checkResult checks that a result was the state of its key at some moment during the survey.
func (s *survey) checkResult(at chainOf, r paxos.Result) {
	w := s.on.w
	chosen := w.witness.chains[at]
	then := chosen.before(s.began)
	switch {
	case r.Entry.IsIntent():
		w.fail("a client received an intent", "survey %d on %s, for %s", s.op, s.on.id, at.key)
	case r.Entry != nil && !w.witness.revChosen(at, r.Entry.Rev):
		w.fail("a survey found what was not chosen", "survey %d on %s has %s for %s", s.op, s.on.id, r.Entry, at.key)
	case r.Entry != nil && then != nil && r.Entry.Rev.Less(then.Rev):
		w.fail("an outdated survey", "survey %d on %s has %s for %s, after %s", s.op, s.on.id, r.Entry, at.key, then)
	case r.Kind == paxos.NotFound && then.Live():
		isLaterErasure := func(l link) bool { return l.entry.Tombstone && then.Rev.Less(l.entry.Rev) }
		if !slices.ContainsFunc(chosen.links, isLaterErasure) {
			w.fail("an outdated survey", "survey %d on %s has nothing for %s, after %s", s.op, s.on.id, at.key, then)
		}
	}
}

// checkSettled is call.checkSettledFirst for a result of a survey.
func (s *survey) checkSettled(at chainOf, r paxos.Result) {
	c := call{w: s.on.w, key: at.key, on: s.on, op: s.op, cluster: at.cluster}
	c.checkSettledFirst(r)
}

// surveyWatched starts a survey for the reads of the feeds, as the driver does for a larger number,
// and returns the other reads.
func (l *incarnation) surveyWatched(rs []paxos.Read) (others []paxos.Read) {
	if l.w.opt.Surveys == 0 {
		return rs
	}
	var shared []paxos.Read
	var q paxos.Survey
	for _, r := range rs {
		if confirm.OwnsRead(r) {
			others = append(others, r)
		} else {
			shared, q.Keys = append(shared, r), append(q.Keys, r.Key)
		}
	}
	if len(shared) == 0 {
		return others
	}
	onFindings := func(f *paxos.Findings) {
		results := make([]paxos.Result, len(shared))
		if f != nil {
			l.w.stats.Surveys.ForWatches++
			results = f.Results
		}
		l.after(between(l.w.wch, 0, 3), func() {
			var undecided []paxos.Read
			l.do(func(out *paxos.Output) { undecided = l.watches.OnSurveyResults(l.clockNow(), shared, results, out) })
			l.getWatched(undecided)
		})
	}
	l.after(between(l.w.wch, 0, 3), func() { l.startSurvey(q, onFindings) })
	return others
}

// unfinishedSurvey describes a survey that has not ended although its node runs, or returns nil.
func (w *world) unfinishedSurvey() reason {
	for _, s := range w.surveys {
		if !s.on.dead {
			return because("survey %d on %s has not ended", s.op, s.on.id)
		}
	}
	return nil
}

// surveyed checks the clear votes in the reply to a survey, as answer does for a query.
func (x *witness) surveyed(l *incarnation, e paxos.Envelope, b paxos.Surveyed) {
	keys := b.Range.Keys
	if to := x.incarnationOf(e.To); to != nil && !b.Range.Indexed {
		keys = x.surveyedKeys[inspectOf{to.number, b.Round}]
	}
	for i, v := range b.Votes {
		if v.Kind != paxos.ClearVote {
			continue
		}
		vote := paxos.Vote{Ballot: v.Ballot, Entry: v.Entry, Own: true}
		if vote.Entry == nil {
			vote.Entry = x.entries[keyBallot{keys[i], v.Ballot}]
		}
		x.checkVote(l, epochOf{e.Cluster, e.Epoch}, keys[i], vote)
		if vote.Entry.Live() {
			x.checkTieState(l, vote.Entry.Ties, paxos.Holds)
		}
	}
}
