package page

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/paxoskv/paxoskv/actors/acceptor"
	"github.com/paxoskv/paxoskv/actors/learner"
	"github.com/paxoskv/paxoskv/internal/changes"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/store"
	"github.com/paxoskv/paxoskv/term"
)

// held is what the buckets of the node have under one key.
type lookupResult struct {
	Error   string         `json:"error"` // why there is nothing to show
	Answers []bucketResult `json:"answers"`
}

// found is what one bucket has.
type bucketResult struct {
	Bucket string `json:"bucket"`
	// Value is empty where the members hold nothing but the mark of an erasure.
	Value string           `json:"value"`
	Rev   ballot           `json:"rev"`
	Ties  [][]changes.Part `json:"ties"`
	// Unsure is why the key may hold something else by now.
	Unsure  string        `json:"unsure"`
	Members []memberState `json:"members"`
}

// member is what one member holds.
type memberState struct {
	Node     string `json:"node"`
	Answered bool   `json:"answered"`
	Promised ballot `json:"promised"`
	Accepted ballot `json:"accepted"`
	Holds    string `json:"holds"`
	// Ties is what it knows of what the value is tied to.
	Ties string `json:"ties"`
}

// ballot is a paxos.Ballot. Its counter is a text, since JavaScript rounds large numbers;
// "" for no ballot.
type ballot struct {
	Counter string `json:"counter"`
	Node    string `json:"node"`
}

func ballotOf(b paxos.Ballot) ballot {
	if b.IsZero() {
		return ballot{}
	}
	return ballot{fmt.Sprint(b.Counter), b.Proposer.Name}
}

// lookupTime bounds a look at a key.
const lookupTimeout = 2 * time.Second

// key answers what is known of the key that the query names, as an Erlang term.
func (p *page) serveKey(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Cache-Control", "no-store")
	ctx, cancel := context.WithTimeout(r.Context(), lookupTimeout)
	defer cancel()
	_, _ = w.Write(encode(p.lookUp(ctx, r.URL.Query().Get("term")))) // who asked may be gone
}

func (p *page) lookUp(ctx context.Context, text string) lookupResult {
	k, err := term.Parse(text)
	if err != nil {
		return lookupResult{Error: "This is not an Erlang term: " + strings.TrimPrefix(err.Error(), "term: ") + "."}
	}
	buckets := p.store.Buckets()
	answers := make([]*bucketResult, len(buckets))
	var all sync.WaitGroup
	for i, b := range buckets {
		all.Go(func() { answers[i] = lookUpInBucket(ctx, b, k) })
	}
	all.Wait()
	h := lookupResult{Answers: []bucketResult{}}
	for _, a := range answers {
		if a != nil {
			h.Answers = append(h.Answers, *a)
		}
	}
	if len(h.Answers) == 0 {
		shown, _ := changes.Truncate(term.Format(k))
		h.Error = fmt.Sprintf("No bucket holds %s.", shown)
		if !p.store.Serves() {
			h.Error = "There is no quorum, and no member that answers holds " + shown + "."
		}
	}
	return h
}

// lookIn looks into one bucket; nil where it has nothing.
func lookUpInBucket(ctx context.Context, b *store.Bucket, key any) *bucketResult {
	f := &bucketResult{Bucket: b.Name(), Ties: [][]changes.Part{}, Members: []memberState{}}
	votes, err := acceptor.Inspect(ctx, b, key)
	if err != nil {
		return nil
	}
	holds := false
	for _, v := range votes {
		f.Members = append(f.Members, memberOf(v))
		holds = holds || v.Vote.Entry != nil
	}
	a, unsure, err := learner.Look(ctx, b, key)
	if unsure {
		f.Unsure = "Without a quorum nobody can say what the key holds now. This is what this node learned last."
	}
	switch {
	case err == nil:
		f.Value, _ = changes.Format([]byte(a.Value))
		f.Rev, f.Ties = ballotOf(a.Rev), changes.TiesOf(a.Ties)
	case !holds:
		return nil
	case !errors.Is(err, store.ErrNotFound):
		f.Unsure = "It cannot be read now: " + err.Error() + "."
	}
	return f
}

func memberOf(v store.MemberVote) memberState {
	m := memberState{Node: v.Node, Answered: v.Answered}
	if !v.Answered {
		return m
	}
	m.Promised, m.Accepted, m.Holds = ballotOf(v.Promised), ballotOf(v.Vote.Ballot), "nothing"
	if e := v.Vote.Entry; e.Live() {
		m.Holds = "the value"
		if len(e.Ties) > 0 {
			m.Ties = v.Vote.Tie.String()
		}
	} else if e != nil {
		m.Holds = "erased"
	}
	return m
}
