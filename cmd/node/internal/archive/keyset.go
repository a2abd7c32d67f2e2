package archive

import (
	"bytes"
	"crypto/sha256"
	"slices"

	"github.com/paxoskv/paxoskv/term"
)

// KeySet is a set of keys of a backup, in 32 bytes for each.
type KeySet struct{ sorted []setElement }

// shortDigest is the first half of a digest.
type shortDigest [sha256.Size / 2]byte

type setElement struct{ key, value shortDigest }

func compareKeys(a, b setElement) int { return bytes.Compare(a.key[:], b.key[:]) }

// KeysOf returns the keys of the parts that have a role. The set has the values only for records of
// entities.
func (a *Archive) KeysOf(parts []*Part, role Role) (*KeySet, error) {
	s := &KeySet{}
	for _, p := range parts {
		err := p.Each(func(r *Record) (err error) {
			if r.Role != role {
				return nil
			}
			e := setElement{key: shortDigest(r.id[:])}
			if role == EntityRecord {
				e.value, err = a.digestOfValue(r)
			}
			s.sorted = append(s.sorted, e)
			return err
		})
		if err != nil {
			return nil, err
		}
	}
	slices.SortFunc(s.sorted, compareKeys)
	return s, nil
}

func (a *Archive) digestOfValue(r *Record) (shortDigest, error) {
	value, err := a.Value(r)
	if err != nil {
		return shortDigest{}, err
	}
	return shortDigestOf(value), nil
}

// shortDigestOf returns the digest of the canonical form of a term from a backup or a reply.
func shortDigestOf(v any) shortDigest {
	canonical, _ := term.Key(v) // the term was encoded before
	sum := sha256.Sum256(canonical)
	return shortDigest(sum[:])
}

// Len returns the number of keys.
func (s *KeySet) Len() int { return len(s.sorted) }

// Find returns the position of a key, which is below Len.
func (s *KeySet) Find(key any) (position int, found bool) {
	return slices.BinarySearchFunc(s.sorted, setElement{key: shortDigestOf(key)}, compareKeys)
}

// HasValue reports whether the key at a position has this value in the backup.
func (s *KeySet) HasValue(position int, value any) bool {
	return s.sorted[position].value == shortDigestOf(value)
}
