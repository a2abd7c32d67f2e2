package disk

import (
	"cmp"

	"github.com/paxoskv/paxoskv/internal/node/disk/seglog"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

// logRecords implements records for a loaded log.
type logRecords struct{ log *seglog.Log }

// remainsOf is writeOf for a Reader, to which each entry is of use without its value, because
// another directory may have that.
func remainsOf(r *seglog.Record) (paxos.Write, error) {
	head := *r
	head.DamagedBytes = 0
	w, err := writeOf(&head)
	if e := cmp.Or(w.Record.Held.Entry, w.Record.Provisional.Proposed()); r.DamagedBytes > 0 && e.Live() {
		e.Value, e.StubBytes, e.Lost = "", uint32(r.DamagedBytes), true
	}
	return w, err
}

// part returns a record that has only one part of that of a key; zero if that part is absent.
func (r logRecords) part(kind seglog.Kind, key paxos.Key) (part paxos.KeyRecord, err error) {
	err = r.log.Get(nameOf(kind, key), func(record *seglog.Record) error {
		w, err := remainsOf(record)
		part = w.Record
		return err
	})
	return part, err
}

func (r logRecords) Has(key paxos.Key) (bool, error) {
	record, err := r.Record(key)
	return record.Held.Entry != nil || record.Provisional != nil, err
}

func (r logRecords) Record(key paxos.Key) (paxos.KeyRecord, error) {
	accepted, err := r.part(kindVote, key)
	if err != nil {
		return paxos.KeyRecord{}, err
	}
	voted, err := r.part(kindProvisional, key)
	return paxos.KeyRecord{Key: key, Held: accepted.Held, Provisional: voted.Provisional}, err
}

func (r logRecords) EachKey(f func(paxos.Key) error) error {
	return r.log.Each(func(record *seglog.Record) error {
		key := paxos.Key(record.Key)
		if record.Kind != kindVote && record.Kind != kindProvisional {
			return nil
		}
		if record.Kind == kindProvisional {
			if vote, err := r.part(kindVote, key); vote.Held.Entry != nil || err != nil {
				return err
			}
		}
		return f(key)
	})
}
