package disk

import (
	"bytes"
	"encoding/binary"

	"go.etcd.io/bbolt"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// transaction is an open bbolt transaction with the running tallies of both buckets.
type transaction struct {
	tx          *bbolt.Tx
	about, keys *bbolt.Bucket
	sums        tallies
	// replaced has the long votes that change has overwritten. They alias bbolt's pages, which are
	// valid until the commit.
	replaced []Replaced
}

// tallies are those of the two buckets.
type tallies struct{ about, keys tally }

// transact runs f in a transaction of a tree whose buckets have the given tallies, and then writes
// the new tallies.
func transact(db *bbolt.DB, sums tallies, f func(*transaction) error) (tallies, error) {
	t := &transaction{sums: sums}
	err := recovering(func() error {
		return db.Update(func(tx *bbolt.Tx) (err error) {
			t.tx = tx
			t.about, err = tx.CreateBucketIfNotExists(aboutBucket)
			if err != nil {
				return err
			}
			t.keys, err = tx.CreateBucketIfNotExists(keysBucket)
			if err != nil {
				return err
			}
			if err := f(t); err != nil {
				return err
			}
			return t.putSum()
		})
	})
	return t.sums, err
}

// write applies a batch. For a WriteDemoteVotes, it demotes only the earlier votes of the batch:
// see demoteStoredVotes.
func (t *transaction) write(ws []paxos.Write) (err error) {
	demotion := lastDemotion(ws)
	for i, w := range ws {
		if i < demotion {
			demote(&w)
		}
		switch w.Kind {
		case paxos.WriteDemoteVotes:
		case paxos.WriteWipe:
			err = t.wipe()
		case paxos.WriteSelf: // later incarnations have to be above the new ID
			err = t.putNode(*w.Self, w.Self.Incarnation)
		default:
			var cs []change
			if cs, err = appendChanges(nil, &w); err == nil {
				err = t.change(cs...)
			}
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// change applies changes to the tree. The member state goes into the about bucket, and everything
// else into the keys bucket.
func (t *transaction) change(cs ...change) (err error) {
	keys := t.keys.Cursor() // each Get of the bucket would allocate one
	for _, c := range cs {
		if bytes.Equal(c.name, memberName) {
			_, err = put(t.about.Cursor(), &t.sums.about, c)
		} else {
			err = t.changeKey(keys, c)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// changeKey applies a change to the keys bucket.
func (t *transaction) changeKey(keys *bbolt.Cursor, c change) error {
	old, err := put(keys, &t.sums.keys, c)
	t.replaced = appendReplaced(t.replaced, c.name, old)
	return err
}

// put applies a change to the bucket of a cursor, and updates the bucket's tally. It returns the
// former value, or nil.
func put(cursor *bbolt.Cursor, sum *tally, c change) (old []byte, err error) {
	old, err = subtractValue(cursor, sum, c.name)
	switch {
	case err != nil:
		return nil, err
	case len(c.value) > 0:
		sum.add(c.value)
		return old, cursor.Bucket().Put(c.name, c.value)
	case old != nil:
		return old, cursor.Delete()
	}
	return nil, nil
}

func (t *transaction) putAbout(name, value []byte) error {
	_, err := put(t.about.Cursor(), &t.sums.about, change{name, seal(name, value)})
	return err
}

// subtractValue moves the cursor to a name, and subtracts its value from the tally. It returns that
// value or nil, and ErrDamaged if it is corrupt.
func subtractValue(c *bbolt.Cursor, sum *tally, name []byte) (sealed []byte, _ error) {
	at, old := c.Seek(name)
	if !bytes.Equal(at, name) {
		return nil, nil
	}
	if _, ok := unseal(name, old); !ok {
		return nil, checksumMismatch(name)
	}
	sum.remove(old)
	return old, nil
}

func (t *transaction) wipe() (err error) {
	if err = t.tx.DeleteBucket(keysBucket); err != nil {
		return err
	}
	t.sums.keys = tally{}
	t.keys, err = t.tx.CreateBucket(keysBucket)
	return err
}

func (t *transaction) putNode(self paxos.NodeID, incarnation uint64) error {
	v := append(binary.AppendUvarint(nil, uint64(len(self.Name))), self.Name...)
	v = binary.BigEndian.AppendUint64(v, self.Incarnation)
	return t.putAbout(nodeName, binary.BigEndian.AppendUint64(v, incarnation))
}

func (t *transaction) putFormat(f uint64) error {
	return t.putAbout(formatName, binary.AppendUvarint(nil, f))
}

// putJournals stores the ID and the length of the tree's journals, and the number of the last
// commit in the tree.
func (t *transaction) putJournals(id uint64, sectors int, last uint64) error {
	var v []byte
	for _, n := range []uint64{id, uint64(sectors), last} {
		v = binary.BigEndian.AppendUint64(v, n)
	}
	return t.putAbout(journalsName, v)
}

// putSum stores the transaction ID and the tallies of both buckets.
func (t *transaction) putSum() error {
	var v []byte
	for _, n := range []uint64{uint64(t.tx.ID()), t.sums.about.count, t.sums.about.digest, t.sums.keys.count, t.sums.keys.digest} {
		v = binary.BigEndian.AppendUint64(v, n)
	}
	return t.about.Put(sumName, seal(sumName, v))
}
