package report

import (
	"cmp"
	"errors"
	"maps"
	"math"
	"slices"

	"github.com/paxoskv/paxoskv/internal/store/entitykey"
	"github.com/paxoskv/paxoskv/term"
)

// Members count the messages of entities, because hosts on the BEAM export no metrics to them, and
// a kind may have no host. The key of a message has its kind and its time. Only the value, which
// may be on the disk, has its failures and predecessors, so a census reads a bounded number.

const (
	// maxBacklogs is the number of kinds whose messages, or whose alarms, a report describes.
	maxBacklogs = 100
	// maxInspected is the number of a kind's due messages whose values one census reads.
	maxInspected = 1000
	// never is the time of an event that is not expected, in Unix milliseconds.
	never = math.MaxInt64
)

// messageCount counts the messages of each kind during a census. Times are Unix milliseconds.
type messageCount struct {
	now   int64
	kinds map[string]*kindMessages
	// earlier is the result of the previous census, and waits that of this one.
	earlier, waits waits
	// isPending has the predecessors in earlier, and whether this census has found each.
	isPending map[keyHash]bool
	// changesAt is when the result becomes outdated even without a write.
	changesAt int64
}

// kindMessages is the count of one kind.
type kindMessages struct {
	pending, due int64
	oldest       firstKeys
}

func newMessageCount(now int64, earlier waits) *messageCount {
	return &messageCount{now: now, kinds: make(map[string]*kindMessages), earlier: earlier, waits: make(waits),
		isPending: earlier.predecessors(), changesAt: never}
}

// add counts a key of the default bucket, if it is that of a message.
func (c *messageCount) add(key term.Raw) {
	kind, dueAt, isMessage := peekMessageKey(key)
	if !isMessage {
		return
	}
	k := c.kinds[string(kind)]
	if k == nil {
		if len(c.kinds) == maxTallied {
			return
		}
		k = new(kindMessages)
		c.kinds[string(kind)] = k
	}
	k.pending++
	hash := hashOfKey(key)
	if w, isWaiting := c.earlier[hash]; isWaiting {
		c.waits[hash], dueAt = w, w.until
	}
	if _, isAwaited := c.isPending[hash]; isAwaited {
		c.isPending[hash] = true
	}
	if dueAt > c.now {
		c.changesAt = min(c.changesAt, dueAt)
		return
	}
	k.due++
	k.oldest.add(dueAt, key)
}

// peekMessageKey returns the kind and the time in the key of a message.
func peekMessageKey(key term.Raw) (kind []byte, at int64, ok bool) {
	if !entitykey.IsMessageKey(key) {
		return nil, 0, false
	}
	kind, encoded, _ := peekPosition(key, entitykey.PositionBytes)
	position, ok := entitykey.ParsePosition(encoded)
	return kind, position.At, ok
}

// finish reads the oldest messages of the kinds that have waited longest, and ends the count.
func (c *messageCount) finish(r replica) backlogs {
	c.endWaits()
	for _, k := range c.kinds {
		slices.SortFunc(k.oldest, compareRank)
	}
	names := slices.SortedFunc(maps.Keys(c.kinds), func(a, b string) int {
		x, y := c.kinds[a], c.kinds[b]
		return cmp.Or(cmp.Compare(x.firstDue(), y.firstDue()), cmp.Compare(y.pending, x.pending), cmp.Compare(a, b))
	})
	result := backlogs{hasWork: len(names) > 0}
	for _, name := range names[:min(len(names), maxBacklogs)] {
		result.kinds = append(result.kinds, c.inspect(name, r))
	}
	result.waits, result.changesAt = c.waits, c.changesAt
	return result
}

// endWaits forgets the waits for messages that have ended, as a canceled timer has.
func (c *messageCount) endWaits() {
	for hash, w := range c.waits {
		if !c.isPending[w.predecessor] && w.until > c.now {
			delete(c.waits, hash)
			c.changesAt = c.now
		}
	}
}

// firstDue returns the time of the oldest due message, once k.oldest is sorted.
func (k *kindMessages) firstDue() int64 {
	if len(k.oldest) == 0 {
		return never
	}
	return k.oldest[0].rank
}

// inspect classifies the oldest messages of a kind by their values.
func (c *messageCount) inspect(kind string, r replica) backlog {
	k := c.kinds[kind]
	b := newBacklog(kind)
	b.Pending, b.Due = k.pending, k.due
	for _, due := range k.oldest {
		m, err := readMessage(due.key, r)
		if errors.Is(err, errNoMessage) {
			b.Pending, b.Due = b.Pending-1, b.Due-1
			continue
		} else if err != nil || m.Failures > 0 {
			b.Due, b.Failing = b.Due-1, b.Failing+1
			b.addFailure(m.ID, failureOf(&m, err), due.rank)
			continue
		}
		w := c.longestWait(&m, r)
		if w.until <= c.now {
			if since := max(due.rank, w.until); since < b.dueSince {
				b.dueSince, b.Oldest = since, workItem(m.ID, entitykey.Failure{})
			}
			continue
		}
		b.Due--
		c.waits[hashOfKey(due.key)] = w
		c.changesAt = c.now // the next census reads other messages instead, and finds its followers
	}
	return b
}

// errNoMessage means that a key only begins like that of a message.
var errNoMessage = errors.New("the key is not that of a message")

// readMessage returns a message without failures and predecessors if its value is unavailable.
func readMessage(key term.Raw, r replica) (entitykey.Message, error) {
	ticket, isMessage := entitykey.ParseMessageKey(key)
	if !isMessage {
		return entitykey.Message{}, errNoMessage
	}
	value := r.value(key)
	if value == nil {
		return entitykey.Message{Ticket: ticket}, nil
	}
	m, err := entitykey.ParseMessage(ticket, value)
	m.Ticket = ticket
	return m, err
}

// failureOf returns the last failure of a result of readMessage.
func failureOf(m *entitykey.Message, err error) entitykey.Failure {
	if err != nil {
		return entitykey.Failure{Error: err.Error()}
	}
	return m.LastFailure()
}

// longestWait returns the wait of m for the pending predecessor that is due last, or zero.
func (c *messageCount) longestWait(m *entitykey.Message, r replica) (longest wait) {
	add := func(t entitykey.Ticket) (isPending bool) {
		if !r.has(t.Key()) {
			return false
		}
		hash := hashOfTicket(t)
		if until := max(t.At, c.waits[hash].until); until > longest.until {
			longest = wait{until, hash}
		}
		return true
	}
	for _, t := range m.Follows {
		add(t)
	}
	for t := range m.Earlier() {
		if add(t) { // it waits for the earlier ones itself
			break
		}
	}
	return longest
}
