package entitymodel

// replies is the part of an instance that answers reads. A read stands for every call that ends
// without a save: a result, a write of the old state, or a rejection.
type replies struct {
	// arrived has the reads without a reply, and confirmed those that may get it.
	arrived, confirmed set
	// finished has the reads whose handler has run, and found the state that each has seen.
	finished set
	found    [maxRequests]set
	// surveyed and committing have the reads that arrived before the survey and the commit in
	// flight.
	surveyed, committing set
	surveyResult         surveyResult
}

type surveyResult uint8

const (
	notRead surveyResult = iota
	ownRev
	otherRev
)

// readSteps handles a read, and answers it once it is confirmed (rule 10).
func (a actor) readSteps(r *request) {
	switch {
	case !a.delivered.contains(r.id):
		a.do("receives", r, func() {
			a.delivered |= r.id
			a.arrived |= r.id
			a.earlierChanges[r.index] = a.record().state
		})
	case !a.arrived.contains(r.id):
	case !a.finished.contains(r.id):
		a.do("handles", r, func() {
			a.finished |= r.id
			a.found[r.index] = a.state
		})
	case a.mayAnswerRead(r):
		a.do("answers", r, func() {
			a.require(a.found[r.index].contains(a.earlierChanges[r.index]), staleReply)
			a.require(a.applied.contains(a.found[r.index]), unsavedStateRevealed)
			a.arrived &^= r.id
			a.applied |= r.id
		})
	}
}

func (a actor) mayAnswerRead(r *request) bool {
	unsaved := a.unsaved()
	if a.commit.hasSucceeded { // a plain save replies without reading the record
		unsaved = a.open.requests()
	}
	isSaved := !unsaved.intersects(a.found[r.index]) || a.mutant == readBeforeSave
	return isSaved && (a.confirmed.contains(r.id) || a.mutant == confirmationSkipped)
}

// surveySteps runs one survey at a time, beside the handlers and the commits. Another rev confirms
// nothing, but may be that of the instance's own commit.
func (a actor) surveySteps() {
	switch {
	case a.surveyed == 0:
		if waiting := a.arrived &^ a.confirmed; waiting != 0 {
			a.do("begins a survey", nil, func() { a.surveyed = waiting })
		}
	case a.surveyResult == notRead:
		a.do("has its record read by the survey", nil, func() {
			a.surveyResult = otherRev
			if a.known.record || a.mutant == surveyIgnoresRev {
				a.surveyResult = ownRev
			}
		})
	default:
		a.do("ends the survey", nil, func() {
			if a.mutant == earlierSurveyConfirms {
				a.surveyed = a.arrived
			}
			if a.surveyResult == ownRev {
				a.confirmed |= a.surveyed
			}
			a.surveyed, a.surveyResult = 0, notRead
		})
	}
}

// confirmByCommit follows a commit that has succeeded.
func (a actor) confirmByCommit() {
	if a.mutant == earlierCommitConfirms {
		a.committing = a.arrived
	}
	a.confirmed |= a.committing
	a.committing = 0
}
