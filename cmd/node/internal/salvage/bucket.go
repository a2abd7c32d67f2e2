package salvage

import (
	"cmp"
	"context"
	"encoding/binary"
	"slices"

	"github.com/paxoskv/paxoskv/cmd/node/internal/archive"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/internal/store/txn"
	"github.com/paxoskv/paxoskv/term"
)

// A Bucket reads keys as a get does: it resolves intents, and omits the entries of emptied
// generations. It leaves all other ties to the restore, which has the clocks of a quorum.
type Bucket struct {
	Kind archive.Kind
	// IsKindDamaged reports that the record of the kind is unreadable.
	IsKindDamaged bool

	survivors *Survivors
	// prefix begins the stored keys. It is empty if there are none.
	prefix paxos.Key
	// terms has the rest of each key, after its length as a varint. A directory has its keys in no
	// order, so listing them again for each bucket would read all values each time.
	terms []byte
	// generation is the latest generation to which an entry is tied.
	generation paxos.Rev
}

// Buckets returns the default bucket and those that have a kind or a record, by name.
func (s *Survivors) Buckets(ctx context.Context) (map[string]*Bucket, error) {
	isKind, err := term.Prefix(bucket.OwnKey(bucket.Emptiable))
	if err != nil {
		return nil, err
	}
	all := make(map[string]*Bucket)
	named := func(name string) *Bucket {
		if all[name] == nil {
			all[name] = &Bucket{Kind: archive.Undecided, survivors: s}
		}
		return all[name]
	}
	named(bucket.DefaultBucket)
	return all, s.eachKey(ctx, func(key paxos.Key) error {
		if name := bucket.BucketNameOf(key); name != "" {
			return named(name).noteKey(key)
		}
		if !isKind(string(bucket.TermOf(key))) {
			return nil
		}
		var parts [2]string // {emptiable, Name}
		if err := term.DecodeInto(bucket.TermOf(key), &parts); err != nil {
			return err
		}
		return named(parts[1]).readKind(key)
	})
}

// readKind reads the internal key that records the kind.
func (b *Bucket) readKind(key paxos.Key) error {
	found, err := b.survivors.latest(key)
	b.IsKindDamaged = found.doubt.IsLoss()
	if !found.entry.Live() || b.IsKindDamaged {
		return err
	}
	isEmptiable, err := term.Decode([]byte(found.entry.Value))
	b.Kind = archive.Permanent
	if isEmptiable == true {
		b.Kind = archive.Emptiable
	}
	return err
}

// noteKey records a key, and what it shows about its bucket, whose internal keys the nodes may have
// missed.
func (b *Bucket) noteKey(key paxos.Key) error {
	canonical := bucket.TermOf(key)
	b.prefix = key[:len(key)-len(canonical)]
	b.terms = append(binary.AppendUvarint(b.terms, uint64(len(canonical))), canonical...)
	if b.Kind == archive.Permanent || bucket.BucketNameOf(key) == bucket.DefaultBucket {
		return nil
	}
	found, err := b.survivors.latest(key)
	if tie, isTied := generationOf(found.entry); isTied {
		b.Kind, b.generation = archive.Emptiable, paxos.MaxBallot(b.generation, tie.Rev)
	}
	return err
}

// EachKey calls f once with the canonical form of each key that may have an entry, until f fails.
func (b *Bucket) EachKey(ctx context.Context, f func(term.Raw) error) error {
	for rest := b.terms; len(rest) > 0; {
		if err := ctx.Err(); err != nil {
			return err
		}
		length, used := binary.Uvarint(rest)
		if err := f(term.Raw(rest[used:][:length])); err != nil {
			return err
		}
		rest = rest[used:][length:]
	}
	return nil
}

// State is the state of a key.
type State struct {
	Key paxos.Key
	// Entry is live, or nil.
	Entry *paxos.Entry
	Doubt Doubt
}

// Get reads the key with a canonical form.
func (b *Bucket) Get(canonical term.Raw) (State, error) {
	key := b.prefix + paxos.Key(canonical)
	found, err := b.survivors.latest(key)
	if err != nil {
		return State{}, err
	}
	state, err := b.resolve(key, found)
	if state.Entry == nil && found.doubt == maybeOutdated {
		state.Doubt = maybeRewritten
	}
	return state, err
}

// resolve applies the generation and the transaction of an entry.
func (b *Bucket) resolve(key paxos.Key, found finding) (State, error) {
	e, doubt := found.entry, found.doubt
	if !e.Live() {
		return State{Key: key, Doubt: doubt}, nil
	}
	isEmptied, bucketDoubt, err := b.checkGeneration(e)
	switch {
	case isEmptied || err != nil:
		return State{Key: key}, err
	case doubt.IsLoss():
		return State{Key: key, Doubt: doubt}, nil
	case e.IsIntent():
		var isOpen bool
		e, isOpen, err = b.survivors.outcome(key, e)
		if isOpen {
			doubt = maybeCommitted
		}
	}
	return State{Key: key, Entry: e, Doubt: cmp.Or(doubt, bucketDoubt)}, err
}

// outcome returns an entry with its intent resolved, or nil. isOpen reports that the transaction is
// taken for aborted, but may have committed.
func (s *Survivors) outcome(key paxos.Key, intent *paxos.Entry) (_ *paxos.Entry, isOpen bool, _ error) {
	isProven := s.isComplete
	e, isDecided, err := txn.Outcome(key, intent, func(record paxos.Key) (*paxos.Entry, error) {
		found, err := s.latest(record)
		isProven = found.isProven && !found.lacksValue()
		if found.lacksValue() {
			return nil, err
		}
		return found.entry, err
	})
	return e, !isDecided && !isProven, err
}

// checkGeneration reports whether an entry is tied to a generation that has ended.
func (b *Bucket) checkGeneration(e *paxos.Entry) (isEmptied bool, _ Doubt, _ error) {
	tie, isTied := generationOf(e)
	if !isTied {
		return false, "", nil
	}
	s, key := b.survivors, paxos.Key(tie.Subject)
	found, err := s.latest(key)
	current, doubt := found.entry, found.doubt
	mayHaveCollected := func(d *directory) bool { return s.mayHaveCollected(d, key, tie.Rev) }
	switch {
	case err != nil:
		return false, "", err
	case found.isProven:
		return !current.Covers(tie.Rev), "", nil
	case tie.Rev.Less(b.generation):
		return true, "", nil
	case doubt == maybeUnchosen && current.Tombstone:
		return false, maybeEmptied, nil
	case current != nil && tie.Rev.Less(current.Rev):
		return true, "", nil
	case doubt == maybeDeleted, doubt == maybeOutdated, doubt == lostRecord:
		return false, maybeEmptied, nil
	case current == nil && slices.ContainsFunc(s.used, mayHaveCollected):
		return false, maybeEmptied, nil
	}
	return false, "", nil
}

// generationOf returns the tie of an entry, which may be nil, to a generation.
func generationOf(e *paxos.Entry) (_ paxos.Tie, isTied bool) {
	if e != nil {
		if i := slices.IndexFunc(e.Ties, bucket.IsGeneration); i >= 0 {
			return e.Ties[i], true
		}
	}
	return paxos.Tie{}, false
}
