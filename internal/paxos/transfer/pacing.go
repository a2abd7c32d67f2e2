package transfer

import (
	"math"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// A pass shares its connections, disks and CPUs with requests, and yields to them. It keeps each
// exchange short, so that a request waits behind little data. While the sources serve requests, it
// pauses after an exchange for as long as that took.
//
// A persistent node fetches the next entries while it writes those of one reply. A further request
// waits for that write, so a slow disk has the same effect as a slow link.

// targetDelay is about how much longer than the fastest exchange another one may take, in
// milliseconds.
const targetDelay = 40

// longFactor is the ratio of the longest reply to the longest short one. With the default timing
// they have 1 MiB and 256 KiB.
const longFactor = 4

type pacing struct {
	// room is the size of the next reply in bytes, from minRoom to maxRoom. Only fetched entries
	// get more than maxShortRoom.
	room, minRoom, maxShortRoom, maxRoom int
	// isFull is set if the current request has used its room, so that its duration shows whether
	// more would fit. fillsLink is set if fetched entries alone have. Listings and proofs send far
	// less than their room, so they are quick even on a link that is too slow for a long reply.
	isFull, fillsLink bool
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
	short := t.ChunkBytes * t.Streams
	long := longFactor * short
	if t.ShortReplies {
		long = short
	}
	return pacing{room: t.ChunkBytes, minRoom: max(t.ChunkBytes/4, 1), maxShortRoom: short, maxRoom: long,
		fastest: math.MaxInt64, served: make(map[paxos.NodeID]uint64)}
}

// shortRoom returns the room for a listing, for proofs or for rounds.
func (p *pacing) shortRoom() int { return min(p.room, p.maxShortRoom) }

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
	case delay < targetDelay && p.fillsLink:
		p.room = min(p.room*2, p.maxRoom)
	case delay < targetDelay && p.isFull && p.room < p.maxShortRoom:
		p.room = min(p.room*2, p.maxShortRoom)
	}
	p.resumeAt = now
	if p.isBusy && !urgent {
		p.resumeAt += min(delay, maxPause)
	}
	p.isBusy, p.isFull, p.fillsLink = false, false, false
}

// maxPause limits a pause, in milliseconds. A longer exchange has probably lost a message.
const maxPause = 1000
