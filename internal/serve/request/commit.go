package request

import (
	"errors"
	"fmt"
	"strings"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/internal/store/txn"
	"github.com/paxoskv/paxoskv/term"
)

// The requests about transactions. A bucket's proposer serves them.
type (
	// Commit is {commit, Steps, Opts}. No window fences it, so a client must not repeat it after an
	// attempt whose outcome is unknown.
	Commit struct {
		Target
		Steps []bucket.Step
		// Err is set instead of Steps if there are too many steps to decode.
		Err      error
		Policy   driver.WithoutQuorum
		Why      bool
		Encoding Encoding
	}
	// PauseCommits is {pause_commits, Id, Opts}.
	PauseCommits struct{ Backup }
	// ResumeCommits is {resume_commits, Id, Opts}.
	ResumeCommits struct{ Backup }
)

// Backup is what the requests of a backup have in common. Both are idempotent.
type Backup struct {
	Target
	ID  []byte
	Why bool
}

func (Commit) toProposer() {}
func (Backup) toProposer() {}

// maxBackupIDBytes is the maximum size of the ID of a backup, in bytes.
const maxBackupIDBytes = 64

// conditionErrors are the reasons of false conditions. In the reply to a commit, their detail is
// always a key.
var conditionErrors = map[etf.Atom]error{"erased": status.ErrErased, "changed": status.ErrChanged, "not_found": status.ErrNotFound}

func parseCommit(p *parsed) (Request, error) {
	steps, err := parseSteps(p.tuple[1], p.Query.Text)
	if isBadRequest(err) {
		return nil, err
	}
	return Commit{Target: p.Target, Steps: steps, Err: err, Policy: p.Query.Policy, Why: p.Why, Encoding: p.encoding}, nil
}

func parsePauseCommits(p *parsed) (Request, error) {
	b, err := p.backup()
	return PauseCommits{b}, err
}

func parseResumeCommits(p *parsed) (Request, error) {
	b, err := p.backup()
	return ResumeCommits{b}, err
}

func (p *parsed) backup() (Backup, error) {
	id, isBinary := p.tuple[1].([]byte)
	if !isBinary || len(id) > maxBackupIDBytes {
		return Backup{}, bad("%s takes a binary of at most %d bytes, got %s", p.signature.name, maxBackupIDBytes, show(p.tuple[1]))
	}
	return Backup{p.Target, id, p.Why}, nil
}

// parseSteps decodes the steps of a commit. It returns ErrTooLarge for too many, without reading
// any of them.
func parseSteps(v any, isText bool) ([]bucket.Step, error) {
	opened, err := Opened(v)
	list, isList := opened.(etf.List)
	switch {
	case errors.Is(err, term.ErrTooLarge) || len(list) > txn.MaxSteps:
		return nil, fmt.Errorf("%w: the transaction has more than %d steps; split it", status.ErrTooLarge, txn.MaxSteps)
	case err != nil || !isList:
		return nil, bad("commit takes a list of steps, got %s", show(v))
	}
	steps := make([]bucket.Step, len(list))
	for i, element := range list {
		steps[i], err = parseStep(element)
		if err != nil {
			return nil, bad("step %d: %s", i+1, strings.TrimPrefix(err.Error(), ErrBadRequest.Error()+": "))
		}
		steps[i].Text = isText
	}
	return steps, nil
}

func parseStep(v any) (s bucket.Step, err error) {
	t, _ := tuple(v)
	name, _ := at(t, 0).(etf.Atom)
	row := rowOf(commitSteps, name)
	if row == nil || len(t) != 1+len(row.args) {
		return s, errUnknownStep(v)
	}
	s.Key = t[1]
	switch name {
	case "if_held":
		token, isInteger := Integer(t[2])
		if !isInteger || token < 0 {
			return s, bad("if_held takes a fencing token, the first element of the first rev of a tenure, got %s", show(t[2]))
		}
		s.Kind, s.Token = txn.IfHeld, uint64(token)
	case "if_rev":
		s.Kind = txn.IfRev
		if !parseRev(t[2], &s.Rev) {
			return s, bad("if_rev takes a rev, got %s", show(t[2]))
		}
	case "if_absent":
		s.Kind = txn.IfRev
	case "set":
		s.Kind, s.Value = txn.Set, t[2]
	case "create":
		o := newParsed(row)
		if err := o.readOptions(t[3]); err != nil {
			return s, err
		}
		s.Kind, s.Value, s.Ties, s.Err = txn.Create, t[2], o.Query.Ties, o.Query.Err
	case "delete":
		s.Kind = txn.Delete
	}
	return s, nil
}

