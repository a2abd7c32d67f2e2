package main

import (
	"maps"
	"slices"
	"strings"
	"sync"
)

// A table is the state machine of the baseline and of hashicorp/raft: the first value of a key
// wins.
type table struct {
	mu     sync.Mutex
	values map[string]string
	// sorted has the keys in order. A listing builds it and a write drops it, so that writes pay
	// nothing for it.
	sorted []string
}

// The opcodes of commands.
const (
	cmdPut   = 'P'
	cmdGet   = 'G'
	cmdErase = 'E'
	// The value of cmdSwap is the expected value, followed by a new one of the same length.
	cmdSwap      = 'S'
	cmdIncrement = 'I'
	// The key of cmdList is a prefix, and its result has a line with each key and value.
	cmdList = 'L'
)

// command encodes the opcode, the key length, the key and the value.
func command(op byte, key, value string) []byte {
	c := make([]byte, 0, 2+len(key)+len(value))
	return append(append(append(c, op, byte(len(key))), key...), value...)
}

// apply runs a command, and returns the key's previous value.
func (t *table) apply(c []byte) string {
	key, value := c[2:2+c[1]], c[2+c[1]:]
	t.mu.Lock()
	defer t.mu.Unlock()
	if c[0] == cmdList {
		return t.list(string(key))
	}
	if c[0] != cmdGet {
		t.sorted = nil
	}
	held, found := t.values[string(key)]
	switch {
	case c[0] == cmdPut && !found:
		t.values[string(key)] = string(value)
	case c[0] == cmdSwap && held == string(value[:len(value)/2]):
		t.values[string(key)] = string(value[len(value)/2:])
	case c[0] == cmdIncrement:
		t.values[string(key)] = successor(held)
	case c[0] == cmdErase:
		delete(t.values, string(key))
	}
	return held
}

func (t *table) list(prefix string) string {
	if t.sorted == nil {
		t.sorted = slices.Sorted(maps.Keys(t.values))
	}
	var lines strings.Builder
	first, _ := slices.BinarySearch(t.sorted, prefix)
	for _, key := range t.sorted[first:] {
		if !strings.HasPrefix(key, prefix) {
			break
		}
		lines.WriteString(key + " " + t.values[key] + "\n")
	}
	return lines.String()
}

func (t *table) get(key string) string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.values[key]
}
