package archive

import (
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/store/coord"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
	"github.com/paxoskv/paxoskv/term"
)

// Record describes one key of a backup. The Archive stores its encoded key and value.
type Record struct {
	Line int
	// Until is the deadline in milliseconds since 1970, paxos.Forever for a mutable key, or 0.
	Until int64
	// Targets are the records that the key is tied to.
	Targets []*Record
	// Orphan is set if the key is a session, or was tied to a process, a node, or an entry that is
	// not in the backup.
	Orphan bool
	// Outside is set if the key is outside the prefix of the backup or of the restore, or omitted.
	Outside bool
	// Version is the number of a permanent version of a paxoskv.Config, or 0. Previous is the next
	// lower version in the backup.
	Version  int64
	Previous *Record
	// HasDependents is set if the record is a target or the Previous of another.
	HasDependents bool
	Role          Role

	key, value span
	id, config digest      // of the key, and of the name of the Config
	rev, since paxoskv.Rev // since is zero unless the entry continues a tenure
	prevToken  uint64      // of the entry or tombstone that this entry replaced
	ties       []keyTie
	// valueDigest is set if the backup has no value.
	valueDigest string
	// overheadBytes is the part of the record of an entity that the limit on values leaves out.
	overheadBytes int
}

type digest = [sha256.Size]byte

// keyTie is a tie to a key. rev is zero if the file does not record it.
type keyTie struct {
	id  digest
	rev paxoskv.Rev
}

// Permanent reports whether the key has no ties.
func (r *Record) Permanent() bool { return r.Until == 0 && !r.Orphan && len(r.ties) == 0 }

// Size returns the size of the encoded key and value, in bytes.
func (r *Record) Size() int { return r.key.length + r.value.length }

// Key returns the canonical form of the key of a record.
func (a *Archive) Key(r *Record) (term.Raw, error) { return a.spool.read(r.key) }

// Value returns the encoded value of a record.
func (a *Archive) Value(r *Record) (term.Raw, error) { return a.spool.read(r.value) }

// Describe returns the line number and key of a record, for error messages.
func (a *Archive) Describe(r *Record) string {
	key, err := a.Key(r)
	if err != nil {
		return fmt.Sprintf("line %d", r.Line)
	}
	return fmt.Sprintf("line %d: key %s", r.Line, abbreviate(term.FormatStrict(key)))
}

// Repeated returns a record whose key occurs earlier in the same bucket, or nil.
func (a *Archive) Repeated() (repeated *Record, _ error) {
	seen, err := a.NewSeenKeys()
	if err != nil || len(seen.suspects) == 0 {
		return nil, err
	}
	for _, p := range a.Parts {
		err := p.Each(func(r *Record) error {
			if repeated == nil && !seen.Add(p.Bucket, r) {
				repeated = r
			}
			return nil
		})
		if err != nil || repeated != nil {
			return repeated, err
		}
	}
	return nil, nil
}

// SeenKeys detects the repetitions of keys. It stores only the keys that may occur more than once.
type SeenKeys struct {
	suspects map[uint64]bool
	seen     map[bucketKey]bool
}

type bucketKey struct {
	bucket string
	key    digest
}

// NewSeenKeys returns an empty SeenKeys for the records of the backup.
func (a *Archive) NewSeenKeys() (*SeenKeys, error) {
	suspects, err := a.repeatedHashes()
	return &SeenKeys{suspects: suspects, seen: make(map[bucketKey]bool)}, err
}

// Add reports whether no record with the same key in the same bucket was added before.
func (s *SeenKeys) Add(bucket string, r *Record) (isFirst bool) {
	key := bucketKey{bucket, r.id}
	isFirst = !s.seen[key]
	if s.suspects[r.hash()] {
		s.seen[key] = true
	}
	return isFirst
}

// repeatedHashes returns the hashes that several records have. It takes eight bytes per record.
func (a *Archive) repeatedHashes() (map[uint64]bool, error) {
	var hashes []uint64
	for _, p := range a.Parts {
		hashes = slices.Grow(hashes, p.Len())
		err := p.Each(func(r *Record) error {
			hashes = append(hashes, r.hash())
			return nil
		})
		if err != nil {
			return nil, err
		}
	}
	slices.Sort(hashes)
	repeated := make(map[uint64]bool)
	for i := 1; i < len(hashes); i++ {
		if hashes[i] == hashes[i-1] {
			repeated[hashes[i]] = true
		}
	}
	return repeated, nil
}

// hash returns a short digest of the key.
func (r *Record) hash() uint64 { return binary.BigEndian.Uint64(r.id[:]) }

func abbreviate(text string) string {
	short := fmt.Sprintf("%.80s", text)
	if short != text {
		short += "..."
	}
	return status.OneLine(short)
}

// Check returns an error if a put of the record into bucket would exceed the limits of a node.
func (r *Record) Check(bucket string, limits driver.Limits) error {
	ties := len(r.Targets)
	if r.Until != 0 {
		ties++
	}
	for _, c := range []struct {
		format, limit string
		is, max       int
	}{
		{"the key has %d bytes", "key", r.key.length, limits.Key},
		{"the value has %d bytes", "value", r.value.length - r.overheadBytes, limits.Value},
		{"it has %d ties", "ties", ties, limits.Ties},
		{"the keys that it is tied to have %d bytes", "key", r.tiedBytes(bucket), limits.Key},
	} {
		if c.is > c.max && c.max > 0 {
			return fmt.Errorf("%s, and the limit is %d; start the nodes with a higher --limits %s=", fmt.Sprintf(c.format, c.is), c.max, c.limit)
		}
	}
	return nil
}

