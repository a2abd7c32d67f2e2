//go:build linux

package chaos

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// operationKind is the name of a request.
type operationKind string

const (
	getOp     operationKind = "get"
	putOp     operationKind = "put"
	releaseOp operationKind = "release"
	emptyOp   operationKind = "empty"
	swapOp    operationKind = "swap"
	updateOp  operationKind = "update"
	deleteOp  operationKind = "delete"
)

// tieKind is what a put ties its key to.
type tieKind string

const (
	untied     tieKind = ""
	toProcess  tieKind = "tied to a process"
	toDeadline tieKind = "tied to a deadline"
	mutable    tieKind = "mutable"
)

// keyID is a key in a bucket; "" is the default bucket.
type keyID struct{ bucket, key string }

// operation is a call of a client, with all its attempts.
type operation struct {
	kind    operationKind
	keyID             // an empty has only the bucket
	client  string    // of a call on a register
	value   string    // of a put, or what a swap or an update appends; no two calls have the same value
	tie     tieKind   // of a put
	target  paxos.Rev // of a release, a swap or a delete
	over    string    // of a swap or a delete: the value of target
	begin   int64
	timeout time.Duration
	paused  string // the node that was paused with the first attempt, if any
	answer
}

func (o *operation) succeeded() bool { return o.outcome == found || o.outcome == absent }

// String shows the operation on one line.
func (o *operation) String() string {
	words := []string{o.client, string(o.kind), o.bucket, o.key, o.over + o.value, string(o.tie)}
	if !o.target.IsZero() {
		words = append(words, o.target.String())
	}
	if o.paused != "" {
		words = append(words, "with", o.paused, "paused")
	}
	result := "ok"
	if o.outcome == changed {
		result = "changed: " + o.got + " rev " + o.rev.String()
	} else if o.err != nil {
		result = o.err.Error()
	} else if o.outcome == found {
		result = o.got + " rev " + o.rev.String()
	}
	return fmt.Sprintf("[%s, %s] %s: %s", seconds(o.begin), seconds(o.end), strings.Join(strings.Fields(strings.Join(words, " ")), " "), result)
}

// listOperations shows operations one per line.
func listOperations(operations []*operation) string {
	var b strings.Builder
	for _, o := range operations {
		fmt.Fprintln(&b, o)
	}
	return b.String()
}

// missingWork returns a kind of operation that never succeeded in a history; "" if there is none.
func missingWork(history []*operation) operationKind {
	for _, kind := range []operationKind{putOp, releaseOp, emptyOp, getOp} {
		if !slices.ContainsFunc(history, func(o *operation) bool { return o.kind == kind && o.succeeded() }) {
			return kind
		}
	}
	return ""
}

// The findings of checkHistory.
const (
	lostEntry   = "an acknowledged entry was lost"
	erasedEntry = "an erased entry reappeared"
	lateAttempt = "a put took effect after its definite result"
	strayValue  = "a value that was not put"
)

// checkHistory checks the history of a client that makes one call at a time, and that alone changes
// its keys. It returns at most one finding for each key, with the calls on that key.
//
// A call with a definite result takes effect before it returns, or never. After an indeterminate
// result:
//   - A put may create its entry at any later time.
//   - A release may erase the entry of its rev at any later time.
//   - An empty may erase the keys of its bucket until a later empty has succeeded.
//
// An entry that is tied to a process may be erased at any time: judge checks those erasures.
func checkHistory(history []*operation) (findings []string) {
	checked := make(map[keyID]bool)
	for _, first := range history {
		if first.kind == emptyOp || checked[first.keyID] {
			continue
		}
		checked[first.keyID] = true
		k := keyState{puts: make(map[string]*operation)}
		var calls []*operation
		for _, o := range history {
			if o.keyID != first.keyID && (o.kind != emptyOp || o.bucket != first.bucket) {
				continue
			}
			if o == first {
				calls = calls[max(0, len(calls)-2):] // of the empties before the key's first call
			}
			calls = append(calls, o)
			if finding := k.apply(o); finding != "" {
				findings = append(findings, fmt.Sprintf("%s: %s\n%s", finding, o, listOperations(calls)))
				break
			}
		}
	}
	return findings
}

// keyState is what the calls so far imply for one key.
type keyState struct {
	// puts are the puts so far, by their values.
	puts map[string]*operation
	// last is the rev of the latest entry that was seen. live is true until that entry is known to
	// be erased.
	last paxos.Rev
	live bool
	// erasable is true if the entry may be erased without a further call.
	erasable bool
	// released is true from the release of the entry until a get finds the key free.
	released bool
	// emptying is true while an indeterminate empty may take effect.
	emptying bool
}

// apply advances the state by one call. It returns a finding, or "".
func (k *keyState) apply(o *operation) string {
	switch o.kind {
	case emptyOp:
		if o.succeeded() {
			k.live, k.emptying = false, false
		}
		k.emptying = k.emptying || o.outcome == unknown
		return ""
	case releaseOp:
		if o.target == k.last && o.succeeded() {
			k.live, k.released = false, true
		}
		k.erasable = k.erasable || o.target == k.last && o.outcome == unknown
		return ""
	case putOp:
		k.puts[o.value] = o
	}
	if !o.succeeded() {
		return ""
	}
	return k.observe(o)
}

// observe compares the result of a put or a get with the state.
func (k *keyState) observe(o *operation) string {
	lost := ""
	if k.live && !k.erasable && !k.emptying {
		lost = lostEntry
	}
	if o.outcome == absent {
		k.live, k.released = false, false
		return lost
	}
	put := k.puts[o.got]
	switch {
	case put == nil:
		return strayValue
	case o.rev == k.last && k.live:
		return ""
	case o.rev == k.last && k.released && o.kind == putOp:
		// To a put, the key may look held for a round trip longer: see "Delays of an
		// erasure" in docs/internals/protocol.md.
		return ""
	case o.rev.Compare(k.last) <= 0:
		return erasedEntry
	case put != o && put.outcome != unknown:
		return lateAttempt
	}
	k.last, k.live, k.erasable, k.released = o.rev, true, put.tie == toProcess, false
	return lost
}
