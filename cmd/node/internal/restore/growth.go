package restore

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/paxoskv/paxoskv/cmd/node/internal/archive"
	"github.com/paxoskv/paxoskv/cmd/node/internal/remote"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/capacity"
	"github.com/paxoskv/paxoskv/internal/serve/request"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
	"github.com/paxoskv/paxoskv/term"
)

const (
	// maxMessageUpkeepBytes is the size of the short messages and receipts that count as upkeep. A
	// full cluster of release 0.6 admits that much, so its backup may have them.
	maxMessageUpkeepBytes = 256 << 10
	// baseDuration and durationPerKey estimate how long a slow restore takes. A key that expires
	// within that time may need no room.
	baseDuration, durationPerKey = time.Minute, 10 * time.Millisecond
)

// growth is what a restore adds to each member, in bytes.
type growth struct {
	// stored is the sum of paxos.StoredBytes. upkeep is the part of it that a full cluster admits
	// beyond its quota: the owners of entities, and short keys that are tied to another key.
	stored, upkeep int64
	// existingUpkeep is upkeep for the keys of the backup that the cluster has already.
	existingUpkeep int64
	// messageUpkeep is the part of both that messages and receipts have.
	messageUpkeep int64
	// payload is the part of stored that the keys and values have. No disk stores them in less.
	payload int64
}

// addKey adds a key that the cluster lacks.
func (g *growth) addKey(bucketName string, record *archive.Record) {
	g.stored += int64(record.StoredBytes(bucketName))
	g.upkeep += g.takeUpkeep(bucketName, record)
	g.payload += int64(record.Size())
}

// takeUpkeep returns the upkeep in a record. Call it once for each.
func (g *growth) takeUpkeep(bucketName string, record *archive.Record) int64 {
	stored := int64(record.StoredBytes(bucketName))
	isMessage := record.Role == archive.Message || record.Role == archive.Receipt
	switch {
	case stored > capacity.MaxUpkeepBytes:
	case len(record.Targets) > 0:
		return stored
	case isMessage && g.messageUpkeep < maxMessageUpkeepBytes:
		g.messageUpkeep += stored
		return stored
	}
	return int64(record.OwnerBytes(bucketName))
}

// maxGrowth returns the growth if every key of the backup were put, and none counted as upkeep.
func (r *restorer) maxGrowth() (g growth, _ error) {
	for _, p := range r.file.Parts {
		err := p.Each(func(record *archive.Record) error {
			g.addKey(p.Bucket, record)
			return nil
		})
		if err != nil {
			return g, err
		}
	}
	g.upkeep = 0
	return g, nil
}

// growthCounter is the state of minGrowth.
type growthCounter struct {
	*restorer
	seen *archive.SeenKeys
	// isEmpty is set if the cluster is known to have no keys.
	isEmpty bool
	// end is the estimated end of the restore, in Unix milliseconds.
	end int64

	// mu guards the following fields while reads are in flight.
	mu     sync.Mutex
	growth growth
	// created has the records with dependents that the restore is certain to create.
	created map[*archive.Record]bool
}

// minGrowth returns the growth by the keys that the restore is certain to create or overwrite. It
// then selects the default bucket.
func (r *restorer) minGrowth(ctx context.Context, buckets map[string]remote.Bucket) (growth, error) {
	seen, err := r.file.NewSeenKeys()
	if err != nil {
		return growth{}, err
	}
	duration := baseDuration
	for _, p := range r.file.Parts {
		duration += time.Duration(p.Len()) * durationPerKey
	}
	c := &growthCounter{restorer: r, seen: seen, isEmpty: r.isClusterEmpty(), end: r.contacted().Now/1000 + duration.Milliseconds(),
		created: make(map[*archive.Record]bool)}
	for _, p := range r.file.Parts {
		if p.Len() == 0 {
			continue
		}
		if err := r.cluster.UseBucket(p.Bucket, buckets[p.Bucket]); err != nil {
			return growth{}, err
		}
		if err := r.eachRecord(ctx, p, c.isCandidate, c.count); err != nil {
			return growth{}, err
		}
	}
	return c.growth, r.cluster.UseBucket(bucket.DefaultBucket, buckets[bucket.DefaultBucket])
}

