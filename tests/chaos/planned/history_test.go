package planned

import (
	"fmt"
	"regexp"
	"strings"
)

// history judges the events of a journal in their order.
type history struct {
	// position is the number of events so far.
	position   int
	violations []string
	// operation is the last one that has begun. stopping has the nodes that have been signaled.
	operation string
	inOutage  bool
	mayBeFull bool
	stopping  map[string]bool
	// latest has the position of the last event Progressed or Completed, by node and subject.
	latest map[[2]string]int
	counts map[EventType]int
	// latestOfType has the position of the last event of each type.
	latestOfType map[EventType]int

	entities map[string]*entityHistory
	// unhandled has the position of each acknowledgment whose message has not been handled, and
	// unacknowledged has the messages for which it is the reverse.
	unhandled      map[delivery]int
	unacknowledged map[delivery]bool
	// written has the last acknowledged value of each counter.
	written map[string]int
	// turn is the last event Locked. It has a node until the turn is over.
	turn Event
	// hot has the entities that are or were hot, and hotMoves counts their changes of host.
	hot      map[string]*hotHistory
	hotMoves int
}

// delivery identifies a message.
type delivery struct {
	entity, sender string
	number         int
}

// entityHistory is that of an entity or the singleton.
type entityHistory struct {
	// node runs the current instance, if there is one.
	node    string
	handled int
	// enteredOn is the node of a callback that has not returned.
	enteredOn string
	isArmed   bool
	// last has the number of each sender's last handled message.
	last map[string]int
}

func newHistory() *history {
	return &history{stopping: make(map[string]bool), latest: make(map[[2]string]int),
		counts: make(map[EventType]int), entities: make(map[string]*entityHistory),
		latestOfType: make(map[EventType]int), hot: make(map[string]*hotHistory),
		unhandled: make(map[delivery]int), unacknowledged: make(map[delivery]bool), written: make(map[string]int)}
}

func (h *history) violate(e Event, format string, args ...any) {
	h.violations = append(h.violations, fmt.Sprintf("%s, in %s, on %s: %s", e.Time, h.operation, e.Node, fmt.Sprintf(format, args...)))
}

// refusedAsFull matches the error of a full cluster in each client.
var refusedAsFull = regexp.MustCompile(`\bfull\b`)

func (h *history) add(e Event) {
	h.position++
	h.counts[e.Type]++
	h.latestOfType[e.Type] = h.position
	switch e.Type {
	case Began:
		h.operation = e.Subject
	case Signaled, Launched:
		h.stopping[e.Subject] = e.Type == Signaled
	case Exited:
		h.onExit(e)
	case OutageBegan, OutageEnded:
		h.inOutage = e.Type == OutageBegan
	case FullBegan, FullEnded:
		h.mayBeFull = e.Type == FullBegan
	case Progressed, Completed:
		h.latest[[2]string{e.Node, e.Subject}] = h.position
	case Failed:
		if !h.inOutage && !(h.mayBeFull && refusedAsFull.MatchString(e.Detail)) {
			h.violate(e, "a call has failed: %s: %s", e.Subject, e.Detail)
		}
	case Read, Wrote:
		h.onCounter(e)
	case Locked, Unlocking:
		h.onTurn(e)
	case Started, Stopped, Handled:
		h.onInstance(e)
	case Received:
		h.onHandled(e, h.entity(e.Subject))
	case Refused, Shared: // only counted
	case Called:
		h.onHotCall(e)
	case Added, Confirmed, Undone, Indeterminate, Unapplied:
		h.onHotResult(e)
	case Entered:
		h.onEntered(e)
	case Returned:
		h.entity(e.Subject).enteredOn = ""
	case Armed, Fired:
		h.entity(e.Subject).isArmed = e.Type == Armed
	case Acknowledged:
		h.onAcknowledged(e)
	default:
		h.violate(e, "the event %q is unknown", e.Type)
	}
}

func (h *history) onExit(e Event) {
	for name, entity := range h.entities {
		if entity.enteredOn == e.Subject {
			h.violate(e, "a callback was interrupted: %s has exited before %s has returned", e.Subject, name)
			entity.enteredOn = ""
		}
		if entity.node == e.Subject {
			h.violate(e, "state is lost: %s has exited before %s has saved", e.Subject, name)
			entity.node = ""
		}
	}
	if h.turn.Node == e.Subject {
		h.turn.Node = ""
	}
}

// onCounter allows a read of one more than was acknowledged, because the writer may have stopped.
func (h *history) onCounter(e Event) {
	last := h.written[e.Subject]
	switch {
	case e.Number < last:
		h.violate(e, "a write is lost: %s is %d after %d", e.Subject, e.Number, last)
	case e.Number > last+1:
		h.violate(e, "a write is duplicated: %s is %d after %d", e.Subject, e.Number, last)
	case e.Number > 0:
		h.written[e.Subject] = e.Number
	}
}

