package report

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/base/termfmt"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/watch"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/internal/store/coord"
	"github.com/paxoskv/paxoskv/term"
)

// Change describes one key that was chosen or erased.
type Change struct {
	// Kind is "chosen", "erased", or "more" for a gap in which changes were not recorded.
	Kind   string `json:"kind" etf:"kind"`
	At     int64  `json:"at" etf:"at"`
	Bucket string `json:"bucket" etf:"bucket"`
	Key    string `json:"key" etf:"key"`
	// Whole reports that Key is not truncated and can be used for a lookup.
	Whole bool   `json:"whole" etf:"whole"`
	Value string `json:"value" etf:"value"`
	// KeyText and ValueText are the results of FormatText. Nodes of release 0.3 and earlier send
	// neither.
	KeyText   string `json:"keyText,omitempty" etf:"key_text"`
	ValueText string `json:"valueText,omitempty" etf:"value_text"`
	Why       []Part `json:"why" etf:"why"`
	// Subject and Event describe the change of an internal key, such as that of an alarm. Nodes of
	// release 0.6 and earlier send neither.
	Subject string `json:"subject,omitempty" etf:"subject"`
	Event   []Part `json:"event,omitempty" etf:"event"`
	// By is the node that proposed the entry, and Rev is the entry's revision.
	By  string `json:"by" etf:"by"`
	Rev string `json:"rev" etf:"rev"`
}

// ChangeBatch is a node's most recent changes, with the total number of changes that the node has
// recorded.
type ChangeBatch struct {
	Total   uint64   `etf:"total"`
	Changes []Change `etf:"changes"`
}

// ChangesSince returns the retained changes that follow position after in the store's history.
func ChangesSince(s *bucket.Store, after uint64) ChangeBatch {
	past, total := s.History(after)
	n := ChangeBatch{Total: total, Changes: make([]Change, len(past))}
	for i := range past {
		c := changeOf(past[i])
		if subject, event := describeEvent(past[i], c.Why); subject != "" {
			c.Subject, c.Event = subject, event
		}
		n.Changes[i] = c
	}
	return n
}

func changeOf(p bucket.Change) Change {
	c := Change{Kind: p.Kind.String(), At: p.At.UnixMilli(), Bucket: p.Bucket}
	if p.Kind == watch.Missed {
		c.Kind = "more"
		return c
	}
	c.By, c.Rev = p.Rev.Proposer.Name, p.Rev.String()
	c.Key, c.Whole = FormatKey(bucket.TermOf(p.Key))
	c.KeyText = FormatText(bucket.TermOf(p.Key))
	if p.Kind == watch.Erased {
		c.Why = describeErasure(p.Ended, p.Lost)
		if p.Requested {
			c.Why = []Part{text("it was deleted")}
		}
		return c
	}
	value := []byte(p.Entry.Value)
	c.Value = FormatValue(bucket.TermOf(p.Key), p.Entry)
	c.ValueText = FormatText(value)
	if len(value) < p.Size { // the history omits large values
		c.Value, c.ValueText = fmt.Sprintf("%d KiB", max(p.Size>>10, 1)), ""
	}
	c.Why = describeLifetime(p.Entry.Ties, value)
	if p.Requested {
		c.Why = append([]Part{text("updated, ")}, c.Why...)
	}
	return c
}

// Part is a fragment of a description, with exactly one field set. The status page shortens node
// names and shows times by the browser's clock; typed fragments keep it from mistaking a term for
// either.
type Part struct {
	Text string `json:"text,omitempty" etf:"text"`
	Term string `json:"term,omitempty" etf:"term"`
	Node string `json:"node,omitempty" etf:"node"`
	Time int64  `json:"time,omitempty" etf:"time"`
}

func text(s string) Part { return Part{Text: s} }

const (
	// maxTermRunes is the number of characters at which a formatted term is truncated.
	maxTermRunes = 300
	// maxDecodeBytes is the size of the largest encoded term that FormatTerm decodes.
	maxDecodeBytes = 64 << 10
)

var bidiControls = regexp.MustCompile("[\u061c\u200e\u200f\u202a-\u202e\u2066-\u2069]")

// FormatTerm formats an encoded term for display, and reports whether the text is complete.
func FormatTerm(raw []byte) (text string, whole bool) {
	if len(raw) > maxDecodeBytes {
		return fmt.Sprintf("a term of %d KiB", len(raw)>>10), false
	}
	v, err := term.Decode(raw)
	if err != nil {
		return "an undecodable term", false
	}
	return Truncate(term.FormatStrict(v))
}

// binaryHeaderBytes is the size of the version, the tag and the length of an encoded binary.
const binaryHeaderBytes = 6

