package disk

import (
	"cmp"

	"github.com/paxoskv/paxoskv/internal/node/disk/seglog"
	"github.com/paxoskv/paxoskv/internal/node/disk/tree"
	"github.com/paxoskv/paxoskv/internal/node/disk/vfs"
)

// maxConversionBatch is how many bytes of the tree a batch of a conversion covers at most, unless
// one leaf is longer.
const maxConversionBatch = 4 << 20

// copyAll does step 5. A batch needs space before its leaves are freed. If it gets none, the copy
// continues with shorter ones.
func (c *conversion) copyAll() error {
	if err := c.readPlan(); err != nil {
		return err
	}
	for limit := c.batchBytes(); ; limit /= 8 {
		err := c.copyBatches(&limit)
		if !vfs.LacksSpace(err) || limit == 0 {
			return c.room.advise(err)
		}
		if err := c.reopenLog(); err != nil {
			return err
		}
	}
}

// batchBytes returns the limit of a batch. Tests have less with their short segments.
func (c *conversion) batchBytes() int64 { return cmp.Or(c.segmentBytes, maxConversionBatch) }

// copyBatches copies from the position in the log's state to the end. It raises the limit of a
// batch by a part of the space that each batch gains.
func (c *conversion) copyBatches(limit *int64) error {
	if err := c.startLog(); err != nil || len(c.metadata.conversion) == 0 {
		return err
	}
	at, err := c.plan.ReadCursor(c.metadata.conversion)
	for err == nil && !at.IsAtEnd() {
		unread, used := c.plan.Unread(at), c.log.Space().Used
		c.percent.Store(100 - (100-verifiedPercent)*unread/c.plan.Unread(c.plan.First()))
		if err := c.room.advance(unread, c.log.Space().Files); err != nil {
			return err
		}
		at, err = c.copyBatch(at, min(*limit, c.room.maxBatch()))
		if err == nil {
			gained := unread - c.plan.Unread(at) - (c.log.Space().Used - used)
			*limit = min(*limit+max(gained, 0)/2, c.batchBytes())
		}
	}
	return err
}

// copyBatch commits the values after a position, and returns the next position.
func (c *conversion) copyBatch(at tree.Cursor, limit int64) (tree.Cursor, error) {
	if err := c.checkInterrupt(); err != nil {
		return at, err
	}
	ws, next, err := c.plan.Next(at, limit)
	if err != nil {
		return at, err
	}
	c.metadata.conversion = nil
	if !next.IsAtEnd() {
		c.metadata.conversion = next.Append(nil)
	}
	b := seglog.Batch{Changes: make([]seglog.Change, 0, len(ws)), State: c.metadata.encode()}
	c.room.needed = 0
	for i := range ws {
		b.Changes, err = appendPart(b.Changes, &ws[i])
		if err != nil {
			return at, err
		}
		c.room.needed += b.Changes[i].Size()
	}
	return next, c.log.Commit(&b)
}