// isClusterEmpty reports whether a quorum of voters stores nothing. Any key would be on one of
// them.
func (r *restorer) isClusterEmpty() bool {
	empty := 0
	for _, node := range r.reports {
		if node.Voting && len(node.Room.Resources) > 0 && node.Room.Stored == 0 {
			empty++
		}
	}
	return empty >= paxos.Quorum(r.contacted().Size)
}

// isCandidate reports whether a record is the first of its key that the restore may put.
func (c *growthCounter) isCandidate(record *archive.Record) bool {
	return !record.Orphan && !record.Outside && c.seen.Add(c.cluster.Bucket, record)
}

// read returns the cluster's entry for a record, which has a value only if that may be replaced.
func (c *growthCounter) read(ctx context.Context, record *archive.Record) (request.Entry, error) {
	if c.isEmpty {
		return request.Entry{}, nil
	}
	key, err := c.file.Key(record)
	if err != nil {
		return request.Entry{}, err
	}
	get := request.GetCall(key).With(request.OptNoWait, request.OptRev, request.OptTies, request.OptUnstarted)
	if !c.mayReplace(record) {
		get = get.With(request.OptNoValue)
	}
	e, err := remote.RetryUnchanged(ctx, func() (request.Entry, error) {
		return request.EntryOf(c.cluster.Request(ctx, get))
	})
	if request.ReasonOf(err) == "not_found" {
		err = nil
	}
	return e, err
}

// mayReplace reports whether the restore may overwrite the key of a record, if that is mutable.
func (c *growthCounter) mayReplace(record *archive.Record) bool {
	return c.Overwrite && (record.Permanent() || record.Until == paxos.Forever)
}

// count adds the growth by a record of the current bucket.
func (c *growthCounter) count(ctx context.Context, record *archive.Record) error {
	existing, err := c.read(ctx, record)
	if err != nil {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case !existing.Rev.IsZero():
		c.growth.existingUpkeep += c.growth.takeUpkeep(c.cluster.Bucket, record)
		return c.countOverwrite(record, existing)
	case c.isCreated(record):
		c.growth.addKey(c.cluster.Bucket, record)
		if record.HasDependents {
			c.created[record] = true
		}
	}
	return nil
}

// countOverwrite adds the change of a value that the restore replaces. Whether it replaces that of
// a tied key depends on the targets, so that counts only if it frees room.
func (c *growthCounter) countOverwrite(record *archive.Record, existing request.Entry) error {
	if !c.mayReplace(record) {
		return nil
	}
	old, err := term.Encode(existing.Value)
	if err != nil {
		return err
	}
	change := int64(record.ValueBytes() - len(old))
	if record.Role == archive.EntityRecord { // only the state is data
		change -= int64(record.OwnerBytes(c.cluster.Bucket) - entitykey.OverheadBytes(old))
	}
	isTied := len(record.Targets) > 0
	if isTied && change < 0 || !isTied && mayOverwrite(record, existing.Ties, []request.Option{request.OptMutable}) {
		c.growth.stored += change
		c.growth.payload += change
	}
	return nil
}

// isCreated reports whether the restore is certain to put a key that the cluster lacks, and whether
// that key outlasts the restore.
func (c *growthCounter) isCreated(record *archive.Record) bool {
	switch {
	case record.Until != 0 && record.Until <= c.end:
		return false
	case c.isGuarded(record) && c.messages.use != "" && !c.ForceMessages:
		return false
	case record.Version > 1 && !c.isEmpty: // the cluster may have other versions: see hasDiverged
		return c.created[record.Previous] && record.Previous.Version == record.Version-1
	}
	return !slices.ContainsFunc(record.Targets, func(target *archive.Record) bool { return !c.created[target] })
}
