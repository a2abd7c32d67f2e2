package web

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/base/typed"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/internal/store/txn"
)

// jsonStep is one element of the body of a commit. Fields that it omits are nil.
type jsonStep struct {
	Op      string       `json:"op"`
	Key     *string      `json:"key"`
	Token   *json.Number `json:"token"`
	Rev     *string      `json:"rev"`
	Value   *string      `json:"value"`
	Bytes   []byte       `json:"value_base64"`
	TTL     *string      `json:"ttl"`
	Session *string      `json:"session"`
}

// stepForms has the kind of each op, and the sets of fields that it takes beside op and key.
var stepForms = map[string]struct {
	kind   txn.Kind
	fields []string
}{
	"if_held":   {txn.IfHeld, []string{"token"}},
	"if_rev":    {txn.IfRev, []string{"rev"}},
	"if_absent": {txn.IfRev, []string{""}},
	"set":       {txn.Set, []string{"value"}},
	"create":    {txn.Create, []string{"value", "value and ttl", "value and session"}},
	"delete":    {txn.Delete, []string{""}},
}

// decodeSteps decodes the body of a commit. It stops at the first step beyond the limit.
func (p *params) decodeSteps(body []byte) (steps []jsonStep, err error) {
	body = bytes.TrimPrefix(body, []byte("\uFEFF"))
	if err := checkUnicode(p.request.Header, body); err != nil {
		return nil, err
	}
	if _, err := p.account.reserve(p.account.entries, writeFactor*len(body)); err != nil {
		return nil, err
	}
	d := json.NewDecoder(bytes.NewReader(body))
	d.DisallowUnknownFields()
	if start, _ := d.Token(); start != json.Delim('[') {
		return nil, badRequest(`the body must be a JSON array of steps, such as [{"op":"set","key":"k","value":"v"}]`)
	}
	for d.More() {
		if len(steps) == txn.MaxSteps {
			return nil, fmt.Errorf("%w: the transaction has more than %d steps; split it", status.ErrTooLarge, txn.MaxSteps)
		}
		var s jsonStep
		if err := d.Decode(&s); err != nil {
			return nil, badRequest("step %d is invalid: %.300v; keys and values must be JSON strings", len(steps)+1, err)
		}
		steps = append(steps, s)
	}
	_, endErr := d.Token()
	if _, err := d.Token(); endErr != nil || err != io.EOF {
		return nil, badRequest("the body must end with the ] of its array")
	}
	return steps, nil
}

// checkUnicode rejects the JSON that package json would silently change: invalid UTF-8, and escapes
// of unpaired surrogates.
func checkUnicode(h http.Header, body []byte) error {
	if err := checkCharset(h, body); err != nil {
		return err
	}
	if !utf8.Valid(body) || hasUnpairedSurrogate(body) {
		return badRequest("the body is not valid Unicode in UTF-8: send other bytes as value_base64")
	}
	return nil
}

func hasUnpairedSurrogate(text []byte) bool {
	escaped := func(at int) rune { // the character of a \uXXXX, or 0
		if at+6 > len(text) || text[at] != '\\' || text[at+1] != 'u' {
			return 0
		}
		n, _ := strconv.ParseUint(string(text[at+2:at+6]), 16, 16) // the decoder reports a malformed escape
		return rune(n)
	}
	for i := 0; i < len(text); i++ {
		if text[i] != '\\' {
			continue
		}
		if first := escaped(i); utf16.IsSurrogate(first) {
			if utf16.DecodeRune(first, escaped(i+6)) == utf8.RuneError {
				return true
			}
			i += 6
		}
		i++ // the next character belongs to the escape
	}
	return false
}

// fields returns the names of the fields that s has beside op and key, as in stepForms.
func (s *jsonStep) fields() string {
	var names []string
	for _, f := range []struct {
		name  string
		isSet bool
	}{
		{"token", s.Token != nil}, {"rev", s.Rev != nil}, {"value", s.Value != nil}, {"value", s.Bytes != nil},
		{"ttl", s.TTL != nil}, {"session", s.Session != nil},
	} {
		if f.isSet {
			names = append(names, f.name)
		}
	}
	return strings.Join(names, " and ")
}

// withoutData checks the form of s, and converts it except for its key, value and session.
func (s *jsonStep) withoutData() (step bucket.Step, err error) {
	form, isKnown := stepForms[s.Op]
	step.Kind = form.kind
	switch {
	case !isKnown:
		return step, badRequest("op must be if_held, if_rev, if_absent, set, create or delete, not %.40q", s.Op)
	case s.Key == nil || *s.Key == "":
		return step, badRequest("the key is missing")
	case !slices.Contains(form.fields, s.fields()):
		return step, badRequest("beside op and key, %s takes %s, but has %s", s.Op,
			cmp.Or(strings.Join(form.fields, ", or "), "nothing"), cmp.Or(s.fields(), "nothing"))
	case s.Token != nil:
		step.Token, err = strconv.ParseUint(s.Token.String(), 10, 64)
	case s.Rev != nil:
		step.Rev, err = parseRev(*s.Rev)
	case s.TTL != nil:
		ttl, ttlErr := typed.Duration(*s.TTL)
		step.Expire(bucket.After(ttl))
		err = ttlErr
	}
	if err != nil {
		return step, badRequest("%s is invalid: %.300v", strings.TrimPrefix(s.fields(), "value and "), err)
	}
	return step, nil
}
