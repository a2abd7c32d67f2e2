package archive

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"slices"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/term"
)

// This file has the records that are outside the prefix of a backup or a restore. A restore never
// writes them. It only looks for them in the cluster, because keys with the prefix depend on them.

// Select limits the archive to the keys whose canonical form passes a test, and to the parts that
// have such keys.
func (a *Archive) Select(selects func(key string) bool) error {
	for _, p := range a.Parts {
		var keyErr error
		err := p.omit(func(r *Record) bool {
			key, err := a.Key(r)
			keyErr = cmp.Or(keyErr, err)
			if err != nil || selects(string(key)) {
				return false
			}
			p.Unselected[r.Role]++
			return true
		})
		if err := cmp.Or(keyErr, err); err != nil {
			return err
		}
	}
	a.Parts = slices.DeleteFunc(a.Parts, func(p *Part) bool { return p.Len() == 0 })
	return nil
}

// HasKeyWith reports whether a key to restore begins with a term.
func (a *Archive) HasKeyWith(start any) (isFound bool, _ error) {
	begins, err := term.Prefix(start)
	for i := 0; i < len(a.Parts) && err == nil && !isFound; i++ {
		err = a.Parts[i].Each(func(r *Record) error {
			if isFound {
				return nil
			}
			key, err := a.Key(r)
			isFound = err == nil && begins(string(key))
			return err
		})
	}
	return isFound, err
}

// withDependencies returns the records in memory, and the outside ones that they depend on.
func (p *Part) withDependencies() []*Record {
	all, added := slices.Clone(p.records), make(map[*Record]bool)
	for i := 0; i < len(all); i++ {
		for _, r := range all[i].dependencies() {
			if r.Outside && !added[r] {
				added[r] = true
				all = append(all, r)
			}
		}
	}
	return all
}

// DigestOf returns the Digest of a Line for a value.
func DigestOf(value any) (string, error) {
	canonical, err := term.Key(value)
	sum := sha256.Sum256(canonical)
	return hex.EncodeToString(sum[:]), err
}

// HasValue reports whether a record had this value.
func (a *Archive) HasValue(r *Record, value any) (bool, error) {
	saved := r.valueDigest
	if saved == "" {
		encoded, err := a.Value(r)
		if err == nil {
			saved, err = DigestOf(encoded)
		}
		if err != nil {
			return false, err
		}
	}
	found, err := DigestOf(value)
	return found == saved, err
}

// HasTenure reports whether the record was saved in the tenure that began with this rev.
func (r *Record) HasTenure(since paxoskv.Rev) bool {
	return since == cmp.Or(r.since, r.rev)
}
