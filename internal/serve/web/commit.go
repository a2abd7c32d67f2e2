package web

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/serve/access"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/internal/store/coord"
	"github.com/paxoskv/paxoskv/internal/store/txn"
)

func serveCommit(w http.ResponseWriter, r *http.Request, p *params) error {
	b, hasTerms := p.bucketWithSomeWrites(), p.flag("terms")
	if hasTerms {
		b = p.bucket()
	}
	p.rejectConditions()
	if p.err != nil {
		return p.err
	}
	body, _, err := p.account.readBody(w, r, p.store.Driver.Limits().Value)
	if err != nil {
		return err
	}
	needed := writeFactor * len(body)
	sent, err := p.decodeSteps(body)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(r.Context(), p.timeout())
	defer cancel()
	steps := make([]bucket.Step, len(sent))
	for i := range sent {
		steps[i], err = p.convertStep(ctx, b, &sent[i], hasTerms)
		if err != nil {
			return fmt.Errorf("step %d: %w", i+1, err)
		}
		needed += replyBytes(b, steps[i].Key)
	}
	if _, err := p.account.reserve(p.account.entries, needed); err != nil {
		return err
	}
	err = bucket.Commit(ctx, b, steps, driver.Retry)
	if e, isFalse := errors.AsType[*txn.ConditionError](err); isFalse {
		return falseCondition{*sent[e.Step].Key, e.Err}
	}
	if err == nil {
		w.WriteHeader(http.StatusNoContent)
	}
	for i := 0; i < len(sent) && !hasTerms; i++ {
		err = withTextKey(err, *sent[i].Key)
	}
	return err
}

// convertStep authorizes a step, and returns it as the store takes it.
func (p *params) convertStep(ctx context.Context, b *bucket.Bucket, s *jsonStep, hasTerms bool) (bucket.Step, error) {
	step, err := s.withoutData()
	if err != nil {
		return step, err
	}
	needed := access.Right{Level: access.Read, Scope: access.Scope{Bucket: p.bucketName(), Prefix: *s.Key}}
	if step.Kind.Writes() {
		needed.Level = access.Write
	}
	if err := p.require(p.request, needed); err != nil {
		return step, err
	}
	step.Key, step.Value, step.Text = []byte(*s.Key), s.Bytes, !hasTerms
	if s.Value != nil {
		step.Value = []byte(*s.Value)
	}
	if hasTerms {
		step.Key = p.parseTerm("key", *s.Key)
	}
	if hasTerms && s.Value != nil {
		step.Value = p.parseTerm("value", *s.Value)
	}
	if p.err != nil {
		return step, p.err
	}
	if s.Session != nil {
		session, err := p.findSession(ctx, coord.FindSession, b, *s.Session)
		if err != nil {
			return step, err
		}
		step.Tie(session.Tie())
	}
	return step, nil
}

// falseCondition is the error of a transaction whose condition on a key is false.
type falseCondition struct {
	key   string
	cause error
}

func (e falseCondition) Error() string {
	return fmt.Sprintf("the condition on the key %.300q is false, so no value was changed: %v", e.key, e.cause)
}

func (e falseCondition) Unwrap() error { return e.cause }
