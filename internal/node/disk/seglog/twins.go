package seglog

import "slices"

// Twins are records with one name that no kill refers to. A log has them only if kills were
// damaged. The later twin is the newer one, because the cleaner moves only live records.

// dropOutdated drops the records of the scanned segment that have a later twin.
func (d *loader) dropOutdated(g *segment) {
	var r reader
	latest, isOutdated := make(map[Name]uint32), make(map[uint32]bool)
	for _, offset := range d.records {
		e, ok := d.scanner.entryAt(int64(offset))
		if !ok {
			continue // loadRecords reports it
		}
		if earlier, hasTwin := latest[e.name()]; hasTwin {
			isOutdated[earlier] = true
		}
		latest[e.name()] = offset
		if d.hasTwin(&r, e.name(), e.location()) {
			isOutdated[offset] = true
		}
	}
	d.records = slices.DeleteFunc(d.records, func(offset uint32) bool {
		if isOutdated[offset] {
			d.outdated = append(d.outdated, placeOf(g.number, int64(offset)))
		}
		return isOutdated[offset]
	})
}

// hasTwin reports whether the index has a readable record with a name at another location.
func (d *loader) hasTwin(r *reader, name Name, at location) bool {
	others := slices.DeleteFunc(d.index.appendAll(nil, d.hashOf(name)), func(other location) bool { return other == at })
	_, err := d.findByName(r, name, others)
	return err == nil
}

// hasTwins reports whether the index has twins. A sector of 0xff bytes can pass for padding, so the
// loader may have missed kills before it began to compare names.
func (d *loader) hasTwins() bool {
	var r reader
	for item := range d.index.all {
		r.locations = d.index.appendAll(r.locations[:0], item.hash)
		if len(r.locations) == 1 || item.isPiece() {
			continue
		}
		if e, err := r.entry(d.segment(item.segment), d.options.ID, item.location); err == nil && d.hasTwin(&r, e.name(), item.location) {
			return true
		}
	}
	return false
}
