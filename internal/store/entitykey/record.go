package entitykey

import (
	"errors"
	"fmt"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/term"
)

// Record is the parsed value of a record.
type Record struct {
	// Owner is zero if the record is idle or wanted.
	Owner Owner
	Idle  bool
	Content
}

// IsWanted reports whether the owner is Wanted.
func (r Record) IsWanted() bool { return !r.Idle && r.Owner == Owner{} }

// Content is the part of a record that claims and releases keep.
type Content struct {
	// State is nil if there is none. Meta is then zero.
	State term.Raw
	Meta
}

// Meta is the third element of a record. Release 0.4 cannot read it, so a zero Meta is omitted.
type Meta struct {
	Alarm Alarm
	// Version is that of the host that has saved the state.
	Version uint64
}

// Alarm is the alarm of an entity, or zero. Its times are Unix milliseconds.
type Alarm struct {
	// At is the time that the entity has set.
	At int64
	// Wake is the time of its hint: before At after a postponement, and after At after a failure.
	Wake int64
	// Token is that of the rev that the record had when the hint was put.
	Token uint64
	// Failures counts the failed attempts.
	Failures uint64
}

// IsSet reports whether there is an alarm.
func (a Alarm) IsSet() bool { return a.At != 0 }

// Hint returns the hint of an alarm that is set.
func (a Alarm) Hint(id string) Hint { return Hint{Wake: a.Wake, Token: a.Token, ID: id} }

// The keys of the map that encodes a Meta.
const alarmField, failuresField, versionField = etf.Atom("alarm"), etf.Atom("failures"), etf.Atom("version")

var (
	// ErrForeignRecord protects a value that another program has put under the key of a record.
	ErrForeignRecord = fmt.Errorf("%w: the key of the record has another kind of value; delete it", status.ErrRefused)
	// ErrNewerRecord protects a record with a field that a save would drop.
	ErrNewerRecord = fmt.Errorf("%w: the record was written by a later release; upgrade this program", status.ErrRefused)
)

// ParseRecord parses the encoded value of a record. It does not decode the state.
func ParseRecord(value term.Raw) (r Record, err error) {
	parts := open(value, 3)
	if len(parts) == 0 || !r.parseOwner(parts[0].(term.Raw)) {
		return Record{}, ErrForeignRecord
	}
	if len(parts) >= 2 {
		r.State = parts[1].(term.Raw)
	}
	if len(parts) == 3 {
		r.Meta, err = parseMeta(parts[2].(term.Raw))
		if err != nil {
			return Record{}, err
		}
	}
	return r, nil
}

// HasState reports whether an encoded value is a record with a state, of any release.
func HasState(value term.Raw) bool {
	r, err := ParseRecord(value)
	return r.State != nil || errors.Is(err, ErrNewerRecord)
}

func (r *Record) parseOwner(owner term.Raw) (ok bool) {
	pair := open(owner, 2)
	if len(pair) != 2 {
		name := decode(owner)
		r.Idle = name == etf.Term(Idle)
		return r.Idle || name == etf.Term(Wanted)
	}
	r.Owner.Pid, ok = decode(pair[0]).(etf.Pid)
	return ok && term.DecodeInto(pair[1].(term.Raw), &r.Owner.Token) == nil
}

func parseMeta(raw term.Raw) (m Meta, _ error) {
	var fields map[etf.Atom]term.Raw
	if term.DecodeInto(raw, &fields) != nil {
		return m, ErrForeignRecord
	}
	for name, value := range fields {
		ok := false
		switch name {
		case alarmField:
			ok = m.Alarm.parse(value)
		case failuresField:
			ok = term.DecodeInto(value, &m.Alarm.Failures) == nil
		case versionField:
			ok = term.DecodeInto(value, &m.Version) == nil
		}
		if !ok {
			return m, ErrNewerRecord
		}
	}
	return m, nil
}

// parse parses {At, Wake, Token}.
func (a *Alarm) parse(raw term.Raw) (ok bool) {
	var parts [3]uint64
	err := term.DecodeInto(raw, &parts)
	a.At, a.Wake, a.Token = int64(parts[0]), int64(parts[1]), parts[2]
	return err == nil && a.At > 0 && a.Wake > 0
}

// Value returns the value of a record. owner is Idle, Wanted or a result of Owner.Term.
func (c Content) Value(owner etf.Term) etf.Term {
	switch {
	case c.State == nil:
		return etf.Tuple{owner}
	case c.Meta == Meta{}:
		return etf.Tuple{owner, c.State}
	}
	return etf.Tuple{owner, c.State, c.Meta.term()}
}

func (m Meta) term() (fields term.Map) {
	if a := m.Alarm; a.IsSet() {
		fields = append(fields, term.Pair{Key: alarmField, Value: etf.Tuple{a.At, a.Wake, a.Token}})
	}
	if m.Alarm.Failures > 0 {
		fields = append(fields, term.Pair{Key: failuresField, Value: m.Alarm.Failures})
	}
	if m.Version > 0 {
		fields = append(fields, term.Pair{Key: versionField, Value: m.Version})
	}
	return fields
}

// maxOverheadBytes exceeds the size of every owner and Meta: a node name has at most 1,020 bytes.
const maxOverheadBytes = 1200

// OverheadBytes returns the size of the owner and the Meta in the encoded value of a record. The
// limit on values leaves them out, so that every host can claim every saved state and retry its
// alarm.
func OverheadBytes(value term.Raw) (n int) {
	const stateIndex = 1
	const versionBytes = 1 // open adds the version to each element
	for i, part := range open(value, 3) {
		if i != stateIndex {
			n += len(part.(term.Raw)) - versionBytes
		}
	}
	return min(n, maxOverheadBytes)
}
