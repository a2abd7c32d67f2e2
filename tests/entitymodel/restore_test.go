package entitymodel

// restoreSteps takes one backup, and restores it once (rule 9). A restore that reports its messages
// as skipped guarantees nothing, so it is no step.
func (m *model) restoreSteps() {
	do := func(action string, change func()) { m.step(label{"an operator", action, nil}, change) }
	if !m.hasRestores || m.isRestored {
		return
	}
	if !m.hasBackup {
		do("takes a backup", func() { m.backup, m.hasBackup = m.store, true })
		return
	}
	if m.isRestoring {
		do("restores into the used cluster", m.restore)
		return
	}
	if m.mutant == backupSplitsTransaction {
		do("reads the messages for the backup", func() { m.backup.messages = m.messages })
	}
	do("restores into a new cluster", func() {
		m.world = world{backup: m.backup, claims: m.claims}
		m.restore()
	})
	hasHosts := m.instances != [maxEntities][maxHosts]instance{}
	if (!hasHosts || m.mutant == restoreIgnoresHosts) && m.isPartOfBackup() {
		do("checks the used cluster", func() { m.isRestoring = true })
	}
}

// isPartOfBackup reports whether the backup has all that the cluster has. Equal records do not
// suffice, because a handler may keep its state.
func (m *model) isPartOfBackup() bool {
	for entity, r := range m.records {
		if r.state != 0 && r.state != m.backup.records[entity].state && m.mutant != restoreIgnoresRecords {
			return false
		}
	}
	for i, r := range m.receipts {
		if r.exists && !m.backup.receipts[i].exists && m.mutant != restoreIgnoresReceipts {
			return false
		}
	}
	return m.backup.messages.contains(m.messages) || m.mutant == restoreIgnoresMessages
}

// restore writes the absent keys. The invariants must then hold for the history of the backup.
func (m *model) restore() {
	for entity, r := range m.backup.records {
		if m.records[entity].state == 0 && r.state != 0 {
			m.records[entity] = record{state: r.state}
			m.changeRevs(entity, revs{record: true})
		}
	}
	for i, r := range m.backup.receipts {
		if !m.receipts[i].exists && m.mutant != restoreOmitsReceipts {
			m.receipts[i] = r
		}
	}
	m.messages |= m.backup.messages
	m.history = m.backup.history
	m.backup, m.hasBackup, m.isRestoring, m.isRestored = store{}, false, false, true
}
