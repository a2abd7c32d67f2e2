package entitymodel

// messageSteps admits a message (rule 5). An ended predecessor never returns, so one step can
// stand for the reads of all predecessors.
func (a actor) messageSteps(r *request) {
	isDue := !r.isTimer || a.now >= timerTime || a.mutant == timeIgnored
	isCanceled := a.unsavedCancels().contains(r.id) && a.mutant != readIgnoresUnsavedCancel
	switch {
	case a.admitting.contains(r.id):
		if isDue && !a.messages.intersects(a.predecessorsToRead(r)) {
			a.do("queues", r, func() {
				a.admitting &^= r.id
				a.queued |= r.id
			})
		}
	case a.messages.contains(r.id) && !isCanceled:
		a.do("reads", r, func() {
			a.admitting |= r.id
			a.known.messages |= r.id
		})
	}
}

// predecessorsToRead returns the messages that must be absent before r runs.
func (a actor) predecessorsToRead(r *request) set {
	follows, lower := r.follows, r.lowerCounts
	switch {
	case a.mutant == afterIgnored:
		follows = 0
	case a.mutant == onlyPreviousCount:
		lower = r.previousCount
	case a.handled.intersects(r.previousCount):
		lower = 0
	}
	return (follows | lower) &^ a.handled
}

// fail ends the handler of a message without a result, and sends the backoff swap (rule 6).
func (a actor) fail(r *request) {
	a.backoffs |= r.id & a.known.messages
	a.known.messages &^= r.id
	switch a.mutant {
	case failureConsumesMessage:
		a.messages &^= r.id
	case failedCountsAsHandled:
		a.handled |= r.id
	}
}

// cancel cancels messages of the entity to itself (rule 7).
func (a actor) cancel(tickets set) {
	a.open.cancels |= tickets
	if a.mutant != cancelKeepsQueued {
		a.queued &^= tickets
	}
	if a.mutant != cancelKeepsReadInFlight {
		a.admitting &^= tickets
	}
	if a.mutant == canceledCountsAsHandled {
		a.handled |= tickets
	}
}
