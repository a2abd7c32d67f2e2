package entitymodel

// A sweepPhase is the progress of an instance that has claimed a record without a state, and must
// delete the timers of its predecessors before it handles a request.
type sweepPhase uint8

const (
	swept sweepPhase = iota
	listing
	confirming
	deleting
)

// sweepSteps deletes the timers that a delete has made void (rule 11). The deleting host does the
// same, but may crash first, so the model leaves it all to the successor.
func (a actor) sweepSteps() {
	switch a.sweep {
	case listing:
		a.do("lists its timers", nil, func() { a.sweep, a.listed = confirming, a.messages&a.timers })
	case confirming:
		if a.known.record || a.mutant == sweepUnconfirmed {
			a.do("confirms the record", nil, func() { a.sweep = deleting })
		}
	case deleting:
		a.do("deletes the listed timers", nil, func() {
			a.messages &^= a.listed
			a.changeRevs(a.entity, revs{messages: a.listed})
			a.sweep, a.listed = swept, 0
		})
	}
}

// needsSweep reports whether an instance that has just claimed its record begins with a sweep.
func (a actor) needsSweep() bool {
	return a.hasDeletes && a.timers != 0 && a.state == 0 && a.mutant != sweepSkipped
}
