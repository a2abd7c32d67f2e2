package tree

import (
	"bytes"

	"github.com/paxoskv/paxoskv/internal/node/disk/seal"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

// storedValues are the values of the keys bucket, without the changes of the journals.
type storedValues interface {
	// find returns the sealed value of a name, which is valid until the next lookup, or nil.
	find(name []byte) ([]byte, error)
	// scan calls visit with each value whose name has a prefix, until it fails.
	scan(prefix []byte, visit visitor) error
}

// Has reports whether a key has an accepted entry or a provisional vote.
func (t *Tree) Has(key paxos.Key) (bool, error) {
	for _, part := range []byte{partHeld, partProvisional} {
		if sealed, err := t.sealedValue(recordName(key, part)); len(sealed) > 0 || err != nil {
			return err == nil, err
		}
	}
	return false, nil
}

// Record returns the accepted entry and the provisional vote of a key, without its promise.
func (t *Tree) Record(key paxos.Key) (paxos.KeyRecord, error) {
	accepted, err := t.readPart(key, partHeld)
	if err != nil {
		return paxos.KeyRecord{}, err
	}
	voted, err := t.readPart(key, partProvisional)
	return paxos.KeyRecord{Key: key, Held: accepted.Held, Provisional: voted.Provisional}, err
}

// readPart returns a record that has only one part of that of a key; zero if that part is absent.
func (t *Tree) readPart(key paxos.Key, part byte) (paxos.KeyRecord, error) {
	name := recordName(key, part)
	sealed, err := t.sealedValue(name)
	if err != nil || len(sealed) == 0 {
		return paxos.KeyRecord{}, err
	}
	w, err := readKey(name, sealed)
	return w.Record, err
}

// sealedValue returns the latest value of a name, which is empty if there is none.
func (t *Tree) sealedValue(name []byte) ([]byte, error) {
	if sealed, ok := t.journals.latest[string(name)]; ok {
		return sealed, nil
	}
	return t.values.find(name)
}

// EachKey calls f once for each key for which Has is true, until f fails. Most keys are in the
// order of the tree, so looking them up in any tree reads its pages in sequence.
func (t *Tree) EachKey(f func(paxos.Key) error) error {
	visit := func(name, sealed []byte) error {
		value, isIntact := seal.Strip(name, sealed)
		if !isIntact {
			return checksumMismatch(name)
		}
		key, part, _, err := splitRecord(name, value)
		if err != nil || part == partPromise {
			return err
		}
		if part == partProvisional {
			if visited, err := t.sealedValue(recordName(key, partHeld)); len(visited) > 0 || err != nil {
				return err
			}
		}
		return f(key)
	}
	if err := t.eachValue([]byte{kindKey}, visit); err != nil {
		return err
	}
	return t.eachValue([]byte{kindLong}, visit)
}

// eachValue calls f with the latest value of each name with a prefix.
func (t *Tree) eachValue(prefix []byte, f visitor) error {
	err := t.values.scan(prefix, func(name, sealed []byte) error {
		if t.journals.has(name) {
			return nil
		}
		return f(name, sealed)
	})
	if err != nil {
		return err
	}
	for _, c := range t.journals.sorted {
		if !bytes.HasPrefix(c.name, prefix) || len(c.value) == 0 {
			continue
		}
		if err := f(c.name, c.value); err != nil {
			return err
		}
	}
	return nil
}
