package web

import (
	"unicode/utf8"

	"github.com/paxoskv/paxoskv/internal/base/termfmt"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/watch"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/term"
)

// textEntry is a text key with its entry, or what an event or a response has of those.
type textEntry struct {
	// Event repeats the name of an event, because generated clients pass on only its data.
	Event string  `json:"event,omitempty"`
	Key   *string `json:"key,omitempty"`
	// Value is a binary in UTF-8, Bytes any other binary, and Term any other term in Erlang syntax.
	// A term that identifies a holder also has its holderText in Value.
	Value *string    `json:"value,omitempty"`
	Bytes base64Text `json:"value_base64,omitempty"`
	Term  string     `json:"value_term,omitempty"`
	Rev   string     `json:"rev,omitempty"`
	// Token is the fencing token of the entry's tenure.
	Token uint64 `json:"token,omitempty"`
	// Ties is set only by writeTextEntry, and in a listing with the parameter ties.
	Ties []string `json:"ties,omitempty"`
}

// size returns the bytes of the values that are no part of the stored entry.
func (t textEntry) size() int {
	if t.Term != "" && t.Value != nil {
		return len(t.Term) + len(*t.Value)
	}
	return len(t.Term)
}

// textOfKey returns the content of a key that bucket.TextKeys selects.
func textOfKey(k paxos.Key) string { return string(bucket.TermOf(k)[sequenceHeaderBytes:]) }

// withoutValue returns the textEntry of a live entry, without its value.
func withoutValue(key string, e *paxos.Entry) textEntry {
	return textEntry{Key: &key, Rev: e.Rev.String(), Token: e.Since().Counter}
}

// textEntryOf returns the textEntry of a live entry.
func textEntryOf(key string, e *paxos.Entry) textEntry {
	t := withoutValue(key, e)
	content, isBinary := binaryOf(e.Value)
	switch {
	case isBinary && utf8.ValidString(content):
		t.Value = &content
	case isBinary:
		t.Bytes = base64Text(content)
	default:
		t.Term = term.FormatStrict(term.Raw(e.Value))
		if text, ok := holderText(e); ok {
			t.Value = &text
		}
	}
	return t
}

// formatTextEntries is textEntryOf for each live entry, within the budgets. A binary is not copied,
// so only the other terms count.
func (a *account) formatTextEntries(entries ...watch.Event) ([]textEntry, error) {
	termBytes := 0
	for _, e := range entries {
		if !termfmt.IsBinary(e.Entry.Value) {
			termBytes += len(e.Entry.Value)
		}
	}
	texts := make([]textEntry, len(entries))
	err := a.format(termBytes, func() (size int) {
		for i, e := range entries {
			texts[i] = textEntryOf(textOfKey(e.Key), e.Entry)
			size += texts[i].size()
		}
		return size
	})
	return texts, err
}

// textChangeOf is changeOf for a watch of text keys.
func (a *account) textChangeOf(b *bucket.Bucket, e watch.Event) (any, error) {
	t := textEntry{Event: e.Kind.String()}
	if e.Kind == watch.Chosen {
		if _, err := a.shareEvent(b, bucket.TermOf(e.Key), e.Entry); err != nil {
			return nil, err
		}
		chosen, err := a.formatTextEntries(e)
		chosen[0].Event = t.Event
		return chosen[0], err
	}
	if len(e.Key) > 0 {
		t.Key = new(textOfKey(e.Key))
	}
	if !e.Rev.IsZero() {
		t.Rev = e.Rev.String()
	}
	return t, nil
}
