package seglog

import "slices"

// A replaced record with a value stays readable for a while. The owner usually stops needing it
// within milliseconds, so the log does not have to read each value that it replaces.

// maxReplacedBytes is for how many bytes of later batches a replaced record stays readable.
const maxReplacedBytes = 1 << 20

// Replaced is a record that has been replaced or deleted.
type Replaced struct {
	Name
	log *Log
	indexed
	pieces []indexed
	// until is the value of replacedQueue.clock from which the record is offered.
	until int64
}

// Read returns the record, or nil if it is unreadable or its value is damaged.
func (r *Replaced) Read() *Record {
	record, _ := r.log.readAt(new(reader), r.Name, r.location)
	if record == nil || record.DamagedBytes > 0 {
		return nil
	}
	return record
}

// isIn reports whether a segment has the record, or one of its pieces.
func (r *Replaced) isIn(g *segment) bool {
	return r.segment == g.number || slices.ContainsFunc(r.pieces, func(p indexed) bool { return p.segment == g.number })
}

// replacedQueue has the records of formerIndex, oldest first.
type replacedQueue struct {
	records []Replaced
	// clock counts the bytes of all batches, and the keys of the records that they have replaced.
	clock int64
}

// keepReplaced keeps a record readable that leaves the index. It is called with mu held.
func (l *Log) keepReplaced(r former) {
	q := &l.replaced
	q.clock += int64(len(r.name.Key))
	q.records = append(q.records, Replaced{r.name, l, r.indexed, r.pieces, q.clock + maxReplacedBytes})
	l.formerIndex.add(r.indexed)
	for _, piece := range r.pieces {
		l.formerIndex.add(piece)
	}
}

// offerOldest offers the records whose time has passed.
func (l *Log) offerOldest() {
	q, n := &l.replaced, 0
	for n < len(q.records) && q.records[n].until <= q.clock {
		n++
	}
	l.offer(q.records[:n])
	clear(q.records[:n])
	q.records = q.records[n:]
}

// offerFrom offers the records of a segment that is about to be removed.
func (l *Log) offerFrom(g *segment) {
	var due []Replaced
	l.replaced.records = slices.DeleteFunc(l.replaced.records, func(r Replaced) bool {
		isDue := r.isIn(g)
		if isDue {
			due = append(due, r)
		}
		return isDue
	})
	l.offer(due)
}

// offer passes records to OnReplace, and then removes them from formerIndex.
func (l *Log) offer(due []Replaced) {
	if len(due) == 0 {
		return
	}
	if l.OnReplace != nil {
		l.OnReplace(due)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for i := range due {
		l.formerIndex.remove(due[i].indexed)
		for _, piece := range due[i].pieces {
			l.formerIndex.remove(piece)
		}
	}
}
