package transfer

import (
	"math"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// A pass shares its connections, disks and CPUs with requests, and yields to them. It keeps each
// exchange short, so that a request waits behind little data. While the sources serve requests, it
// pauses after an exchange for as long as that took.
//
// A persistent node sends its next request only when the fetched entries are durable, so a slow
// disk has the same effect as a slow link.

// targetDelay is about how much longer than the fastest exchange another one may take, in
// milliseconds.
const targetDelay = 40

type pacing struct {
	// room is the size of the next reply in bytes, from minRoom to maxRoom.
	room, minRoom, maxRoom int
	// isFull is set if the current request has used its room, so that its duration shows whether
	// more would fit.
	isFull bool
	// fastest is the duration of the fastest exchange, which estimates the round-trip time.
	fastest int64
	// served has each source's last count of requests. isBusy is set if one has risen in this
	// exchange.
	served map[paxos.NodeID]uint64
	isBusy bool
	// resumeAt is when the next exchange may start.
	resumeAt int64
}

func newPacing(t paxos.Timing) pacing {
	return pacing{room: t.ChunkBytes, minRoom: max(t.ChunkBytes/4, 1), maxRoom: t.ChunkBytes * t.Streams,
		fastest: math.MaxInt64, served: make(map[paxos.NodeID]uint64)}
}

// observe records a source's count of requests.
func (p *pacing) observe(source paxos.NodeID, served uint64) {
	before, known := p.served[source]
	p.served[source], p.isBusy = served, p.isBusy || known && served != before
}

// endExchange adapts the room to the duration of an exchange, and schedules the next one.
func (p *pacing) endExchange(now, took int64, urgent bool) {
	p.fastest = min(p.fastest, took)
	delay := took - p.fastest
	switch {
	case delay > 2*targetDelay:
		p.room = max(p.room/2, p.minRoom)
	case delay < targetDelay && p.isFull:
		p.room = min(p.room*2, p.maxRoom)
	}
	p.resumeAt = now
	if p.isBusy && !urgent {
		p.resumeAt += min(delay, maxPause)
	}
	p.isBusy, p.isFull = false, false
}

// maxPause limits a pause, in milliseconds. A longer exchange has probably lost a message.
const maxPause = 1000
