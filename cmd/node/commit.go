package main

import (
	"context"
	"fmt"
	"strconv"

	"github.com/ergo-services/ergo/etf"
	"github.com/spf13/cobra"

	"github.com/paxoskv/paxoskv/cmd/node/config"
	"github.com/paxoskv/paxoskv/internal/base/typed"
	"github.com/paxoskv/paxoskv/internal/serve/request"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/internal/store/txn"
)

const commitHelp = `
Applies all writes among the steps at one moment at which all conditions hold, or none of them. A STEP is one of:

  if-held KEY TOKEN            the holder with this fencing token still has KEY
  if-rev KEY REV               KEY still has this rev
  if-absent KEY                KEY has no value
  set KEY VALUE                replace the value and keep the ties, or create a mutable key
  create KEY VALUE [ttl TIME]  create a key that has no value
  delete KEY                   erase KEY if it has a value

Put -- before the steps if a key or value begins with a hyphen.
`

func commitCommand(s *session) *cobra.Command {
	a := s.newRemoteCommand("term", "result")
	c := keyCommand(a, "commit STEP...", "change several keys atomically, or only while holding a lock",
		commitHelp+"\n  paxoskv commit if-absent old set from 90 set to 110", func(ctx context.Context, args []string) error {
			parse := func(word string) (any, error) {
				terms, err := s.parseTerms([]string{word})
				if err != nil {
					return nil, err
				}
				return terms[0], nil
			}
			if err := a.commit(ctx, stepReader{words: args, key: parse, value: parse}); err != nil {
				return err
			}
			return a.print.printOne(etf.Atom("ok"), "ok")
		})
	c.SuggestFor, c.ValidArgsFunction = []string{"txn", "transaction", "multi"}, cobra.NoFileCompletions
	a.addNoQuorumFlag(c)
	return c
}

func kvCommitCommand(s *session) *cobra.Command {
	a := s.newRemoteCommand("term")
	c := textCommand(a, "commit STEP...", "change several keys atomically, or only while holding a lock",
		commitHelp+"\n  paxoskv kv commit set app/version 2 delete app/draft", func(ctx context.Context, args []string) error {
			return s.confirm(a.commit(ctx, stepReader{words: args, isText: true,
				key:   func(word string) (any, error) { return textKey(word) },
				value: func(word string) (any, error) { return []byte(word), nil }}))
		})
	a.addNoQuorumFlag(c)
	return c
}

// commit runs the transaction that r reads, and does not repeat it.
func (a *remoteCommand) commit(ctx context.Context, r stepReader) error {
	var steps []bucket.Step
	var keys []string
	for len(r.words) > 0 {
		step, key, err := r.next()
		if err != nil {
			return fmt.Errorf("step %d: %w", len(steps)+1, err)
		}
		steps, keys = append(steps, step), append(keys, key)
	}
	err := a.Commit(ctx, steps)
	if c, isFalse := request.FalseConditionOf(err); isFalse {
		return outcome{status: outcomes[c.Reason].status, reason: c.Reason,
			text: fmt.Sprintf("the condition on the key %.300q is false, so no value was changed: %s", keys[c.Step], falseConditions[c.Reason])}
	}
	if request.ReasonOf(err) == "indeterminate" {
		return indeterminate("the outcome is unknown: the transaction may have committed, or may still" + repeatAdvice)
	}
	return err
}

// falseConditions explains the reasons of false conditions.
var falseConditions = map[etf.Atom]string{
	"erased":    "the key was erased, or has another holder",
	"not_found": "the key has no value",
	"changed":   "the key has another entry",
}

// stepForms has the kind of each step, and the words that follow its key.
var stepForms = map[string]struct {
	kind     txn.Kind
	argument string
}{
	"if-held":   {txn.IfHeld, "TOKEN"},
	"if-rev":    {txn.IfRev, "REV"},
	"if-absent": {txn.IfRev, ""},
	"set":       {txn.Set, "VALUE"},
	"create":    {txn.Create, "VALUE"},
	"delete":    {txn.Delete, ""},
}

// stepReader parses the arguments of a commit.
type stepReader struct {
	// words are the arguments that have not been read.
	words      []string
	key, value func(string) (any, error)
	isText     bool
}

// take returns the next word, which the usage calls name.
func (r *stepReader) take(name string) (word string, err error) {
	if len(r.words) == 0 {
		return "", fmt.Errorf("%w: %s is missing", config.ErrUsage, name)
	}
	word, r.words = r.words[0], r.words[1:]
	return word, nil
}

// next reads a step, and also returns its key as it was typed.
func (r *stepReader) next() (s bucket.Step, key string, err error) {
	name, _ := r.take("STEP")
	form, isKnown := stepForms[name]
	if !isKnown {
		return s, "", fmt.Errorf("%w: expected if-held, if-rev, if-absent, set, create or delete, got %.80q", config.ErrUsage, name)
	}
	s.Kind, s.Text = form.kind, r.isText
	if key, err = r.take("KEY"); err == nil {
		s.Key, err = r.key(key)
	}
	if err == nil && form.argument != "" {
		err = r.readArgument(&s, form.argument)
	}
	if err == nil && s.Kind == txn.Create && len(r.words) > 0 && r.words[0] == "ttl" {
		r.words = r.words[1:]
		err = r.readArgument(&s, "TIME")
	}
	return s, key, err
}

// readArgument reads the word that the usage calls name.
func (r *stepReader) readArgument(s *bucket.Step, name string) error {
	word, err := r.take(name)
	if err != nil {
		return err
	}
	switch name {
	case "VALUE":
		s.Value, err = r.value(word)
		return err
	case "TOKEN":
		s.Token, err = strconv.ParseUint(typed.Value(word), 10, 64)
	case "REV":
		s.Rev, err = parseRev(word)
	case "TIME":
		ttl, ttlErr := typed.Duration(typed.Value(word))
		s.Expire(bucket.After(ttl))
		err = ttlErr
	}
	if err != nil {
		return fmt.Errorf("%w: %s is invalid: %.300v", config.ErrUsage, name, err)
	}
	return nil
}
