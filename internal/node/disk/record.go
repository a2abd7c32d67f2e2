package disk

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/paxoskv/paxoskv/internal/node/codec"
	"github.com/paxoskv/paxoskv/internal/node/disk/seglog"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

// The kinds of the records. Their bodies have the encodings of package codec. The record's Value
// has the value of an entry if that is longer than paxos.MaxInlineBytes, or if its damage can be
// repaired without a rejoin. The body then has an empty one, or only the tag of an intent, which a
// damaged value could not show.
const (
	// kindVote has the accepted entry of a key. Held.Own is the record's flag.
	kindVote seglog.Kind = 'h'
	// kindPromise has the promise of a key, if it is higher or nothing is accepted. It is a record
	// of its own, so that a promise does not rewrite a long value.
	kindPromise seglog.Kind = 'p'
	// kindProvisional has the provisional vote of a key.
	kindProvisional seglog.Kind = 'v'
	// kindSlot has the floor and the collected ballot of a slot, whose number is the key.
	kindSlot seglog.Kind = 's'
)

func nameOf(kind seglog.Kind, key paxos.Key) seglog.Name {
	return seglog.Name{Kind: kind, Key: string(key)}
}

func deletion(kind seglog.Kind, key paxos.Key) seglog.Change {
	return seglog.Change{Record: seglog.Record{Name: nameOf(kind, key)}, IsDeletion: true}
}

// appendChanges adds the changes for a write to a key or a slot.
func appendChanges(cs []seglog.Change, w *paxos.Write) (_ []seglog.Change, err error) {
	r := &w.Record
	switch {
	case w.Kind == paxos.WriteDrop:
		return append(cs, deletion(kindVote, r.Key), deletion(kindPromise, r.Key)), nil
	case w.Kind != paxos.WriteRecord:
	case r.Held.Entry != nil && r.Promised == r.Held.Ballot:
		cs = append(cs, deletion(kindPromise, r.Key))
	default:
		cs, err = appendPart(cs, &paxos.Write{Kind: paxos.WritePromise, Record: *r})
	}
	if err != nil {
		return cs, err
	}
	return appendPart(cs, w)
}

// appendPart is the reverse of writeOf: it adds one change. A WriteRecord sets only the vote.
func appendPart(cs []seglog.Change, w *paxos.Write) (_ []seglog.Change, err error) {
	var c seglog.Change
	switch r := &w.Record; w.Kind {
	case paxos.WriteRecord:
		c, err = voteChange(r.Key, r.Held)
	case paxos.WriteProvisional:
		c, err = provisionalChange(r.Key, r.Provisional)
	case paxos.WritePromise:
		c.Name = nameOf(kindPromise, r.Key)
		c.Body, err = codec.AppendBallot(nil, r.Promised)
	case paxos.WriteSlot:
		c.Name = slotName(w.Slot.Slot)
		c.Body, err = codec.AppendSlot(nil, w.Slot.Floor, w.Slot.Collected)
	default:
		err = fmt.Errorf("%w: unsupported write kind %d", ErrFormat, w.Kind)
	}
	return append(cs, c), err
}

func voteChange(key paxos.Key, h paxos.Held) (c seglog.Change, err error) {
	if h.Entry == nil {
		return deletion(kindVote, key), nil
	}
	c.Name, c.IsFlagged, h.Own = nameOf(kindVote, key), h.Own, false
	h.Entry, c.Value = splitValue(h.Entry, mayBeLost(key, h.Entry))
	const ballotBytes = 24 // an estimate, without the name of the proposer
	c.Body = make([]byte, 0, len(h.Entry.Value)+len(h.Ballot.Proposer.Name)+3*ballotBytes)
	c.Body, err = codec.AppendHeld(c.Body, h)
	return c, err
}

func provisionalChange(key paxos.Key, v *paxos.ProvisionalVote) (c seglog.Change, err error) {
	if v == nil {
		return deletion(kindProvisional, key), nil
	}
	vote := *v
	c.Name = nameOf(kindProvisional, key)
	vote.Entry, c.Value = splitValue(v.Entry, false)
	c.Body, err = codec.AppendProvisional(nil, &vote)
	return c, err
}

