package term

import (
	"bytes"
	"reflect"
	"slices"
	"sync"

	"github.com/paxoskv/paxoskv/internal/base/termfmt"
)

// maxPooledPairs is the size of the largest map whose buffers are returned to their pools.
const maxPooledPairs = 1024

// pairSource gives access by index to the pairs of a Map or a Go map.
type pairSource struct {
	count                  int
	key                    func(i int) any
	appendKey, appendValue func(i int) error
}

func (e *encoder) termMap(m Map, depth int) error {
	if err := checkDepth(m, depth); err != nil {
		return err
	}
	return e.pairs(pairSource{
		count:       len(m),
		key:         func(i int) any { return m[i].Key },
		appendKey:   func(i int) error { return e.value(m[i].Key, depth+1) },
		appendValue: func(i int) error { return e.value(m[i].Value, depth+1) },
	})
}

func (e *encoder) goMap(r reflect.Value, p *plan, depth int) error {
	if r.Len() == 0 {
		e.b = termfmt.AppendMapHeader(e.b, 0)
		return nil
	}
	m := p.copyMap(r)
	defer p.releaseMap(m)
	return e.pairs(pairSource{
		count:       m.keys.Len(),
		key:         func(i int) any { return m.keys.Index(i).Interface() },
		appendKey:   func(i int) error { return e.reflected(m.keys.Index(i), p.key, depth+1) },
		appendValue: func(i int) error { return e.reflected(m.values.Index(i), p.element, depth+1) },
	})
}

// mapCopy has the pairs of a Go map in two slices. Package reflect would otherwise allocate a copy
// of each key and value.
type mapCopy struct{ keys, values reflect.Value }

func (p *plan) copyMap(r reflect.Value) *mapCopy {
	m, ok := p.mapCopies.Get().(*mapCopy)
	if !ok {
		m = &mapCopy{
			keys:   reflect.New(reflect.SliceOf(p.key.goType)).Elem(),
			values: reflect.New(reflect.SliceOf(p.element.goType)).Elem(),
		}
	}
	for _, slice := range []reflect.Value{m.keys, m.values} {
		slice.SetLen(0)
		slice.Grow(r.Len())
		slice.SetLen(r.Len())
	}
	pairs := r.MapRange()
	for i := 0; pairs.Next(); i++ {
		m.keys.Index(i).SetIterKey(pairs)
		m.values.Index(i).SetIterValue(pairs)
	}
	return m
}

func (p *plan) releaseMap(m *mapCopy) {
	if m.keys.Len() <= maxPooledPairs {
		m.keys.Clear()
		m.values.Clear()
		p.mapCopies.Put(m)
	}
}

// keyTable has the encoded keys of one map.
type keyTable struct {
	b    []byte
	keys []encodedKey
}

// encodedKey locates two encodings of a pair's key in a keyTable: one for output, and the canonical
// form for sorting and comparing. They usually coincide.
type encodedKey struct {
	pair          int
	output, canon extent
}

// extent is a range of offsets.
type extent struct{ start, end int }

var keyTables = sync.Pool{New: func() any { return new(keyTable) }}

func (t *keyTable) bytes(x extent) []byte { return t.b[x.start:x.end] }

func (t *keyTable) release() {
	if len(t.b) <= maxPooled && len(t.keys) <= maxPooledPairs {
		t.b, t.keys = t.b[:0], t.keys[:0]
		keyTables.Put(t)
	}
}

// pairs appends a map in the order of the canonical forms of its keys, so that the same
// map always gives the same bytes and duplicate keys are found.
func (e *encoder) pairs(m pairSource) error {
	e.b = termfmt.AppendMapHeader(e.b, m.count)
	if m.count == 1 {
		return appendOnlyPair(m)
	}
	t := keyTables.Get().(*keyTable)
	defer t.release()
	t.keys = slices.Grow(t.keys, m.count)
	for i := range m.count {
		if err := e.addKey(t, m, i); err != nil {
			return within(err, "[key]")
		}
	}
	slices.SortFunc(t.keys, func(a, b encodedKey) int { return bytes.Compare(t.bytes(a.canon), t.bytes(b.canon)) })
	for i, key := range t.keys {
		canon := t.bytes(key.canon)
		if i > 0 && bytes.Equal(t.bytes(t.keys[i-1].canon), canon) {
			return duplicateKey(canon)
		}
		e.b = append(e.b, t.bytes(key.output)...)
		if err := m.appendValue(key.pair); err != nil {
			return withinKey(err, rawOf(canon))
		}
	}
	return nil
}

// appendOnlyPair writes the key in place, because there is nothing to sort.
func appendOnlyPair(m pairSource) error {
	if err := m.appendKey(0); err != nil {
		return within(err, "[key]")
	}
	if err := m.appendValue(0); err != nil {
		canon, _ := Key(m.key(0))
		return withinKey(err, canon)
	}
	return nil
}

// addKey adds the key of a pair to t, and separately its canonical form if that may differ. It
// redirects e to the table meanwhile.
func (e *encoder) addKey(t *keyTable, m pairSource, pair int) error {
	outside := *e
	e.b, e.plain = t.b, true
	err := m.appendKey(pair)
	output := extent{len(t.b), len(e.b)}
	canon := output
	if err == nil && !e.canon && !e.plain {
		e.canon = true
		err = m.appendKey(pair)
		canon = extent{output.end, len(e.b)}
	}
	t.b, t.keys = e.b, append(t.keys, encodedKey{pair: pair, output: output, canon: canon})
	e.b, e.canon, e.plain = outside.b, outside.canon, outside.plain && e.plain
	return err
}

// duplicateKey returns the error for a canonical key, without its version byte, that occurs twice.
func duplicateKey(key []byte) error {
	return withinKey(refuseCause(Map{}, ErrDuplicateKey), rawOf(key))
}

// withinKey prepends a key, truncated to 40 characters, to the path of an error.
func withinKey(err error, key Raw) error {
	const maxRunes = 40
	s := []rune(Format(key))
	if len(s) > maxRunes {
		return within(err, "[%s...]", string(s[:maxRunes]))
	}
	return within(err, "[%s]", string(s))
}
