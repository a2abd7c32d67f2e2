package paxos

// Members record each other's durable progress, so that they detect a data directory that was
// rolled back.

// Mark states that a member had made Commits batches of writes durable in one of its incarnations.
type Mark struct {
	Member               NodeID
	Incarnation, Commits uint64
}

// Run is one incarnation of a node, as its data directory records it. Commits is at least the
// number of batches that the incarnation made durable in this directory.
type Run struct{ Incarnation, Commits uint64 }

// MaxRuns is how many earlier incarnations a data directory records.
const MaxRuns = 64

// SavedMarks are the marks that a node keeps across restarts. Losing them can hide a rollback, but
// never fakes one, so they need no sync.
type SavedMarks struct {
	// Cluster and Epoch identify the configuration in which the marks were saved.
	Cluster ClusterID
	Epoch   Epoch
	// Writer is the progress of the node when it saved the marks.
	Writer Run
	Marks  []Mark
}

// Standing is the result of a member's check of its data directory.
type Standing uint8

const (
	// Current means that no rollback is known. The member may vote.
	Current Standing = iota
	// Checking means that the member has restarted and waits for the marks of the others.
	Checking
	// RolledBack means that the member lacks writes that it had made durable.
	RolledBack
)

// Messages between members that have CapMarks.
type (
	// Progress reports that the sender has made a batch of writes durable.
	Progress struct{ Mark Mark }
	// Marks carries all marks that the sender knows, and its standing.
	Marks struct {
		Marks    []Mark
		Standing Standing
		// Informed is set if the sender has checked the marks with which the receiver reported
		// RolledBack.
		Informed bool
		// Reply requests the marks of the receiver.
		Reply bool
	}
)
