package transfers

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/paxoskv/paxoskv/tests/support/alarms"
)

// The environment variables of a host.
const (
	// JournalEnv has the path of the journal.
	JournalEnv = "CHAOS_TRANSFERS"
	// NodeEnv has the name of a Go node.
	NodeEnv = "CHAOS_NODE"
)

// Outcome is the result of a call, and the type of its event in the journal.
type Outcome string

// The outcomes.
const (
	// Acknowledged and Rejected are the replies of a handler.
	Acknowledged Outcome = "acknowledged"
	Rejected     Outcome = "rejected"
	// Refused and Full: the call has had no effect.
	Refused Outcome = "refused"
	Full    Outcome = "full"
	// Indeterminate, Expired and Unanswered: the call has had its effect at most once. The journal
	// has no event for the last.
	Indeterminate Outcome = "indeterminate"
	Expired       Outcome = "expired"
	Unanswered    Outcome = "unanswered"
	// undocumented is any other error.
	undocumented Outcome = "undocumented"
)

// The other events. The number of handling is that of a transfer, and all others have an order's.
const (
	called   = "called"
	handling = "handling"
)

// The runtimes of nodes.
const (
	inGo     = "Go"
	inErlang = "Erlang"
)

// event is a line of the journal.
type event struct {
	time          time.Time
	what          Outcome
	number        int
	runtime, node string
	// detail is the reply or the error.
	detail string
}

// note appends an event with one write. It panics if that fails, because the run is then void.
func note(what Outcome, number int, detail string) {
	file, err := os.OpenFile(os.Getenv(JournalEnv), os.O_WRONLY|os.O_APPEND, 0)
	if err == nil {
		detail = strings.Join(strings.Fields(detail), " ")
		_, err = fmt.Fprintf(file, "%d %s %d %s %s\t%s\n", alarms.TrueTime().UnixMicro(), what, number, inGo, os.Getenv(NodeEnv), detail)
		err = errors.Join(err, file.Close())
	}
	if err != nil {
		panic(err)
	}
}

// parseJournal returns the events of all complete lines.
func parseJournal(text string) (events []event, _ error) {
	for line := range strings.Lines(text[:strings.LastIndex(text, "\n")+1]) {
		var e event
		var micros int64
		fields, detail, _ := strings.Cut(line, "\t")
		if _, err := fmt.Sscanln(fields, &micros, &e.what, &e.number, &e.runtime, &e.node); err != nil {
			return nil, fmt.Errorf("the journal of the transfers has the malformed line %q: %w", line, err)
		}
		e.time, e.detail = time.UnixMicro(micros), strings.TrimSpace(detail)
		events = append(events, e)
	}
	return events, nil
}
