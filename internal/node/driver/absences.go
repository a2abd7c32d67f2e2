package driver

import (
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
	"github.com/paxoskv/paxoskv/internal/paxos/watch"
)

// absencesPerStep limits the keys that one step adds or removes, because the node waits meanwhile.
const absencesPerStep = 256

// Absences is a set of keys of one bucket, each of which is watched until it has no value. A key
// costs one read when it is added, and no goroutine. The methods are safe for concurrent use.
type Absences struct {
	// Wake is signaled when Take may have keys to return.
	Wake chan struct{}

	driver *Driver
	bucket paxos.Key

	// Driver.mu protects the following fields.
	watched  map[paxos.Key]*watch.Subscriber
	absent   []paxos.Key
	isClosed bool
}

// absenceClient is the client of the watch of one key.
type absenceClient struct {
	set *Absences
	key paxos.Key
}

func (c *absenceClient) onEventsReady() {
	c.set.absent = append(c.set.absent, c.key)
	wakeUp(c.set.Wake)
}

// NewAbsences returns an empty set. The caller must close it.
func (d *Driver) NewAbsences(bucket paxos.Key) *Absences {
	return &Absences{Wake: make(chan struct{}, 1), driver: d, bucket: bucket, watched: make(map[paxos.Key]*watch.Subscriber)}
}

// Add watches keys, and returns those that are new to the set. After Close it adds none.
func (a *Absences) Add(keys []paxos.Key) (added []paxos.Key) {
	for chunk := range slices.Chunk(keys, absencesPerStep) {
		a.driver.stepAndWait(func(_ *machine.Node, out *paxos.Output) {
			for _, key := range chunk {
				if a.isClosed || a.watched[key] != nil {
					continue
				}
				a.watched[key] = watch.NewAbsenceSubscriber(&absenceClient{a, key}, key)
				a.driver.observer.Subscribe(now(), a.bucket, a.watched[key], out)
				added = append(added, key)
			}
		})
	}
	return added
}

// Take removes and returns some keys that have been found absent. It does not wait for any.
func (a *Absences) Take() (absent []paxos.Key) {
	a.driver.stepAndWait(func(_ *machine.Node, out *paxos.Output) {
		if a.isClosed {
			return
		}
		n := min(len(a.absent), absencesPerStep)
		absent = slices.Clone(a.absent[:n])
		clear(a.absent[:n]) // the array would keep the keys
		a.absent = a.absent[n:]
		for _, key := range absent {
			a.remove(key, out)
		}
	})
	return absent
}

// Close removes and returns all keys.
func (a *Absences) Close() (removed []paxos.Key) {
	for hasMore := true; hasMore; {
		hasMore = false
		a.driver.stepAndWait(func(_ *machine.Node, out *paxos.Output) {
			a.isClosed = true
			for key := range a.watched {
				a.remove(key, out)
				removed = append(removed, key)
				if len(removed)%absencesPerStep == 0 {
					break
				}
			}
			hasMore = len(a.watched) > 0
		})
	}
	return removed
}

func (a *Absences) remove(key paxos.Key, out *paxos.Output) {
	a.driver.observer.Unsubscribe(now(), a.watched[key], out)
	delete(a.watched, key)
}
