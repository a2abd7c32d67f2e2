// Package alarms is the workload and the checker of alarms in both modes of the chaos suite.
//
// Its entities are timers, in Go (timer.go) and in Erlang (testdata/chaos_timer.erl). They append
// each save and each firing to one journal, whose order is therefore that of real time. The checker
// reads only the journal, so it wakes no entity.
package alarms

import (
	"errors"
	"fmt"
	"os"
	"syscall"
	"time"
)

// JournalEnv is the environment variable that passes the path of the journal to a host.
const JournalEnv = "CHAOS_ALARMS"

type eventType string

// The events of a timer.
const (
	// saving and saved enclose a save. Without saved, its outcome is unknown.
	saving eventType = "saving"
	saved  eventType = "saved"
	// fired and woke are calls of the alarm's callback, with the number in the instance's state.
	// It is woke if the instance has had no request.
	fired eventType = "fired"
	woke  eventType = "woke"
)

// The events of the operator, for each timer in a backup.
const (
	// backingUp and backedUp enclose a backup.
	backingUp eventType = "backing_up"
	backedUp  eventType = "backed_up"
	// restoring and restored enclose all attempts to restore the last backup. The timer must have
	// saved since that backup, because a restore does not write a record that is unchanged.
	restoring eventType = "restoring"
	restored  eventType = "restored"
)

// The runtimes of hosts.
const (
	inGo     = "Go"
	inErlang = "Erlang"
)

// event is a line of the journal. Its times are Unix milliseconds of the true clock.
type event struct {
	time int64
	what eventType
	// number and at are those of a Request.
	number        int
	at            int64
	id            string
	runtime, node string
}

// String returns the line of the event.
func (e event) String() string {
	return fmt.Sprintln(e.time, e.what, e.number, e.at, e.id, e.runtime, e.node)
}

func parseEvent(line string) (e event, err error) {
	_, err = fmt.Sscanln(line, &e.time, &e.what, &e.number, &e.at, &e.id, &e.runtime, &e.node)
	if err != nil {
		return e, fmt.Errorf("the journal of the alarms has the malformed line %q: %w", line, err)
	}
	return e, nil
}

// appendTo appends the event with one write. It panics if that fails, because the run is then void.
func (e event) appendTo(journal string) {
	file, err := os.OpenFile(journal, os.O_WRONLY|os.O_APPEND, 0)
	if err == nil {
		e.time = TrueTime().UnixMilli()
		_, err = file.WriteString(e.String())
		err = errors.Join(err, file.Close())
	}
	if err != nil {
		panic(err)
	}
}

// TrueTime returns the kernel's time, which package hooks does not change.
func TrueTime() time.Time {
	var t syscall.Timeval
	if err := syscall.Gettimeofday(&t); err != nil {
		panic(err)
	}
	return time.Unix(int64(t.Sec), int64(t.Usec)*int64(time.Microsecond))
}
