package entitymodel

import "slices"

// environmentSteps are the steps of the clock, the store, the polls and an operator.
func (m *model) environmentSteps() {
	if m.now < m.maxTime {
		m.step(label{"the clock", "advances", nil}, func() { m.now++ })
	}
	for _, r := range m.requests {
		if saved := m.receipts[r.index]; saved.exists && m.now > saved.deadline {
			m.step(label{"the store", "erases the receipt of", r}, func() { m.receipts[r.index] = receipt{} })
		}
		if m.backoffs.contains(r.id) {
			m.step(label{"the store", "writes the backoff of", r}, func() {
				m.backoffs &^= r.id
				m.messages |= r.id
				m.changeRevs(r.receiver, revs{messages: r.id})
			})
		}
		if r.mayBeDropped && m.messages.contains(r.id) {
			m.step(label{"an operator", "drops", r}, func() {
				m.messages &^= r.id
				m.dropped |= r.id
				m.changeRevs(r.receiver, revs{messages: r.id})
			})
		}
	}
	if m.hasDeletes && m.records[0].state != 0 {
		m.step(label{"an operator", "deletes A", nil}, m.deleteEntity)
	}
	if m.hasHint && !m.mayNeedHint() {
		m.step(label{"a poll", "finds the hint obsolete", nil}, func() { m.isDeletingHint = true })
	}
	if m.isDeletingHint {
		m.step(label{"a poll", "deletes the hint", nil}, func() { m.hasHint, m.isDeletingHint = false, false })
	}
}

func (m *model) deleteEntity() {
	m.deleted |= m.records[0].state
	m.voided |= m.messages & m.timers
	m.records[0] = record{}
	m.changeRevs(0, revs{record: true})
	if m.mutant == deleteErasesReceipts {
		clear(m.receipts[:])
	}
}

// mayNeedHint reports whether the record has the alarm, or still the rev that the hint names.
func (m *model) mayNeedHint() bool {
	return m.records[0].state.intersects(m.alarmSetters) || slices.ContainsFunc(m.instances[0][:], func(in instance) bool {
		return in.known.record && in.saving.applied.intersects(m.alarmSetters)
	})
}
