package entitymodel

// A commit is the progress of a save.
type commit struct {
	// latest has the conditions that hold for the transaction whose result the instance awaits.
	// earlier has those of an indeterminate one, which may still commit.
	latest, earlier revs
	isResent        bool
	hasSucceeded    bool
}

// commitSteps saves a group (rules 1 and 2).
func (a actor) commitSteps() {
	c := &a.commit
	if a.saving.requests() == 0 {
		if a.open.requests() != 0 {
			a.do("sends its commit", nil, a.sendCommit)
		}
		return
	}
	if a.hasStoreFaults {
		a.storeFaultSteps()
	}
	switch {
	case c.hasSucceeded:
		a.do("replies, and reads the record", nil, a.finishCommit)
		a.do("learns that its commit has succeeded", nil, a.confirmByCommit)
	case a.mayCommit(c.latest):
		a.do("commits", nil, func() {
			a.applyCommit()
			c.hasSucceeded = true
		})
	case a.mutant == equalValueProvesCommit && a.hasWrittenValue():
		a.do("finds its value after a failed commit", nil, a.finishCommit)
	}
}

// storeFaultSteps aborts and refuses transactions, and loses their results.
func (a actor) storeFaultSteps() {
	c := &a.commit
	for _, conditions := range []*revs{&c.latest, &c.earlier} {
		a.do("has a transaction aborted, which continues", nil, func() {
			locked := *conditions
			a.changeRevs(a.entity, locked)
			*conditions = locked
		})
	}
	if !c.isResent {
		a.do("gets indeterminate, and resends its commit", nil, func() {
			*c = commit{latest: a.conditions(), earlier: c.latest, isResent: true}
			if a.mutant == resentWithCurrentRev {
				c.latest.record = a.record().owner == a.asOwner()
			}
		})
	} else if a.mayCommit(c.earlier) {
		a.do("commits by its indeterminate transaction", nil, a.applyCommit)
	}
	if !c.hasSucceeded && (!c.isResent || a.mutant == refusalOfResentIsDefinite) {
		a.do("has its commit refused", nil, a.undoCommit)
	}
}

func (a actor) consumed() set { return a.saving.requests() & a.allMessages }

func (a actor) conditions() revs { return revs{a.known.record, a.known.messages & a.consumed()} }

func (a actor) sendCommit() {
	a.saving, a.open = a.open, group{}
	a.saving.state, a.committing = a.state, a.arrived
	a.commit = commit{latest: a.conditions()}
	switch a.mutant {
	case postBeforeCommit:
		a.messages |= a.saving.posts
	case hintBeforeCommit:
		a.writeHint()
	}
}

func (a actor) mayCommit(conditions revs) bool {
	for r := range a.each(a.saving.requests()) {
		if a.receipts[r.index].exists {
			return false
		}
	}
	return (conditions.record || a.mutant == recordUnchecked) &&
		(conditions.messages == a.consumed() || a.mutant == messageUnchecked)
}

func (a actor) applyCommit() {
	g := a.saving
	a.recordHistory()
	*a.record() = record{a.asOwner(), g.state}
	for _, write := range keyWrites {
		if a.mutant != write.postponedBy {
			write.apply(a)
		}
	}
	if a.mutant != hintBeforeCommit {
		a.writeHint()
	}
	a.changeRevs(a.entity, revs{true, a.consumed() | g.cancels})
}

// keyWrites are the writes of receipts and messages, each with the mutant that takes it out of the
// transaction.
var keyWrites = []struct {
	postponedBy mutant
	apply       func(actor)
}{
	{postAfterCommit, func(a actor) { a.messages |= a.saving.posts &^ a.saving.cancels }},
	{deleteAfterCommit, func(a actor) { a.messages &^= a.consumed() }},
	{cancelAfterCommit, func(a actor) { a.messages &^= a.saving.cancels }},
	{receiptAfterCommit, func(a actor) {
		for r := range a.each(a.saving.requests()) {
			if r.kind == keyedCall {
				a.writeReceipt(r)
			}
		}
	}},
}

func (a actor) writeHint() {
	if a.saving.applied.intersects(a.alarmSetters) {
		a.hasHint, a.isDeletingHint = true, false
	}
}

func (a actor) recordHistory() {
	g := a.saving
	a.require(!a.ended().intersects(g.requests()), repeatedRequest)
	a.require(!a.voided.intersects(g.requests()), voidTimerCommits)
	a.applied |= g.applied
	a.rejected |= g.rejected
	a.canceled |= g.cancels &^ a.ended()
	for r := range a.each(g.requests()) {
		a.require(a.ended().contains(r.follows|r.lowerCounts), wrongOrder)
	}
}

func (a actor) hasWrittenValue() bool { return *a.record() == record{a.asOwner(), a.saving.state} }

func (a actor) finishCommit() {
	for _, write := range keyWrites {
		if a.mutant == write.postponedBy {
			write.apply(a)
		}
	}
	for r := range a.each(a.saving.requests()) {
		a.answer(r, a.saving.replyTo(r))
	}
	adopts := a.hasWrittenValue() || a.mutant == anyRevAdopted ||
		a.mutant == ownerNotCompared && a.record().state == a.saving.state
	if !adopts {
		a.kill()
		return
	}
	a.known.record = true
	a.saving, a.commit = group{}, commit{}
}

// undoCommit answers a group that the store has refused. The instance survives unless a later
// handler has run. Its queued messages may follow one of the group, so they are admitted again.
func (a actor) undoCommit() {
	for r := range a.each(a.saving.requests()) {
		a.answer(r, notHandled)
	}
	if a.open.requests() != 0 && a.mutant != laterHandlersSurviveRefusal {
		a.kill()
		return
	}
	if a.mutant != refusalKeepsState {
		a.state &^= a.saving.applied
	}
	if a.mutant != refusedCountsAsHandled {
		a.handled &^= a.consumed()
	}
	if a.mutant != refusalKeepsFollowers {
		a.queued &^= a.allMessages
	}
	a.saving, a.commit = group{}, commit{}
}