// add validates a line with a key, and appends its record to p.
func (a *Archive) add(p *Part, l *Line, number int) error {
	if l.Key == nil || l.Value == nil {
		return errors.New("the key or the value is missing")
	}
	r := &Record{Line: number}
	err := a.parse(r, l)
	if err == nil {
		err = a.parseValue(r, *l.Value)
	}
	if err != nil {
		return fmt.Errorf("key %s: %w", abbreviate(*l.Key), err)
	}
	return p.append(r)
}

// addTarget is add for an element of Line.Targets.
func (a *Archive) addTarget(p *Part, l *Line, number int) error {
	if l.Key == nil || l.Digest == "" {
		return errors.New("an element of tie_targets lacks key or value_sha256")
	}
	r := &Record{Line: number, Outside: true, valueDigest: l.Digest}
	if err := a.parse(r, l); err != nil {
		return fmt.Errorf("tie_targets: key %s: %w", abbreviate(*l.Key), err)
	}
	p.targets = append(p.targets, r)
	return nil
}

// parse validates a line except for its value.
func (a *Archive) parse(r *Record, l *Line) error {
	key, canonical, err := parseKey(*l.Key)
	if err != nil {
		return err
	}
	r.Orphan = coord.IsSessionKey(key) // its client may have closed it since
	for _, text := range l.Ties {
		if err := r.parseTie(text); err != nil {
			return fmt.Errorf("tie %s: %w", abbreviate(text), err)
		}
	}
	if len(l.KeyRevs) > 0 && len(l.KeyRevs) != len(r.ties) {
		return fmt.Errorf("it has %d ties to keys, and %d key_revs", len(r.ties), len(l.KeyRevs))
	}
	if l.Rev != nil {
		r.rev = *l.Rev
	}
	a.MaxToken = max(a.MaxToken, r.rev.Token, r.prevToken)
	for i, rev := range l.KeyRevs {
		r.ties[i].rev, a.MaxToken = rev, max(a.MaxToken, rev.Token)
	}
	if a.MaxToken > driver.MaxTokenFloor {
		return fmt.Errorf("its fencing token is %d, and the limit is %d", a.MaxToken, int64(driver.MaxTokenFloor))
	}
	if name, number := Version(key); number > 0 && r.Permanent() {
		config, _ := term.Key(name) // it is part of a valid key
		r.Version, r.config = number, sha256.Sum256(config)
	}
	r.Role = RoleOf(canonical)
	r.id = sha256.Sum256(canonical)
	r.key, err = a.spool.add(canonical)
	return err
}

func (a *Archive) parseValue(r *Record, text string) error {
	value, err := parseTerm(text)
	if err != nil {
		return fmt.Errorf("value: %w", err)
	}
	encoded, err := term.Encode(value)
	if err != nil {
		return fmt.Errorf("value: %w", err)
	}
	if r.Role == EntityRecord {
		r.overheadBytes = entitykey.OverheadBytes(encoded)
	}
	r.value, err = a.spool.add(encoded)
	return err
}

// parseTerm parses a term of a backup, which a user may have edited. It also accepts exactly what
// term.Format prints, which is the form in the backups of releases 0.2 and 0.3.
func parseTerm(text string) (any, error) {
	v, err := term.ParseStrict(text)
	if err == nil {
		return v, nil
	}
	if printed, erlangErr := term.Parse(text); erlangErr == nil && term.Format(printed) == text {
		return printed, nil
	}
	return nil, err
}

func parseKey(text string) (key any, canonical []byte, err error) {
	if key, err = parseTerm(text); err == nil {
		canonical, err = term.Key(key)
	}
	return key, canonical, err
}

var errTie = errors.New("expected {key,Key}, {pid,Pid}, {node,Atom}, {prev,Rev}, {since,Rev}, or one {until,Milliseconds} or {mutable,true}")

func (r *Record) parseTie(text string) error {
	v, err := parseTerm(text)
	if inner, ok := strings.CutPrefix(text, "{key,"); ok && err != nil && strings.HasSuffix(inner, "}") {
		var key any // a key of the maximum depth is too deep inside a tuple
		key, err = parseTerm(inner[:len(inner)-1])
		v = etf.Tuple{etf.Atom("key"), key}
	}
	if err != nil {
		return err
	}
	tie, _ := v.(etf.Tuple)
	if len(tie) != 2 {
		return errTie
	}
	valid := false
	switch name, _ := tie[0].(etf.Atom); name {
	case "key":
		canonical, err := term.Key(tie[1])
		r.ties = append(r.ties, keyTie{id: sha256.Sum256(canonical)})
		return err
	case "pid":
		_, valid = tie[1].(etf.Pid)
		r.Orphan = true
	case "node":
		_, valid = tie[1].(etf.Atom)
		r.Orphan = true
	case "until":
		ms, _ := integer(tie[1])
		valid, r.Until = ms > 0 && r.Until == 0, ms
	case "mutable":
		valid, r.Until = tie[1] == true && r.Until == 0, paxos.Forever
	case "since":
		if rev, _ := tie[1].(etf.Tuple); len(rev) == 3 {
			token, ok := integer(rev[0])
			node, _ := rev[1].([]byte)
			incarnation, _ := integer(rev[2])
			valid, r.since = ok && token > 0, paxoskv.Rev{Token: uint64(token), Node: string(node), Incarnation: uint64(incarnation)}
		}
	case "prev":
		if rev, _ := tie[1].(etf.Tuple); len(rev) == 3 {
			token, ok := integer(rev[0])
			valid, r.prevToken = ok && token >= 0, uint64(token)
		}
	}
	if !valid {
		return errTie
	}
	return nil
}
