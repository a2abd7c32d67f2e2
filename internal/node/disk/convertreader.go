package disk

import (
	"cmp"
	"errors"

	"github.com/paxoskv/paxoskv/internal/node/disk/tree"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

// readUnconverted returns the part of a half-converted directory that is not in its log.
func (c *conversion) readUnconverted() (*tree.Partial, error) {
	plan, err := c.readEncodedPlan()
	if err != nil {
		return nil, err
	}
	return tree.OpenUnconverted(plan, c.metadata.conversion, c.fs, c.anchor.file, c.dir())
}

// splitRecords implements records for a half-converted directory. Each vote of a key may be in
// either part, and is the same if it is in both.
type splitRecords struct{ copied, rest records }

func (r splitRecords) Has(key paxos.Key) (bool, error) {
	if has, err := r.copied.Has(key); has || err != nil {
		return has, err
	}
	return r.rest.Has(key)
}

func (r splitRecords) Record(key paxos.Key) (paxos.KeyRecord, error) {
	record, err := r.rest.Record(key)
	copied, copiedErr := r.copied.Record(key)
	if record.Held.Entry == nil {
		record.Held = copied.Held
	}
	record.Provisional = cmp.Or(record.Provisional, copied.Provisional)
	return record, errors.Join(err, copiedErr)
}

func (r splitRecords) EachKey(f func(paxos.Key) error) error {
	if err := r.copied.EachKey(f); err != nil {
		return err
	}
	return r.rest.EachKey(func(key paxos.Key) error {
		if isVisited, err := r.copied.Has(key); isVisited || err != nil {
			return err
		}
		return f(key)
	})
}