// onTurn allows an overlap with a holder whose node stops, because the stop ends its lock.
func (h *history) onTurn(e Event) {
	switch {
	case e.Type == Unlocking && e.Number == h.turn.Number:
		h.turn.Node = ""
	case e.Type == Unlocking:
	case e.Number <= h.turn.Number && !h.stopping[e.Node]:
		h.violate(e, "the fencing token %d follows %d", e.Number, h.turn.Number)
	case e.Number <= h.turn.Number:
	default:
		if h.turn.Node != "" && !h.stopping[h.turn.Node] {
			h.violate(e, "two holders overlap: %s still has the lock", h.turn.Node)
		}
		h.turn = e
	}
}

func (h *history) entity(name string) *entityHistory {
	if h.entities[name] == nil {
		h.entities[name] = &entityHistory{last: make(map[string]int)}
	}
	return h.entities[name]
}

func (h *history) onEntered(e Event) {
	entity := h.entity(e.Subject)
	if entity.enteredOn != "" {
		h.violate(e, "a callback was interrupted: %s has not returned on %s", e.Subject, entity.enteredOn)
	}
	entity.enteredOn = e.Node
}

func (h *history) onInstance(e Event) {
	entity := h.entity(e.Subject)
	switch {
	case e.Type == Started && entity.node != "":
		h.violate(e, "two instances overlap: %s has not stopped on %s", e.Subject, entity.node)
	case e.Type == Started && e.Number != entity.handled:
		h.violate(e, "state is lost: %s starts with %d of %d messages", e.Subject, e.Number, entity.handled)
	case e.Type != Started && entity.node != e.Node:
		h.violate(e, "two instances overlap: %s still runs, after a start on %q", e.Subject, entity.node)
	case e.Type == Stopped && e.Subject == singletonID && !h.stopping[e.Node] && !h.inOutage:
		h.violate(e, "a holder was notified: the singleton has stopped although its node keeps running")
	}
	switch e.Type {
	case Started:
		entity.node, entity.handled = e.Node, e.Number
	case Stopped:
		entity.node = ""
	default:
		h.onHandled(e, entity)
	}
}

const singletonID = "singleton/clock"

func (h *history) onHandled(e Event, entity *entityHistory) {
	if last := entity.last[e.Detail]; e.Number <= last {
		h.violate(e, "a message is duplicated or reordered: %s handles %d of %s after %d", e.Subject, e.Number, e.Detail, last)
	}
	entity.handled++
	entity.last[e.Detail] = e.Number
	if e.Subject == singletonID { // its messages are its own
		h.latest[[2]string{"", singletonID}] = h.position
		return
	}
	d := delivery{e.Subject, e.Detail, e.Number}
	if _, acknowledged := h.unhandled[d]; !acknowledged {
		h.unacknowledged[d] = true
	}
	delete(h.unhandled, d)
	for earlier := range h.unhandled {
		if earlier.entity == d.entity && earlier.sender == d.sender && earlier.number < d.number {
			h.violate(e, "%s", earlier.lost())
			delete(h.unhandled, earlier)
		}
	}
}

func (d delivery) lost() string {
	return fmt.Sprintf("a cast is lost: %s has not handled %d of %s", d.entity, d.number, d.sender)
}

func (h *history) onAcknowledged(e Event) {
	d := delivery{e.Subject, e.Detail, e.Number}
	if !h.unacknowledged[d] {
		h.unhandled[d] = h.position
	}
	delete(h.unacknowledged, d)
}

// missingMessage describes a message that was acknowledged before a position and has not been
// handled, or returns "".
func (h *history) missingMessage(before int) string {
	for d, position := range h.unhandled {
		if position <= before {
			return d.lost()
		}
	}
	return ""
}

// missingProgress describes an activity that has not progressed since a position, or returns "".
func (h *history) missingProgress(activities map[string][]string, since int) string {
	for client, names := range activities {
		for _, name := range names {
			if h.latest[[2]string{client, name}] <= since {
				return fmt.Sprintf("no progress: %s of %s", name, client)
			}
		}
	}
	if h.latest[[2]string{"", singletonID}] <= since {
		return "no progress: the singleton does not run"
	}
	return h.missingMessage(since)
}

// missingAlarm describes an alarm of an init that has not fired, or returns "".
func (h *history) missingAlarm() string {
	for name, entity := range h.entities {
		if entity.isArmed {
			return "an alarm that init sets has not fired: " + name
		}
	}
	return ""
}

// runningJob describes a job that has an instance, or returns "".
func (h *history) runningJob() string {
	for name, entity := range h.entities {
		if strings.HasPrefix(name, "jobs/") && entity.node != "" {
			return name + " still runs on " + entity.node
		}
	}
	return ""
}
