package entitymodel

// An actor is one instance, with access to the rest of the world.
type actor struct {
	*model
	*instance
	entity, host int
}

var actorNames = [maxEntities][maxHosts]string{{"A on host 0", "A on host 1"}, {"B on host 0", "B on host 1"}}

func (a actor) do(action string, r *request, change func()) {
	a.step(label{actorNames[a.entity][a.host], action, r}, change)
}

func (a actor) record() *record { return &a.records[a.entity] }

func (a actor) asOwner() uint8 { return uint8(a.host + 1) }

func (a actor) steps() {
	if !a.isAlive {
		a.claimSteps()
		return
	}
	// This step also stands for every failed commit. A transaction that commits after it is
	// equivalent to one that commits just before it.
	a.do("is killed", nil, a.kill)
	if a.sweep != swept {
		a.sweepSteps()
		return
	}
	a.commitSteps()
	a.surveySteps()
	for _, r := range a.requests {
		switch {
		case r.receiver != a.entity:
		case r.kind == read:
			a.readSteps(r)
		case a.queued.contains(r.id):
			a.handlerSteps(r)
			if r.kind == keyedCall {
				a.queuedCallSteps(r)
			}
		case a.unsaved().contains(r.id) && a.mutant != holdEndsWithHandler:
		case r.kind == keyedCall:
			a.keyedCallSteps(r)
		case r.kind == message:
			a.messageSteps(r)
		case !a.delivered.contains(r.id):
			a.do("receives", r, func() {
				a.delivered |= r.id
				a.queued |= r.id
			})
		}
	}
}

func (a actor) kill() { *a.instance = instance{} }

func (a actor) claimSteps() {
	isSymmetric := a.host > 0 && a.record().owner == 0 && !a.instances[a.entity][0].isAlive
	if a.claims == a.maxClaims || isSymmetric || a.isRestoring {
		return
	}
	a.do("claims the record", nil, func() {
		a.claims++
		a.changeRevs(a.entity, revs{record: true})
		a.record().owner = a.asOwner()
		*a.instance = instance{isAlive: true, known: revs{record: true}, state: a.record().state}
		if a.needsSweep() {
			a.sweep = listing
		}
	})
}

// handlerSteps runs a queued request, with each result that its handler may have.
func (a actor) handlerSteps(r *request) {
	if r.callsOut && a.unsaved() != 0 && a.mutant != nestedCallBeforeSave {
		return
	}
	a.do("handles", r, func() {
		a.beginHandler(r)
		a.succeed(r)
	})
	if r.mayReject {
		a.do("rejects", r, func() {
			a.beginHandler(r)
			a.reject(r)
		})
	}
	if r.mayFail {
		a.do("fails in", r, func() {
			a.beginHandler(r)
			a.fail(r)
		})
	}
}

// beginHandler checks that a handler may run. A replaced instance may run any, because it cannot
// commit.
func (a actor) beginHandler(r *request) {
	a.queued &^= r.id
	a.require(!r.isTimer || a.now >= timerTime, earlyTimer)
	if a.known.record {
		a.require(!(a.committed() | a.unsaved()).contains(r.id), repeatedRequest)
		a.require(!(a.canceled | a.unsavedCancels()).contains(r.id), canceledTimerRuns)
	}
	if r.callsOut {
		a.revealState()
	}
}

func (a actor) revealState() { a.require(a.applied.contains(a.state), unsavedStateRevealed) }

func (a actor) succeed(r *request) {
	a.state |= r.change()
	a.handled |= r.id & a.allMessages
	a.open.applied |= r.id
	a.open.posts |= r.posts
	a.cancel(r.cancels & a.ticketsIn(a.state))
	if a.mutant == replyBeforeSave {
		a.revealState()
	}
}

// reject ends a handler with a declared error, which changes no state and consumes a message.
func (a actor) reject(r *request) {
	a.handled |= r.id & a.allMessages
	a.open.rejected |= r.id
	switch a.mutant {
	case errorBeforeSave:
		a.revealState()
	case undoToStoredState:
		a.state = a.record().state
	case undoKeepsPosts:
		a.open.posts |= r.posts
	}
}
