package membership

import "github.com/paxoskv/paxoskv/internal/paxos"

// A node whose data directory has lost records may have forgotten promises and votes. It is treated
// like one that was rolled back (rollback.go), but the evidence is in its own files. So it outputs
// no write until it has a new member ID: a restart then finds the same evidence, and the files stay
// as they are for a salvage.

// LoadLostState records that the loaded state may lack promises and votes, and that its
// configuration may be outdated or missing. Call it after Load and before Resume.
func (m *Member) LoadLostState() {
	m.check = check{standing: paxos.RolledBack, hasLostState: true}
	if !m.cfg.Has(m.self) {
		m.done = 0 // a merge must not read it as a former member
	}
}

// HasLostState reports whether this node has not rejoined since LoadLostState.
func (m *Member) HasLostState() bool { return m.check.hasLostState }
