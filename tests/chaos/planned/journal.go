// Package planned runs a cluster of real nodes under load through planned operations, none of which
// may fail a call. "Planned operations" in docs/internals/testing.md describes the run.
//
//	make planned PLANNEDTIME=10m PLANNEDFLAGS='-seed 7 -size 5'
//
// The applications are in app (Go) and testdata (Erlang). They and the test append their events to
// one journal, so its order is that of real time, and no check compares clocks. The alarms and the
// transfers have journals and checkers of their own (alarms_test.go, transfers_test.go).
package planned

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/paxoskv/paxoskv/tests/support/alarms"
)

// EventType says what has happened.
type EventType string

// The events of clients. Subject is an activity, such as "locks", or else a key.
const (
	// Progressed: an activity has completed a round. Failed: it has had the error in Detail.
	Progressed EventType = "progressed"
	Failed     EventType = "failed"
	// Read and Wrote: the only writer of a counter has read or stored Number.
	Read  EventType = "read"
	Wrote EventType = "wrote"
	// Locked and Unlocking enclose a turn with the fencing token Number.
	Locked    EventType = "locked"
	Unlocking EventType = "unlocking"
)

// The events of the entity or singleton in Subject.
const (
	// Started: an instance has loaded Number, the count of the messages that its predecessors have
	// handled. Stopped: its last callback is about to return.
	Started EventType = "started"
	Stopped EventType = "stopped"
	// Handled and Acknowledged concern the message Number of the sender in Detail.
	Handled      EventType = "handled"
	Acknowledged EventType = "acknowledged"
	// Received is Handled for an entity that does not record its instances. Refused: its host has
	// no handler for a cast.
	Received EventType = "received"
	Refused  EventType = "refused"
	// Entered and Returned enclose a callback that a via name has reached.
	Entered  EventType = "entered"
	Returned EventType = "returned"
	// Armed: an entity whose init sets an alarm is about to start. Fired: that alarm has fired.
	Armed EventType = "armed"
	Fired EventType = "fired"
)

// The events of the callers of the hot entity in Subject. Detail has the name of a call, and after
// a reply also the node of the instance.
const (
	// Called: a call is about to begin. One of the next five events is its result.
	Called EventType = "called"
	// Added and Confirmed: an increment or a read has returned the count Number.
	Added     EventType = "added"
	Confirmed EventType = "confirmed"
	// Undone: the handler has failed on request.
	Undone EventType = "undone"
	// Indeterminate and Unapplied: the call has failed, and may or must not have raised the count.
	Indeterminate EventType = "indeterminate"
	Unapplied     EventType = "unapplied"
	// Shared: several increments have waited for the same save.
	Shared EventType = "shared"
)

// The events of the operator.
const (
	// Began: the operation in Subject has begun.
	Began EventType = "began"
	// Launched, Signaled and Exited concern the process of the node in Subject. Number is the
	// offset of a launched node's clock, in seconds.
	Launched EventType = "launched"
	Signaled EventType = "signaled"
	Exited   EventType = "exited"
	// Completed: an application has completed the step in Subject, such as a command.
	Completed EventType = "completed"
	// OutageBegan and OutageEnded enclose a stop and start of all nodes.
	OutageBegan EventType = "outage_began"
	OutageEnded EventType = "outage_ended"
	// FullBegan and FullEnded enclose the time in which the cluster may be full.
	FullBegan EventType = "full_began"
	FullEnded EventType = "full_ended"
)

// Event is a line of the journal. Its fields are separated by tabs.
type Event struct {
	// Time is only for the reader of a failure.
	Time    string
	Node    string
	Type    EventType
	Subject string
	Number  int
	Detail  string
}

// String returns the line of the event.
func (e Event) String() string {
	detail := strings.Join(strings.Fields(e.Detail), " ")
	return fmt.Sprintf("%s\t%s\t%s\t%s\t%d\t%s", e.Time, e.Node, e.Type, e.Subject, e.Number, detail)
}

// ParseEvent is the reverse of Event.String.
func ParseEvent(line string) (Event, error) {
	fields := strings.Split(line, "\t")
	if len(fields) != 6 {
		return Event{}, fmt.Errorf("the journal has the malformed line %q", line)
	}
	number, err := strconv.Atoi(fields[4])
	return Event{fields[0], fields[1], EventType(fields[2]), fields[3], number, fields[5]}, err
}

// The files in the directory of a run.
const (
	JournalFile = "journal"
	// OverloadFile exists while the machine is overloaded.
	OverloadFile = "overload"
	// OutageFile exists while all nodes stop. It names the node whose instances are slow to stop.
	OutageFile = "outage"
	// ChainsFile exists while the endless chains of casts continue.
	ChainsFile = "chains"
	// FullFile exists while the cluster may be full. No instance then exits, because its last save
	// could be refused.
	FullFile = "full"
	// HotFile has the id of the hot entity.
	HotFile = "hot"
)

// LacksHandlerEnv is "true" for an application whose host of the kind notes has no handler.
const LacksHandlerEnv = "PLANNED_LACKS_HANDLER"

// The text keys that all clients use.
const (
	// BeatKey is a counter that all watch.
	BeatKey = "beat"
	// TurnKey is the lock for which all compete. Its holder writes GuardedKey.
	TurnKey    = "turn"
	GuardedKey = "guarded"
	// TakenKey is never free, so every node has waiters when it stops.
	TakenKey = "taken"
	// CopySuffix turns the key of a counter into that of its copy. A transaction writes both.
	CopySuffix = "/copy"
)

// Journal appends the events of one node or client.
type Journal struct {
	Node string
	file *os.File
}

// OpenJournal opens or creates the journal in the directory of a run.
func OpenJournal(dir, node string) (Journal, error) {
	file, err := os.OpenFile(filepath.Join(dir, JournalFile), os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o644)
	return Journal{node, file}, err
}

// Of returns the same journal for another client.
func (j Journal) Of(node string) Journal { return Journal{node, j.file} }

// Close closes the journal for all its clients.
func (j Journal) Close() error { return j.file.Close() }

// Add appends an event with one write. It panics if that fails, because the run is then void.
func (j Journal) Add(t EventType, subject string, number int, detail string) {
	e := Event{alarms.TrueTime().UTC().Format("15:04:05.000"), j.Node, t, subject, number, detail}
	if _, err := j.file.WriteString(e.String() + "\n"); err != nil {
		panic(err)
	}
}

// Note appends an event that has only a subject.
func (j Journal) Note(t EventType, subject string) { j.Add(t, subject, 0, "") }

// Report appends the result of an activity's round.
func (j Journal) Report(activity string, err error) {
	if err != nil {
		j.Add(Failed, activity, 0, err.Error())
		return
	}
	j.Note(Progressed, activity)
}
