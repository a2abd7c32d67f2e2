package transfer

// A persistent node writes to a journal while a checkpoint applies the previous one. If the journal
// is full first, every write waits for the checkpoint, which takes longer as the data grows. So a
// pass stores at most one reply of the largest size during a checkpoint, and leaves the rest of the
// journal to requests. It gets that share even if checkpoints follow each other without a break.

// checkpoint is the state of the disk's checkpoint.
type checkpoint struct {
	isRunning bool
	// bytesBefore is Totals.Bytes at its start.
	bytesBefore uint64
}

// SetCheckpoint records that the disk has started a new checkpoint, or runs none any more.
func (t *Totals) SetCheckpoint(isRunning bool) { t.checkpoint = checkpoint{isRunning, t.Bytes} }

// awaitsCheckpoint reports whether the next entries would exceed the pass's share of the journal.
func (p *Pass) awaitsCheckpoint() bool {
	c := p.totals.checkpoint
	if !c.isRunning || len(p.wanted) == 0 || p.isUrgent() {
		return false
	}
	stored := int(p.totals.Bytes - c.bytesBefore)
	return stored+p.pacing.room > p.pacing.maxRoom
}
