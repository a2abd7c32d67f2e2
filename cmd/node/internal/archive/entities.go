package archive

import (
	"maps"
	"slices"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/entitykey"
)

// OmitDerived removes the keys of the indexes of entities, which a backup by release 0.4 or earlier
// includes. It returns their number.
func (p *Part) OmitDerived() int {
	before := len(p.Records)
	for _, r := range p.Records {
		r.Outside = r.isDerived
	}
	p.Records = slices.DeleteFunc(p.Records, func(r *Record) bool { return r.Outside })
	return before - len(p.Records)
}

// EntityKinds returns the sorted kinds of the entities in a part.
func (a *Archive) EntityKinds(p *Part) ([]etf.Atom, error) {
	kinds := make(map[etf.Atom]bool)
	for _, r := range p.Records {
		if !r.isEntity {
			continue
		}
		key, err := a.Key(r)
		if err != nil {
			return nil, err
		}
		if kind, _, ok := entitykey.ParseRecordKey(key); ok {
			kinds[kind] = true
		}
	}
	return slices.Sorted(maps.Keys(kinds)), nil
}
