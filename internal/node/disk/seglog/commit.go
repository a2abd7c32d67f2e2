package seglog

import (
	"encoding/binary"
	"slices"
	"sync"
)

// commit is a commit that is being built. Its entries get their places only when it is written,
// because its length decides into which segment it goes.
type commit struct {
	// bytes has room for the header, and then the entries.
	bytes []byte
	// heads has the range of the head of each entry in bytes.
	heads []span
	// added has the records and pieces with their offsets in bytes, and removed those that stop
	// being live.
	added, removed []item
	kills          []place
	// replaced has the removed records that stay readable.
	replaced []former
	// changes are those of the batch, if the commit has one. endsLoss is Batch.EndsLoss.
	changes  []Change
	endsLoss bool

	// header and about are what the log will have afterwards. hasAbout reports that about differs.
	header   header
	about    about
	hasAbout bool
	// isWipe and isUnflag set the places in about to that of the commit.
	isWipe, isUnflag bool
	// source is the segment from which the cleaner has taken the entries, or nil. retiresSource
	// removes it from the list.
	source        *segment
	retiresSource bool
}

type span struct{ at, length int }

// item is a record or a piece that a commit adds or removes.
type item struct {
	indexed
	// owner is nil unless an added record has pieces.
	owner *owner
	// isLost reports that the head of a removed item is unreadable.
	isLost bool
}

// digest returns the change of header.digest by the item. That of a lost record comes later.
func (r item) digest() uint64 {
	if r.isPiece() || r.isLost {
		return 0
	}
	return digestOf(r.place())
}

// former is a live record that a batch replaces or deletes.
type former struct {
	name Name
	indexed
	hasValue bool
	pieces   []indexed
	// isLost reports that the record is unreadable. It has the hash of name, but may have another.
	isLost bool
}

var commits = sync.Pool{New: func() any { return new(commit) }}

// newCommit returns a commit that changes nothing. The caller must release it.
func newCommit(l *Log) *commit {
	c := commits.Get().(*commit)
	c.bytes = append(c.bytes, make([]byte, headerBytes)...)
	c.header, c.about = l.header, l.about
	c.header.id, c.header.isSeal = l.options.ID, false
	return c
}

func (c *commit) release() {
	*c = commit{bytes: c.bytes[:0], heads: c.heads[:0], added: c.added[:0], removed: c.removed[:0], kills: c.kills[:0]}
	commits.Put(c)
}

// size bounds the length of the records and the kills.
func (c *commit) size() int64 { return int64(len(c.bytes)-headerBytes) + maxKillsBytes(len(c.kills)) }

// addEntry appends an entry, and returns its offset in the commit.
func (c *commit) addEntry(r *Record) int {
	head := span{at: len(c.bytes)}
	c.bytes, head.length = appendEntry(c.bytes, r)
	c.heads = append(c.heads, head)
	return head.at
}

func (c *commit) addRecord(r *Record, hash uint32) {
	at := c.addEntry(r)
	added := indexed{hash, location{offset: uint32(at), size: uint32(len(c.bytes) - at)}}
	c.added = append(c.added, item{indexed: added, owner: ownerOf(r.Name, r.pieces)})
}

// remove kills a record. That ends the life of its pieces too.
func (c *commit) remove(r former) {
	c.kills = append(c.kills, r.place())
	c.removed = append(c.removed, item{indexed: r.indexed, isLost: r.isLost})
	for _, piece := range r.pieces {
		c.removed = append(c.removed, item{indexed: piece})
	}
	if r.hasValue {
		c.replaced = append(c.replaced, r)
	}
}

// addMoved appends a copy of a live record or piece. The value keeps its checksum, so a damaged one
// stays recognizable.
func (c *commit) addMoved(e *entry, r indexed) {
	at := len(c.bytes)
	c.bytes = append(c.bytes, e.bytes...)
	if e.at < c.about.unflagged {
		c.bytes[at+stampBytes] &^= flagBit
	}
	c.heads = append(c.heads, span{at, int(e.headBytes())})
	moved := item{indexed: r}
	c.removed = append(c.removed, moved)
	if e.pieceCount > 0 {
		moved.owner = ownerOf(e.name(), e.pieces())
	}
	moved.location = location{offset: uint32(at), size: r.size}
	c.added = append(c.added, moved)
}