// Reply returns ok, {error, {Reason, Key}} for a false condition, or another error. why adds no
// text to the reasons of conditions, because it could not be distinguished from a key.
func (r Commit) Reply(err error) etf.Term {
	if e, ok := errors.AsType[*txn.ConditionError](err); ok {
		key, _ := term.Encode(r.Steps[e.Step].Key) // the store has encoded it before
		return tagged("error", etf.Tuple{reasonOf(e.Err), r.Encoding.term(key)})
	}
	return resultWithText(err, r.Why && conditionErrors[reasonOf(err)] == nil)
}

// Reply returns {ok, Rev} with the first rev of the pause, or the error.
func (r PauseCommits) Reply(since paxos.Rev, err error) etf.Term {
	if err != nil {
		return resultWithText(err, r.Why)
	}
	return OK(rev(since))
}

// Reply returns ok, or the error.
func (r ResumeCommits) Reply(err error) etf.Term { return resultWithText(err, r.Why) }

// resultWithText is Result, with the explanation of an error if why is set.
func resultWithText(err error, why bool) etf.Term {
	if err != nil && why && !isBadRequest(err) {
		return Explained(err)
	}
	return Result(err)
}

// CommitCall returns the request for a transaction. It has OptText if a step has Text. The caller
// checks the Err of each step. FalseConditionOf reads the error of a false condition.
func CommitCall(steps []bucket.Step) Call {
	list, isText := make(etf.List, len(steps)), false
	for i := range steps {
		list[i], isText = stepTerm(&steps[i]), isText || steps[i].Text
	}
	c := change("commit", list)
	if isText {
		return c.With(OptText)
	}
	return c
}

// PauseCommitsCall returns the request that starts or renews the pause of a backup. RevOf reads the
// reply.
func PauseCommitsCall(id []byte) Call {
	return query(bucket.Proposer, "pause_commits", id)
}

// ResumeCommitsCall returns the request that ends the pause of a backup.
func ResumeCommitsCall(id []byte) Call {
	return query(bucket.Proposer, "resume_commits", id)
}

func (c Call) isAboutCommits() bool {
	s := signatureOf(c.name())
	return s != nil && s.isAboutCommits
}

// stepTerm is the inverse of parseStep.
func stepTerm(s *bucket.Step) etf.Tuple {
	switch {
	case s.Kind == txn.IfHeld:
		return tagged("if_held", s.Key, s.Token)
	case s.Kind == txn.IfRev && s.Rev.IsZero():
		return tagged("if_absent", s.Key)
	case s.Kind == txn.IfRev:
		return tagged("if_rev", s.Key, rev(s.Rev))
	case s.Kind == txn.Set:
		return tagged("set", s.Key, s.Value)
	case s.Kind == txn.Create:
		ties := etf.List{}
		for _, o := range Options(bucket.Query{Ties: s.Ties}) {
			ties = append(ties, o.Term())
		}
		return tagged("create", s.Key, s.Value, ties)
	}
	return tagged("delete", s.Key)
}

// FalseCondition is the reply {error, {Reason, Key}} to a CommitCall.
type FalseCondition struct {
	// Reason is erased, changed or not_found.
	Reason etf.Atom
	// Key is the decoded key, and Step is the position of the first step with that key.
	Key  any
	Step int
}

// Err returns ErrErased, ErrChanged or ErrNotFound.
func (c FalseCondition) Err() error { return conditionErrors[c.Reason] }

// FalseConditionOf returns the false condition in an error of Call.Read. ok is false for any other
// error.
func FalseConditionOf(err error) (_ FalseCondition, ok bool) {
	f, ok := errors.AsType[*Failure](err)
	if !ok || f.condition == nil {
		return FalseCondition{}, false
	}
	return *f.condition, true
}

// commitFailure converts the Reason of {error, Reason} in the reply to a request about
// transactions.
func (c Call) commitFailure(r *reader, reason any) *Failure {
	name, detail := r.tagged(reason)
	if c.name() != "commit" || conditionErrors[name] == nil || len(detail) != 1 {
		f := failureOf(as[any](r, reason))
		f.lacksCommits = rejectedWith(f, "expected {put")
		return f
	}
	key := as[any](r, detail[0])
	step := stepWithKey(Elements(c.head[1]), key)
	if step < 0 && r.err == nil {
		r.err = fmt.Errorf("the transaction has no step with the key %s", show(key))
	}
	return &Failure{Reason: name, Detail: key, condition: &FalseCondition{name, key, step}}
}

// stepWithKey returns the position of the first result of stepTerm with a key, or -1.
func stepWithKey(steps []etf.Term, key any) int {
	wanted, _ := term.Key(key) // it has been decoded
	for i, step := range steps {
		if k, err := term.Key(Elements(step)[1]); err == nil && string(k) == string(wanted) {
			return i
		}
	}
	return -1
}
