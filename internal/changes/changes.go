// Package changes describes in words which keys were chosen or erased lately, as far as a
// node knows, and why. The live page shows the changes of all nodes, so they can also be
// sent as terms.
package changes

import (
	"fmt"
	"regexp"
	"slices"

	"github.com/paxoskv/paxoskv/actors/learner/watch"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/store"
	"github.com/paxoskv/paxoskv/term"
)

// Change is a key that was chosen or erased.
type Change struct {
	// Kind is "chosen" or "erased"; or "more", if other keys changed too and were not
	// recorded.
	Kind   string `json:"kind" etf:"kind"`
	At     int64  `json:"at" etf:"at"`
	Bucket string `json:"bucket" etf:"bucket"`
	Key    string `json:"key" etf:"key"`
	// Whole says that the key is not shortened, so that it can be looked up.
	Whole bool   `json:"whole" etf:"whole"`
	Value string `json:"value" etf:"value"`
	Why   []Part `json:"why" etf:"why"`
	// By is the node that put it, and Rev identifies the entry.
	By  string `json:"by" etf:"by"`
	Rev string `json:"rev" etf:"rev"`
}

// News are the latest changes that a node knows, and the total number of changes.
type Batch struct {
	Total   uint64   `etf:"total"`
	Changes []Change `etf:"changes"`
}

// Since returns the changes after the first after ones.
func Since(s *store.Store, after uint64) Batch {
	past, total := s.History(after)
	n := Batch{Total: total, Changes: make([]Change, len(past))}
	for i := range past {
		n.Changes[i] = changeOf(past[i])
	}
	return n
}

func changeOf(p store.Past) Change {
	c := Change{Kind: p.Kind.String(), At: p.At.UnixMilli(), Bucket: p.Bucket}
	if p.Kind == watch.Missed {
		c.Kind = "more"
		return c
	}
	c.By, c.Rev = p.Rev.Proposer.Name, p.Rev.String()
	c.Key, c.Whole = Format(store.TermOf(p.Key))
	if p.Kind == watch.Erased {
		c.Why = describeErasure(p.Ended, p.Lost)
		return c
	}
	value := []byte(p.Entry.Value)
	if c.Value, _ = Format(value); len(value) < p.Size { // left out because it is long
		c.Value = fmt.Sprintf("%d KiB", p.Size>>10)
	}
	c.Why = describeLifetime(p.Entry.Ties, value)
	return c
}

// Part is a part of a sentence, with one field set. The page shortens the names of nodes
// and shows times by the browser's clock. With separate parts it cannot mistake a term
// for either.
type Part struct {
	Text string `json:"text,omitempty" etf:"text"`
	Term string `json:"term,omitempty" etf:"term"`
	Node string `json:"node,omitempty" etf:"node"`
	Time int64  `json:"time,omitempty" etf:"time"`
}

func text(s string) Part { return Part{Text: s} }

const (
	// termMost is how much of a term is shown, in characters.
	maxTermRunes = 300
	// readMost is the length of the longest term that is decoded, in bytes.
	maxDecodeBytes = 64 << 10
)

var bidiControls = regexp.MustCompile("[\u061c\u200e\u200f\u202a-\u202e\u2066-\u2069]")

// Show prints an encoded term, and returns whether the text is complete.
func Format(raw []byte) (text string, whole bool) {
	if len(raw) > maxDecodeBytes {
		return fmt.Sprintf("a term of %d KiB", len(raw)>>10), false
	}
	v, err := term.Decode(raw)
	if err != nil {
		return "a term that cannot be read", false
	}
	return Truncate(term.Format(v))
}

// Cut shortens the text of a term, and returns whether it was short enough. Characters
// that reverse the following text are escaped, because with them one name could look like
// another.
func Truncate(text string) (short string, whole bool) {
	runes := []rune(bidiControls.ReplaceAllStringFunc(text, func(r string) string { return fmt.Sprintf("\\x{%X}", []rune(r)[0]) }))
	if len(runes) <= maxTermRunes {
		return string(runes), true
	}
	return string(runes[:maxTermRunes]) + "…", false
}

// TiesOf says what an entry is tied to: a process as its own node prints it.
func TiesOf(entryTies []paxos.Tie) [][]Part {
	ties := [][]Part{}
	add := func(what string, which ...Part) { ties = append(ties, append([]Part{text(what)}, which...)) }
	pids, nodes, keys, until := store.TiedTo(entryTies)
	for _, p := range pids {
		add("process ", Part{Term: fmt.Sprintf("<0.%d.%d>", uint32(p.ID), p.ID>>32)}, text(" on "), Part{Node: string(p.Node)})
	}
	for _, n := range nodes {
		add("node ", Part{Node: n})
	}
	for _, k := range keys {
		short, _ := Truncate(term.Format(k))
		add("key ", Part{Term: short})
	}
	if !until.IsZero() {
		add("deadline ", Part{Time: until.UnixMilli()})
	}
	return ties
}

func join(before string, middle []Part, after string) []Part {
	return append(append([]Part{text(before)}, middle...), text(after))
}

// howLong says how long an entry stays.
func describeLifetime(entryTies []paxos.Tie, value []byte) (why []Part) {
	itself := TiesOf([]paxos.Tie{{Kind: paxos.TiePID, Subject: string(value)}}) // nothing, unless it is a process
	for _, tie := range TiesOf(entryTies) {
		if len(why) > 0 {
			why = append(why, text(" and "))
		}
		switch tie[0].Text {
		case "process ":
			if len(itself) > 0 && slices.Equal(tie, itself[0]) {
				tie = append([]Part{text("that process")}, tie[2:]...)
			}
			why = append(why, join("while ", tie, " lives")...)
		case "node ":
			why = append(why, join("while ", tie[1:], " runs")...)
		case "key ":
			why = append(why, join("while the ", tie, " stays")...)
		default:
			why = append(why, text("until "), tie[1])
		}
	}
	switch {
	case len(entryTies) == 0:
		return []Part{text("for ever")}
	case len(why) == 0:
		return []Part{text("until its bucket is emptied")}
	}
	return why
}

// whyErased says which tie ended a key, if that is known.
func describeErasure(ended paxos.Tie, lost bool) []Part {
	if store.IsGeneration(ended) {
		return []Part{text("its bucket was emptied")}
	}
	ties := TiesOf([]paxos.Tie{ended})
	if len(ties) == 0 {
		return []Part{text("what it was tied to has ended")}
	}
	switch what := ties[0][0].Text; {
	case lost, what == "node ":
		return []Part{text("its node "), {Node: ended.Node}, text(" is gone")}
	case what == "process ":
		return join("its ", ties[0], " ended")
	case what == "key ":
		return join("the ", ties[0], " that it was tied to is gone")
	}
	return []Part{text("its deadline has passed")}
}
