package tree

import "github.com/paxoskv/paxoskv/internal/node/disk/vfs"

// OpenUnconverted reads what an unfinished conversion has not copied yet: the leaves after an
// encoded Cursor of an encoded Plan, and all changes of the journals. It skips damage as
// OpenPartial does. The result has no metadata.
func OpenUnconverted(encodedPlan, cursor []byte, fsys vfs.FS, file vfs.File, dir string) (*Partial, error) {
	plan, err := decodePlan(encodedPlan, fillingFile{file})
	if err != nil {
		return nil, err
	}
	at, err := plan.decodeCursor(cursor)
	if err != nil {
		return nil, err
	}
	p := newPartial()
	p.tree.keys, p.tree.journals.journalLayout = plan.Keys, plan.Journals
	p.readJournals(fsys, dir)
	p.noteLoss(plan.checkJournals(&p.tree.journals))
	indexer := p.newIndexer(plan.snapshot)
	indexer.sum = at.read
	w := partialWalk{plan.snapshot, newPageSet(plan.Pages), indexer}
	for id := range at.page {
		if plan.leaves.has(id) {
			w.walkPage(id, bounds{}, 0)
		}
	}
	p.noteLoss(plan.readInline(func(name, sealed []byte) error {
		indexer.sum.add(sealed)
		p.addInline(change{name, sealed})
		return nil
	}))
	indexer.finish()
	p.index.gaps = nil // the leaves were not in the order of their names
	return p, nil
}

// addInline adds a value of a plan as if it were the oldest change of the journals.
func (p *Partial) addInline(c change) {
	if j := &p.tree.journals; !j.has(c.name) {
		j.latest[string(c.name)], j.sorted = c.value, append(j.sorted, c)
		p.addIfSlot(c)
	}
}
