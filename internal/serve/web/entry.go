package web

import (
	"strings"
	"unicode/utf8"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/base/termfmt"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/internal/store/coord"
	"github.com/paxoskv/paxoskv/term"
)

// keyEntry is a key with its live entry. Terms are in Erlang syntax.
type keyEntry struct {
	Key   string   `json:"key"`
	Value string   `json:"value"`
	Text  *string  `json:"text,omitempty"`
	Rev   string   `json:"rev"`
	Since string   `json:"since"`
	Ties  []string `json:"ties"`
}

// keyEntryOf formats a key and its entry, which may be nil or lack its value.
func keyEntryOf(key term.Raw, e *paxos.Entry) keyEntry {
	k := keyEntry{Key: term.FormatStrict(key)}
	if e == nil {
		return k
	}
	k.Rev, k.Since, k.Ties = e.Rev.String(), e.Since().String(), tiesOf(e.Ties)
	if e.Value != "" {
		k.Value, k.Text = term.FormatStrict(term.Raw(e.Value)), textOf(e.Value)
	}
	return k
}

// size returns the bytes of the texts.
func (k keyEntry) size() int {
	n := len(k.Key) + len(k.Value) + len(k.Rev) + len(k.Since)
	if k.Text != nil && !strings.HasPrefix(k.Value, "<<") { // the text of a binary is a part of its entry
		n += len(*k.Text)
	}
	for _, tie := range k.Ties {
		n += len(tie)
	}
	return n
}

// formatEntry is keyEntryOf within the budgets.
func (a *account) formatEntry(key term.Raw, e *paxos.Entry) (k keyEntry, err error) {
	err = a.format(len(key)+e.Weight(), func() int {
		k = keyEntryOf(key, e)
		return k.size()
	})
	return k, err
}

// Sizes in the external term format. The header of a value includes the version, the tag and the
// length.
const (
	sequenceHeaderBytes, smallTupleHeaderBytes = 6, 3
	intBytes, smallIntBytes                    = 5, 2
)

// binaryOf returns the content of a value that is a binary, without a copy.
func binaryOf(v paxos.Value) (content string, ok bool) {
	if len(v) < sequenceHeaderBytes || v[1] != termfmt.TagBinary {
		return "", false
	}
	return string(v[sequenceHeaderBytes:]), true
}

// integersOf decodes a list or tuple of integers of up to 32 bits, such as a string, and returns
// nil for any other uncompressed value. Only those can be text or bytes, and others may take far
// more memory.
func integersOf(v paxos.Value) any {
	var rest paxos.Value
	switch v[1] {
	case termfmt.TagNil, termfmt.TagString, termfmt.TagCompressed:
	case termfmt.TagSmallTuple:
		rest = v[smallTupleHeaderBytes:]
	case termfmt.TagList, termfmt.TagLargeTuple:
		rest = v[sequenceHeaderBytes:]
	default:
		return nil
	}
	for len(rest) > 1 { // the tail of a list has one byte
		switch rest[0] {
		case termfmt.TagSmallInt:
			rest = rest[smallIntBytes:]
		case termfmt.TagInt:
			rest = rest[intBytes:]
		default:
			return nil
		}
	}
	decoded, _ := term.Decode([]byte(v)) // the store has validated it
	return decoded
}

// textOf returns the content of a value that is a binary in UTF-8, or a string without control
// characters, and otherwise nil. It saves a client the parsing of Erlang syntax.
func textOf(v paxos.Value) *string {
	text, ok := binaryOf(v)
	if ok {
		ok = utf8.ValidString(text)
	} else {
		text, ok = term.UTF8Text(integersOf(v))
		ok = ok && text != "" && !strings.ContainsFunc(text, isControl)
	}
	if !ok {
		return nil
	}
	return &text
}

// tiesOf returns a description of each tie.
func tiesOf(gs []paxos.Tie) (texts []string) {
	pids, nodes, keys, until := bucket.TiedTo(gs)
	for _, p := range pids {
		texts = append(texts, "process "+term.FormatStrict(p)+" on "+string(p.Node))
	}
	for _, n := range nodes {
		texts = append(texts, "node "+term.FormatStrict(etf.Atom(n)))
	}
	for _, k := range keys {
		texts = append(texts, "key "+term.FormatStrict(k))
	}
	if bucket.IsMutable(gs) {
		texts = append(texts, "mutable")
	}
	if !until.IsZero() {
		texts = append(texts, coord.DescribeDeadline(until))
	}
	return texts
}