// finish completes the commit for the end of the last of the segments.
func (c *commit) finish(segments []*segment) {
	tail := segments[len(segments)-1]
	h := &c.header
	h.at = placeOf(tail.number, tail.end)
	c.addKills()
	if c.hasAbout || tail.end == 0 {
		c.addAbout(segments)
	}
	for len(c.bytes)%sectorSize != 0 {
		c.bytes = append(c.bytes, padding)
	}
	for _, head := range c.heads {
		stamp(c.bytes[head.at:][:head.length], h.id, h.at+place(head.at))
	}
	for i := range c.added {
		r := &c.added[i]
		r.segment, r.offset = tail.number, uint32(tail.end)+r.offset
		h.digest ^= r.digest()
	}
	for _, r := range c.removed {
		h.digest ^= r.digest()
	}
	h.length, h.fileLength, h.blankSectors = uint32(len(c.bytes)), uint32(tail.length), countBlank(c.bytes)
	h.put(c.bytes)
}

func (c *commit) addKills() {
	var body [killsPerEntry * placeBytes]byte
	for some := range slices.Chunk(c.kills, killsPerEntry) {
		for i, record := range some {
			binary.BigEndian.PutUint64(body[i*placeBytes:], uint64(record))
		}
		c.addEntry(&Record{Name: Name{Kind: kindKills}, Body: body[:len(some)*placeBytes]})
	}
}

func (c *commit) addAbout(segments []*segment) {
	a, h := &c.about, &c.header
	if c.isWipe {
		a.wiped, h.digest, h.cleaned = h.at, 0, 0
	}
	if c.isUnflag {
		a.unflagged = h.at
	}
	a.segments = make([]uint32, 0, len(segments))
	for _, g := range segments {
		if g != c.source || !c.retiresSource {
			a.segments = append(a.segments, g.number)
		}
	}
	at := c.addEntry(&Record{Name: Name{Kind: kindAbout}, Body: a.encode()})
	h.aboutOffset = uint32(h.at.offset()) + uint32(at)
}

// apply makes reads and the accounting see a durable commit.
func (l *Log) apply(c *commit) {
	l.mu.Lock()
	defer l.mu.Unlock()
	tail := l.tail()
	l.header, l.about, tail.witness = c.header, c.about, witnessOf(tail.end, c.bytes)
	l.setExtent(tail, c.header.end(), tail.length)
	l.idle.isExposed = len(c.heads) > 0
	if c.isWipe {
		l.forgetRecords()
	}
	for _, r := range c.removed {
		l.removeLive(r.indexed)
		l.removeOwner(r.place())
		if r.isLost {
			l.addLost(r.indexed)
		}
	}
	for _, r := range c.added {
		l.addLive(tail, r.indexed)
		l.addOwner(r.place(), r.owner)
	}
	l.applyRepairs(c)
	for _, r := range c.replaced {
		l.keepReplaced(r)
	}
	for _, record := range c.kills {
		l.countKill(tail, record, 1)
		if c.source != nil {
			l.countKill(c.source, record, -1)
		}
	}
	if c.retiresSource {
		l.delist(c.source)
	}
}

// forgetRecords applies a wipe. It is called with mu held.
func (l *Log) forgetRecords() {
	l.index, l.formerIndex, l.replaced.records = index{}, index{}, nil
	l.usage.live, l.usage.kills = 0, 0
	clear(l.owners)
	clear(l.longValues)
	clear(l.damage.values)
	clear(l.damage.owed)
	for _, g := range l.segments {
		g.live, g.kills, g.killsByTarget = 0, 0, nil
	}
}
