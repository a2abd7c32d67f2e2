package messages

const (
	// maxQueued limits the messages of a host that are ready or in an attempt, and maxEntityQueued
	// those of one entity. A later poll finds the others again.
	maxQueued, maxEntityQueued = 262144, 16384
	// entityReserve is how many messages of an entity may exceed maxQueued, which the backlogs of
	// other entities can use up. The reserves together may hold twice that limit.
	entityReserve = maxQueued / maxAttempts
	// maxAttempts limits the attempts of a host. An entity that has one gets another only below
	// half of that, so that a few stuck entities do not block the others.
	maxAttempts = 4096
)

// task is a message that is ready for an attempt.
type task struct {
	Ticket
	ended Ended
	// isLikely is set if the message has just been posted, or its predecessor has just ended.
	isLikely bool
}

// queues decides which ready messages get an attempt. It has no I/O and no lock.
type queues struct {
	// entityAttempts limits the attempts of one entity. Tests lower maxQueued.
	entityAttempts, maxQueued int

	entities         map[string]*entityQueue
	queued, attempts int
	// reserved is the part of queued that is within the reserve of each entity.
	reserved int
	// starved has the entities that wait for a first attempt, in order of arrival.
	starved []*entityQueue
}

type entityQueue struct {
	ready    []task
	attempts int
	// isPaused prevents further attempts. ready is not empty meanwhile.
	isPaused bool
}

func (e *entityQueue) queued() int { return len(e.ready) + e.attempts }

// isFull reports whether no entity has room. Only the reserves count, because the waiting messages
// of a stuck entity become ready without room.
func (q *queues) isFull() bool { return q.reserved >= 2*q.maxQueued }

// hasRoom reports whether another message of an entity is within the limits.
func (q *queues) hasRoom(id string) bool {
	own := 0
	if e := q.entities[id]; e != nil {
		own = e.queued()
	}
	return own < maxEntityQueued && q.queued < q.maxQueued || own < entityReserve && !q.isFull()
}

// push adds a task, and returns those whose attempts begin.
func (q *queues) push(t task) (begun []task) {
	e := q.entities[t.ID]
	if e == nil {
		e = new(entityQueue)
		q.entities[t.ID], q.starved = e, append(q.starved, e)
	}
	q.add(e, t)
	return q.dispatch(e)
}

func (q *queues) add(e *entityQueue, t task) {
	if e.queued() < entityReserve {
		q.reserved++
	}
	e.ready = append(e.ready, t)
	q.queued++
}

// finish ends an attempt of an entity, and returns the tasks whose attempts begin.
func (q *queues) finish(id string) (begun []task) {
	e := q.entities[id]
	e.attempts--
	q.attempts--
	q.queued--
	if e.queued() < entityReserve {
		q.reserved--
	}
	switch {
	case e.attempts > 0, e.isPaused:
	case len(e.ready) > 0:
		q.starved = append(q.starved, e)
	default:
		delete(q.entities, id)
	}
	return q.dispatch(e)
}

// pause precedes finish, and queues the task again. It returns false if the entity was paused
// already. Otherwise the caller must call resume later.
func (q *queues) pause(t task) bool {
	e := q.entities[t.ID]
	wasPaused := e.isPaused
	e.isPaused = true
	q.add(e, t)
	return !wasPaused
}

// resume ends the pause of an entity, and returns the tasks whose attempts begin.
func (q *queues) resume(id string) (begun []task) {
	e := q.entities[id]
	e.isPaused = false
	if e.attempts == 0 {
		q.starved = append(q.starved, e)
	}
	return q.dispatch(e)
}

// dispatch begins an attempt for each starved entity, and then further ones for e.
func (q *queues) dispatch(e *entityQueue) (begun []task) {
	for len(q.starved) > 0 && q.attempts < maxAttempts {
		begun = append(begun, q.begin(q.starved[0]))
		q.starved[0] = nil
		q.starved = q.starved[1:]
	}
	for len(e.ready) > 0 && !e.isPaused && e.attempts < q.entityAttempts && q.attempts < maxAttempts/2 {
		begun = append(begun, q.begin(e))
	}
	return begun
}

func (q *queues) begin(e *entityQueue) task {
	t := e.ready[0]
	e.ready = e.ready[1:]
	e.attempts++
	q.attempts++
	return t
}