// FormatText returns the content of an encoded binary for display, truncated like a term. The
// result is empty for any other term, and unless the displayed part is UTF-8 without control
// characters other than white space.
func FormatText[T ~string | ~[]byte](raw T) string {
	if !termfmt.IsBinary(raw) || len(raw) < binaryHeaderBytes {
		return ""
	}
	content := string(raw[binaryHeaderBytes:min(len(raw), binaryHeaderBytes+utf8.UTFMax*(maxTermRunes+1))])
	end := 0
	for count := 0; end < len(content) && count <= maxTermRunes; count++ { // one more, so that Truncate marks the cut
		r, size := utf8.DecodeRuneInString(content[end:])
		if r == utf8.RuneError && size == 1 || unicode.IsControl(r) && !strings.ContainsRune("\t\n\r", r) {
			return ""
		}
		end += size
	}
	short, _ := Truncate(content[:end])
	return short
}

// Truncate limits text to maxTermRunes and reports whether it is complete. It escapes bidirectional
// control characters, which could make one name look like another.
func Truncate(text string) (short string, whole bool) {
	runes := []rune(bidiControls.ReplaceAllStringFunc(text, func(r string) string { return fmt.Sprintf("\\x{%X}", []rune(r)[0]) }))
	if len(runes) <= maxTermRunes {
		return string(runes), true
	}
	return string(runes[:maxTermRunes]) + "…", false
}

// TiesOf returns a description of each tie.
func TiesOf(entryTies []paxos.Tie) [][]Part {
	ties := [][]Part{}
	add := func(what string, which ...Part) { ties = append(ties, append([]Part{text(what)}, which...)) }
	pids, nodes, keys, until := bucket.TiedTo(entryTies)
	for _, p := range pids {
		ties = append(ties, describeProcess(p))
	}
	for _, n := range nodes {
		add("node ", Part{Node: n})
	}
	for _, k := range keys {
		encoded, _ := term.Key(k) // it was decoded from that form
		if id, isSession := coord.SessionIDOf(encoded); isSession {
			add(sessionLabel, Part{Term: id})
			continue
		}
		short, _ := Truncate(term.FormatStrict(k))
		add("key ", Part{Term: short})
	}
	if bucket.IsMutable(entryTies) {
		add("mutable")
	}
	if !until.IsZero() {
		add("deadline ", Part{Time: until.UnixMilli()})
	}
	return ties
}

// describeProcess formats a pid as its own node would print it.
func describeProcess(p etf.Pid) []Part {
	return []Part{text("process "), {Term: fmt.Sprintf("<0.%d.%d>", uint32(p.ID), p.ID>>32)}, text(" on "), {Node: string(p.Node)}}
}

func join(before string, middle []Part, after string) []Part {
	return append(append([]Part{text(before)}, middle...), text(after))
}

// describeLifetime describes how long an entry with these ties stays live.
func describeLifetime(entryTies []paxos.Tie, value []byte) (why []Part) {
	itself := TiesOf([]paxos.Tie{{Kind: paxos.TiePID, Subject: string(value)}}) // empty unless the value is a pid
	for _, tie := range TiesOf(entryTies) {
		if len(why) > 0 {
			why = append(why, text(" and "))
		}
		switch tie[0].Text {
		case "process ":
			if len(itself) > 0 && slices.Equal(tie, itself[0]) {
				tie = append([]Part{text("that process")}, tie[2:]...)
			}
			why = append(why, join("while ", tie, " is alive")...)
		case "node ":
			why = append(why, join("while ", tie[1:], " runs")...)
		case "key ":
			why = append(why, join("while the ", tie, " exists")...)
		case sessionLabel:
			why = append(why, join("while the ", tie, " lasts")...)
		case "mutable":
			why = append(why, text("mutable"))
		default:
			why = append(why, text("until "), tie[1])
		}
	}
	switch {
	case len(entryTies) == 0:
		return []Part{text("permanent")}
	case len(why) == 0:
		return []Part{text("until its bucket is emptied")}
	}
	return why
}

// describeErasure describes which tie caused an erasure, if that is known.
func describeErasure(ended paxos.Tie, lost bool) []Part {
	if bucket.IsGeneration(ended) {
		return []Part{text("its bucket was emptied")}
	}
	ties := TiesOf([]paxos.Tie{ended})
	if len(ties) == 0 {
		return []Part{text("one of its ties is gone")}
	}
	switch what := ties[0][0].Text; {
	case lost, what == "node ":
		return []Part{text("its node "), {Node: ended.Node}, text(" stopped or disconnected")}
	case what == "process ":
		return join("its ", ties[0], " exited")
	case what == sessionLabel:
		return join("its ", ties[0], " ended")
	case what == "key ":
		return join("the ", ties[0], " that it was tied to was erased")
	}
	return []Part{text("its deadline expired")}
}
