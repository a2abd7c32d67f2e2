package watch

import "github.com/paxoskv/paxoskv/internal/paxos"

const (
	// maxBacklogBytes bounds the events that are queued for all subscribers of a feed. It exceeds
	// the largest queue of one subscriber.
	maxBacklogBytes = 3 * maxQueueBytes
	// smallQueueBytes is the size of a queue that is not worth dropping.
	smallQueueBytes = 32 << 10
)

// boundBacklog runs before e is published. Queues keep entries that the store has replaced, so
// stalled subscribers of different keys could each keep maxQueueBytes. Each time that much has been
// published, it measures the queues, and restarts the subscribers with large ones if they exceed
// maxBacklogBytes together.
func (f *feed) boundBacklog(e Event) {
	f.published += e.weight()
	if f.published < maxQueueBytes {
		return
	}
	f.published = 0
	var behind []*Subscriber
	f.each(func(s *Subscriber) {
		if s.bytes > smallQueueBytes {
			behind = append(behind, s)
		}
	})
	if backlogBytes(behind) <= maxBacklogBytes {
		return
	}
	for _, s := range behind {
		s.restart(f)
	}
}

// backlogBytes returns the size of the queued events, but stops counting above maxBacklogBytes.
// Subscribers share the memory of an event, so it counts once.
func backlogBytes(subscribers []*Subscriber) (bytes int) {
	type eventID struct {
		kind Kind
		key  paxos.Key
		rev  paxos.Rev
	}
	counted := make(map[eventID]bool)
	for _, s := range subscribers {
		for _, e := range s.queue {
			if id := (eventID{e.Kind, e.Key, e.Rev}); !counted[id] {
				counted[id] = true
				bytes += e.weight()
			}
		}
		if bytes > maxBacklogBytes {
			break
		}
	}
	return bytes
}