// mayBeLost reports whether a lost entry may stand for the value of a vote. The store interprets
// the short values of its own keys without reading them.
func mayBeLost(key paxos.Key, e *paxos.Entry) bool {
	return paxos.NeedsStub(key, e, 0) && !paxos.IsInternal(key)
}

// splitValue separates a value from its entry, if it is long or evenIfShort is set.
func splitValue(e *paxos.Entry, evenIfShort bool) (*paxos.Entry, string) {
	if e == nil || len(e.Value) <= paxos.MaxInlineBytes && !evenIfShort {
		return e, ""
	}
	if e.IsIntent() {
		return e.WithValue(e.Value[:1]), string(e.Value)
	}
	return e.WithValue(""), string(e.Value)
}

// writeOf decodes a record. An accepted ballot also counts as promised, so a promise must be loaded
// after the vote of its key. A vote with a damaged value has a lost entry, if a stub may stand for
// that value. Any other record with one is a seglog.ErrUnusable.
func writeOf(r *seglog.Record) (w paxos.Write, err error) {
	if r.Kind == kindSlot {
		return slotWriteOf(r)
	}
	k := &w.Record
	switch r.Kind {
	case kindVote:
		w.Kind = paxos.WriteRecord
		k.Held, err = codec.ReadHeld(r.Body)
		k.Promised, k.Held.Own = k.Held.Ballot, r.IsFlagged
	case kindPromise:
		w.Kind = paxos.WritePromise
		k.Promised, err = codec.ReadBallot(r.Body)
	case kindProvisional:
		w.Kind = paxos.WriteProvisional
		k.Provisional, err = codec.ReadProvisional(r.Body)
	default:
		err = fmt.Errorf("unknown kind %q", r.Kind)
	}
	if e := cmp.Or(k.Held.Entry, k.Provisional.Proposed()); e != nil && r.Value != "" {
		e.Value = paxos.Value(r.Value)
	} else if err == nil && r.Value != "" {
		err = errors.New("it has a value, but no entry")
	}
	if err != nil {
		return w, fmt.Errorf("%w: invalid record of %.100q: %w", ErrDamaged, r.Key, err)
	}
	k.Key = paxos.Key(r.Key)
	if r.DamagedBytes == 0 {
		return w, nil
	}
	e := k.Held.Entry
	if !e.Live() || e.IsIntent() || paxos.IsName(k.Key) {
		return paxos.Write{}, fmt.Errorf("%w: that of %.100q", seglog.ErrUnusable, r.Key)
	}
	e.StubBytes, e.Lost = uint32(r.DamagedBytes), true
	return w, nil
}

func slotName(slot int) seglog.Name {
	return seglog.Name{Kind: kindSlot, Key: string(binary.BigEndian.AppendUint16(nil, uint16(slot)))}
}

func slotWriteOf(r *seglog.Record) (w paxos.Write, err error) {
	s := paxos.SlotState{}
	s.Floor, s.Collected, err = codec.ReadSlot(r.Body)
	if err != nil || len(r.Key) != 2 {
		return w, fmt.Errorf("%w: invalid slot %x: %w", ErrDamaged, r.Key, err)
	}
	s.Slot = int(r.Key[0])<<8 | int(r.Key[1])
	if s.Slot >= paxos.Slots {
		return w, fmt.Errorf("%w: slot %d is out of range", ErrDamaged, s.Slot)
	}
	return paxos.Write{Kind: paxos.WriteSlot, Slot: &s}, nil
}

// readWrite returns the decoded record of a name; zero if there is none.
func readWrite(log *seglog.Log, name seglog.Name) (w paxos.Write, err error) {
	err = log.Get(name, func(r *seglog.Record) (err error) {
		w, err = writeOf(r)
		return err
	})
	return w, err
}
