package entitymodel

// A keyMode is how the caller of a keyed call gets its Until.
type keyMode uint8

const (
	// noCaller omits the caller: attempts with one Until arrive at any time, any number of times.
	noCaller keyMode = iota
	generatedKey
	givenUntil
	givenRetention
)

type callerPhase uint8

const (
	notStarted callerPhase = iota
	sending
	waiting
	returned
)

// caller is the program that makes request 0, together with its host (rule 4). The number of its
// attempts is not limited.
type caller struct {
	phase callerPhase
	until tick
	// start is when the first call began.
	start            tick
	isRepetition     bool
	wasIndeterminate bool
	// abandoned has the Until of each indeterminate attempt, which may still arrive.
	abandoned set
}

func (m *model) callerSteps() {
	c, r := &m.caller, m.requests[0]
	do := func(action string, change func()) { m.step(label{"the caller", action, r}, change) }
	switch {
	case r.key == noCaller:
	case c.phase == notStarted:
		do("calls", func() { *c = caller{phase: sending, until: m.now, start: m.now} })
	case c.phase != returned:
		do("gets indeterminate, and resends", m.abandonAttempt)
		if c.phase == sending {
			do("finds no host for", func() { m.onReply(r, notHandled) })
		}
	case r.key == givenUntil, r.key == givenRetention && m.isWithinRetention():
		do("repeats", func() {
			c.phase, c.isRepetition = sending, true
			m.refused = 0 // an error describes only its own call
			if r.key == givenRetention {
				c.until = m.now
			}
		})
	}
}

// isWithinRetention reports whether the guarantee covers a repetition that chooses its Until now.
func (m *model) isWithinRetention() bool { return m.now <= m.caller.start+retention }

func (m *model) abandonAttempt() {
	c := &m.caller
	c.phase, c.wasIndeterminate = sending, true
	c.abandoned |= setOf(int(c.until))
	for host := range maxHosts {
		m.instances[0][host].awaited = 0
	}
}

func (m *model) onReply(r *request, reply result) {
	c := &m.caller
	if reply == expired && m.mayChooseUntilAgain(r) {
		c.phase, c.until = sending, m.now
		return
	}
	if m.meansNotHandled(r, reply) && !c.isRepetition {
		m.refused |= r.id
	}
	c.phase, c.wasIndeterminate = returned, false
}

// meansNotHandled reports whether the program is told that its call has had no effect.
func (m *model) meansNotHandled(r *request, reply result) bool {
	isCertain := !m.caller.wasIndeterminate
	switch reply {
	case notHandled:
		return isCertain || m.mutant == indeterminateForgotten
	case refusal:
		return isCertain || r.hasOldCaller || m.mutant == refusalIsDefinite
	case expired:
		return m.mutant == expiredMeansNotHandled
	}
	return reply == unknownRequest
}

func (m *model) mayChooseUntilAgain(r *request) bool {
	switch {
	case r.key == givenUntil:
		return m.mutant == givenUntilReplaced
	case m.caller.wasIndeterminate:
		return m.mutant == newUntilAfterIndeterminate
	}
	return !m.caller.isRepetition || m.isWithinRetention()
}
