package entitymodel

// A result is the reply to an attempt of a keyed call.
type result uint8

const (
	success result = iota
	declaredError
	// notHandled stands for busy, full, too_large and unavailable.
	notHandled
	expired
	// unknownRequest also stands for bad_request. It has a receipt, and refusal has none.
	unknownRequest
	refusal
)

// keyedCallSteps admits an attempt (rule 3). Its duplicates wait until it is answered.
func (a actor) keyedCallSteps(r *request) {
	first, second := a.lacksReceipt, a.isInTime
	if a.mutant == untilBeforeReceipt {
		first, second = second, first
	}
	if a.admitting.contains(r.id) {
		a.do("ends the admission of", r, func() {
			a.admitting &^= r.id
			if second(r) {
				a.queued |= r.id
			}
		})
		if a.now > a.until[r.index] {
			a.do("returns expired for", r, func() {
				a.admitting &^= r.id
				a.answer(r, expired)
			})
		}
		return
	}
	begin := func(until tick) {
		a.until[r.index] = until
		if first(r) {
			a.admitting |= r.id
		}
	}
	if r.key == noCaller {
		a.do("begins the admission of", r, func() { begin(0) })
		return
	}
	if a.caller.phase == sending {
		a.do("begins the admission of", r, func() {
			a.caller.phase, a.awaited = waiting, r.id
			begin(a.caller.until)
		})
	}
	for until := range a.now + 1 {
		if a.caller.abandoned.contains(setOf(int(until))) {
			a.do("begins the admission of a delayed attempt of", r, func() { begin(until) })
		}
	}
}

// lacksReceipt reads the receipt, and answers the attempt if there is one.
func (a actor) lacksReceipt(r *request) bool {
	saved := a.receipts[r.index]
	if saved.reply == unknownRequest && a.mutant == storedRefusalDiscarded {
		a.receipts[r.index] = receipt{}
		a.rejected &^= r.id
		return true
	}
	if !saved.exists || a.mutant == receiptNotRead {
		return true
	}
	a.answer(r, saved.reply)
	return false
}

// isInTime checks Until by clocks that have stepped back, and answers a late attempt.
func (a actor) isInTime(r *request) bool {
	if a.now-margin <= a.until[r.index] || a.mutant == untilIgnored {
		return true
	}
	a.answer(r, expired)
	return false
}

// queuedCallSteps ends an admitted attempt without its handler (rules 3 and 4).
func (a actor) queuedCallSteps(r *request) {
	end := func(reply result) {
		a.queued &^= r.id
		a.answer(r, reply)
	}
	if a.now > a.until[r.index] {
		a.do("returns expired at the turn of", r, func() { end(expired) })
	}
	if !r.mayBeUnknown {
		return
	}
	a.do("has no handler for", r, func() {
		a.queued &^= r.id
		a.open.rejected |= r.id // as a host of release 0.6 does, and any host for an old caller
	})
	if !r.hasOldCaller || a.mutant == oldCallerWithoutReceipt {
		a.do("refuses", r, func() { end(refusal) })
	}
}

// writeReceipt saves the reply to a keyed call of the group that commits (rule 4).
func (a actor) writeReceipt(r *request) {
	saved := receipt{exists: true, reply: a.saving.replyTo(r), deadline: a.until[r.index]}
	if r.key == givenRetention && a.mutant != deadlineWithoutRetention {
		saved.deadline += retention
	}
	if a.mutant != deadlineWithoutMargin {
		saved.deadline += margin
	}
	if saved.reply == success || a.mutant != noReceiptForError {
		a.receipts[r.index] = saved
	}
}

func (g group) replyTo(r *request) result {
	switch {
	case !g.rejected.contains(r.id):
		return success
	case r.mayBeUnknown:
		return unknownRequest
	}
	return declaredError
}

// answer ends an attempt of any request.
func (a actor) answer(r *request, reply result) {
	a.require(reply != success || a.applied.contains(r.id), wrongReply)
	a.require(reply != declaredError || a.rejected.contains(r.id), wrongReply)
	a.until[r.index] = 0
	if a.awaited.contains(r.id) {
		a.awaited = 0
		a.onReply(r, reply)
	}
}
