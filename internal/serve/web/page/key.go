package page

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/serve/report"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/internal/store/coord"
	"github.com/paxoskv/paxoskv/term"
)

// lookupResult is the response to a key lookup, across all buckets of the node.
type lookupResult struct {
	Error   string         `json:"error"` // why there is nothing to show
	Answers []bucketResult `json:"answers"`
	// AsText reports that the input was no term with an entry, and that Answers describe the text
	// key.
	AsText bool `json:"asText"`
}

// bucketResult is the state of the key in one bucket.
type bucketResult struct {
	Bucket string `json:"bucket"`
	// Value is empty if the key has no live entry, for example if the members store only a
	// tombstone.
	Value string `json:"value"`
	// Text is the result of report.FormatText for the value.
	Text string          `json:"text"`
	Rev  ballot          `json:"rev"`
	Ties [][]report.Part `json:"ties"`
	// Mutable reports that the key was put as mutable. Since is the rev from which swaps have led
	// to Rev, if any.
	Mutable bool   `json:"mutable"`
	Since   ballot `json:"since"`
	// Unsure explains why Value may be stale, or is unknown; "" if it is current.
	Unsure  string        `json:"unsure"`
	Members []memberState `json:"members"`
}

// memberState is the acceptor state of one member for the key.
type memberState struct {
	Node     string `json:"node"`
	Answered bool   `json:"answered"`
	Promised ballot `json:"promised"`
	Accepted ballot `json:"accepted"`
	Holds    string `json:"holds"`
	// Ties is the member's tie state for the entry: holds, suspect or gone.
	Ties string `json:"ties"`
}

// ballot is the JSON form of a paxos.Ballot. Counter is a string because JavaScript rounds large
// integers; "" for the zero ballot.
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

// lookupTimeout bounds a key lookup.
const lookupTimeout = 2 * time.Second

// serveKey looks up the key in the query parameter "term": an Erlang term, a session, or else a
// text key.
func (p *page) serveKey(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Cache-Control", "no-store")
	ctx, cancel := context.WithTimeout(r.Context(), lookupTimeout)
	defer cancel()
	_, _ = w.Write(encode(p.lookUp(ctx, r.URL.Query().Get("term")))) // the client may have disconnected
}

func (p *page) lookUp(ctx context.Context, text string) lookupResult {
	var asTerm lookupResult
	k, err := term.ParseStrict(text)
	if session, ok := report.ParseSession(text); ok {
		k, err = session, nil
	}
	if err == nil {
		asTerm = p.lookUpKey(ctx, k)
	}
	if len(asTerm.Answers) > 0 {
		return asTerm
	}
	asText := p.lookUpKey(ctx, []byte(text))
	switch {
	case len(asText.Answers) > 0:
		asText.AsText = true
	case err == nil:
		return asTerm
	default:
		asText.Error += " The input was read as text, because it is not an Erlang term: " + strings.TrimPrefix(err.Error(), "term: ") + "."
	}
	return asText
}

func (p *page) lookUpKey(ctx context.Context, k any) lookupResult {
	buckets := p.store.Buckets()
	answers := make([]*bucketResult, len(buckets))
	errs := make([]error, len(buckets))
	var all sync.WaitGroup
	for i, b := range buckets {
		all.Go(func() { answers[i], errs[i] = lookUpInBucket(ctx, b, k) })
	}
	all.Wait()
	h := lookupResult{Answers: []bucketResult{}}
	for _, a := range answers {
		if a != nil {
			h.Answers = append(h.Answers, *a)
		}
	}
	if len(h.Answers) == 0 {
		shown, _ := report.Truncate(term.FormatStrict(k))
		if coord.IsSessionKey(k) {
			encoded, _ := term.Key(k) // an invalid key is shown as undecodable
			shown, _ = report.FormatKey(encoded)
		}
		h.Error = explainAbsence(shown, cmp.Or(errs...))
	}
	return h
}

// explainAbsence returns the text for a key that no responding member has. err is why a bucket
// could not be read.
func explainAbsence(key string, err error) string {
	switch {
	case err == nil:
		return "No bucket has the key " + key + "."
	case errors.Is(err, status.ErrNoQuorum):
		return "There is no quorum, so it is unknown whether the key " + key + " exists. No responding member has it."
	}
	return "Cannot determine whether the key " + key + " exists: " + err.Error() + "."
}

// lookUpInBucket returns the state of key in b, or nil if no responding member has a record of it.
// The error is set if that absence is not confirmed by a quorum.
func lookUpInBucket(ctx context.Context, b *bucket.Bucket, key any) (*bucketResult, error) {
	f := &bucketResult{Bucket: b.Name(), Ties: [][]report.Part{}, Members: []memberState{}}
	d, err := bucket.Describe(ctx, b, key)
	if err != nil {
		return nil, err
	}
	holds := false
	for _, v := range d.Members {
		f.Members = append(f.Members, memberOf(v))
		holds = holds || v.Entry != nil
	}
	if d.NoQuorum && d.Found {
		f.Unsure = "There is no quorum, so the value may be stale. It is the last one that this node learned."
	}
	switch {
	case d.Found:
		encoded, _ := term.Key(key) // Describe has checked it
		f.Value = report.FormatValue(encoded, &d.Entry)
		f.Text = report.FormatText(d.Value)
		f.Rev, f.Mutable = ballotOf(d.Rev), bucket.IsMutable(d.Ties)
		f.Ties = report.TiesOf(slices.DeleteFunc(slices.Clone(d.Ties), func(tie paxos.Tie) bool { return tie.IsMutable() }))
		if d.Since() != d.Rev {
			f.Since = ballotOf(d.Since())
		}
	case !holds:
		return nil, d.ReadErr
	case d.ReadErr != nil:
		f.Unsure = "Cannot read the key: " + d.ReadErr.Error() + "."
	}
	return f, nil
}

// stateLabels are the texts of the column "holds".
var stateLabels = map[bucket.RecordState]string{bucket.Nothing: "nothing", bucket.Erased: "erased", bucket.Live: "the value"}

func memberOf(v bucket.Member) memberState {
	m := memberState{Node: v.Node, Answered: v.State != bucket.NoAnswer, Promised: ballotOf(v.Promised),
		Accepted: ballotOf(v.Accepted), Holds: stateLabels[v.State]}
	if v.Provisional {
		m.Holds += ", provisionally"
	}
	if v.State == bucket.Live && len(v.Entry.Ties) > 0 {
		m.Ties = v.TieState
	}
	return m
}
