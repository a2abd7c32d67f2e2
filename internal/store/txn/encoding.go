package txn

import (
	"encoding/binary"
	"errors"
	"fmt"
	"strings"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// The encodings of intents and records are part of disk format 6.

// Each encoding begins with paxos.IntentTag and a byte for its kind.
var (
	intentHeader = string([]byte{paxos.IntentTag, 'i'})
	recordHeader = string([]byte{paxos.IntentTag, 'r'})
)

// errMalformed is wrapped by the errors of the decoders.
var errMalformed = errors.New("cannot decode what a transaction has stored in the key")

func malformed(cause string) error {
	return fmt.Errorf("%w: %s; upgrade this node if others are newer, or else report a bug", errMalformed, cause)
}

func (in intent) encode() paxos.Value {
	rev := in.record.rev
	b := make([]byte, 0, 64+len(in.record.key)+len(rev.Proposer.Name)+len(in.before)+len(in.after))
	b = append(append(b, intentHeader...), byte(in.patience))
	b = appendField(b, in.record.key)
	b = binary.AppendUvarint(b, rev.Counter)
	b = appendField(b, rev.Proposer.Name)
	b = binary.AppendUvarint(b, rev.Proposer.Incarnation)
	b = appendField(b, in.before)
	return paxos.Value(appendField(b, in.after))
}

// decodeIntent is the inverse of encode. Like release 0.4, it ignores further fields.
func decodeIntent(v paxos.Value) (in intent, err error) {
	body, isIntent := strings.CutPrefix(string(v), intentHeader)
	if !isIntent {
		return intent{}, malformed("it is not an intent")
	}
	f := fields{rest: body}
	in.patience = patience(min(f.number(), uint64(maxPatience)))
	in.record.key = paxos.Key(f.next())
	in.record.rev.Counter = f.number()
	in.record.rev.Proposer.Name = f.next()
	in.record.rev.Proposer.Incarnation = f.number()
	in.before = paxos.Value(f.next())
	in.after = paxos.Value(f.next())
	if f.err != nil {
		return intent{}, f.err
	}
	return in, nil
}

func encodeRecord(locked []paxos.Key) paxos.Value {
	b := []byte(recordHeader)
	for _, key := range locked {
		b = appendField(b, key)
	}
	return paxos.Value(b)
}

// isRecord distinguishes a record from an intent. Entry.IsIntent is true for both.
func isRecord(e *paxos.Entry) bool { return strings.HasPrefix(string(e.Value), recordHeader) }

// decodeRecord returns the keys of the transaction that the value of a record has committed.
func decodeRecord(v paxos.Value) (locked []paxos.Key, err error) {
	body, isRecord := strings.CutPrefix(string(v), recordHeader)
	if !isRecord {
		return nil, malformed("it is not a record")
	}
	for f := (fields{rest: body}); f.rest != ""; {
		locked = append(locked, paxos.Key(f.next()))
		if f.err != nil {
			return nil, f.err
		}
		if len(locked) > maxKeys {
			return nil, malformed("the record lists more keys than a transaction can have")
		}
	}
	return locked, nil
}

// maxKeys is the number of keys that a transaction can read, and name in its steps.
const maxKeys = 2 * MaxSteps

func appendField[T ~string](b []byte, field T) []byte {
	return append(binary.AppendUvarint(b, uint64(len(field))), field...)
}

// fields reads an encoded value. Its results are meaningless once err is set.
type fields struct {
	rest string
	err  error
}

func (f *fields) number() uint64 {
	n, used := binary.Uvarint([]byte(f.rest[:min(len(f.rest), binary.MaxVarintLen64)]))
	if used <= 0 {
		f.err = malformed("a number is truncated or too large")
		return 0
	}
	f.rest = f.rest[used:]
	return n
}

func (f *fields) next() string {
	n := f.number()
	if n > uint64(len(f.rest)) {
		f.err = malformed("a field is truncated")
		return ""
	}
	field := f.rest[:n]
	f.rest = f.rest[n:]
	return field
}
