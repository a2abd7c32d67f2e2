package archive

import (
	"maps"
	"slices"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/store/entitykey"
)

// OmitDerived removes the keys of the indexes of entities, which a backup by release 0.4 or earlier
// includes. It returns their number.
func (p *Part) OmitDerived() (int, error) {
	before := p.Len()
	err := p.omit(func(r *Record) bool { return r.Role == Derived })
	return before - p.Len(), err
}

// EntityKinds returns the sorted kinds of the entities in a part.
func (a *Archive) EntityKinds(p *Part) ([]etf.Atom, error) {
	kinds := make(map[etf.Atom]bool)
	err := p.Each(func(r *Record) error {
		if r.Role != EntityRecord {
			return nil
		}
		key, err := a.Key(r)
		if err != nil {
			return err
		}
		if kind, _, ok := entitykey.ParseRecordKey(key); ok {
			kinds[kind] = true
		}
		return nil
	})
	return slices.Sorted(maps.Keys(kinds)), err
}
