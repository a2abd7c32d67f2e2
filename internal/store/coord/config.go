package coord

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/watch"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/term"
)

// A Config stores each version of its value under a key of its own, {config, Key, Number}. Programs
// follow it by waiting for the version after their own. A restore or an Empty can remove versions,
// and leave gaps between those put since.

// ConfigVersion is one version of a Config. The zero value precedes the first version.
type ConfigVersion struct {
	Number int
	paxos.Entry
}

// ConfigKey returns the key of one version of a Config.
func ConfigKey(key any, number int) any { return etf.Tuple{etf.Atom("config"), key, number} }

// readConfig returns a version, or the zero value if the store does not have it.
func readConfig(ctx context.Context, b *bucket.Bucket, key any, number int) (ConfigVersion, error) {
	a, err := bucket.Read(ctx, b, bucket.Query{Key: ConfigKey(key, number)})
	if errors.Is(err, status.ErrNotFound) {
		return ConfigVersion{}, nil
	}
	return ConfigVersion{number, a.Entry}, err
}

// NextConfig returns the successor of known, or known if it has none. It returns ErrErased if the
// store has lost known.
func NextConfig(ctx context.Context, b *bucket.Bucket, key any, known ConfigVersion) (ConfigVersion, error) {
	next, err := readConfig(ctx, b, key, known.Number+1)
	if err == nil && known.Number > 0 {
		var stored ConfigVersion
		if stored, err = readConfig(ctx, b, key, known.Number); err == nil && stored.Rev != known.Rev {
			err = status.ErrErased
		}
	}
	if next.Number == 0 {
		next = known
	}
	return next, err
}

// AwaitConfig is like NextConfig, but waits until known has a successor or is lost.
func AwaitConfig(ctx context.Context, b *bucket.Bucket, key any, known ConfigVersion) (ConfigVersion, error) {
	for {
		if next, err := watchConfig(ctx, b, key, known); !errors.Is(err, errRecheck) {
			return next, err
		}
	}
}

// errRecheck ends watchConfig after an event that puts the known version in doubt.
var errRecheck = errors.New("the version has to be checked again")

// watchConfig checks the known version, and then watches it and its successor.
func watchConfig(ctx context.Context, b *bucket.Bucket, key any, known ConfigVersion) (ConfigVersion, error) {
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	if known.Number > 0 {
		own, err := bucket.Subscribe(b, ConfigKey(key, known.Number))
		if err != nil {
			return known, err
		}
		if rev, err := currentRev(ctx, own); err != nil || rev != known.Rev {
			own.Close()
			return known, cmp.Or(err, status.ErrErased)
		}
		go func() {
			stop(own.Each(ctx, func(e watch.Event) error {
				if e.Kind == watch.Missed || e.Kind == watch.Erased {
					return errRecheck
				}
				return nil
			}))
		}()
	}
	next, err := bucket.Subscribe(b, ConfigKey(key, known.Number+1))
	if err != nil {
		return known, err
	}
	defer next.Close()
	for {
		switch e, err := next.Next(ctx); {
		case err != nil:
			return known, err
		case e.Kind == watch.Missed:
			return known, errRecheck
		case e.Kind == watch.Chosen:
			return ConfigVersion{known.Number + 1, *e.Entry}, nil
		}
	}
}

// currentRev reads a watch of one key up to Current, and returns the rev of its entry, or zero.
func currentRev(ctx context.Context, sub *bucket.Subscription) (rev paxos.Rev, err error) {
	for {
		switch e, err := sub.Next(ctx); {
		case err != nil, e.Kind == watch.Current:
			return rev, err
		case e.Kind == watch.Chosen:
			rev = e.Rev
		case e.Kind == watch.Erased, e.Kind == watch.Missed:
			rev = paxos.Rev{}
		}
	}
}

// A ConfigSearch finds the highest version of a Config. The zero value is a new search.
type ConfigSearch struct {
	// at is the position of the listing. listed has the numbers up to there, and perhaps some that
	// were never chosen.
	at     paxos.Place
	listed map[int]bool
}

// maxConfigGaps is how many missing versions are filled at most.
const maxConfigGaps = 10_000

// Run returns the highest version, and how many versions below it were missing. It gives those the
// value of the highest one, because running programs would never pass a gap. After an error, Run
// continues where it has stopped.
func (s *ConfigSearch) Run(ctx context.Context, b *bucket.Bucket, key any) (highest ConfigVersion, gaps int, err error) {
	if err := s.list(ctx, b, key); err != nil {
		return highest, 0, err
	}
	for _, number := range slices.Backward(slices.Sorted(maps.Keys(s.listed))) {
		if highest, err = readConfig(ctx, b, key, number); err != nil {
			return highest, 0, err
		} else if highest.Number > 0 {
			break
		}
		delete(s.listed, number)
	}
	gaps = highest.Number - len(s.listed)
	// Filling from the top lets running programs pass all gaps at once.
	for number := highest.Number - 1; number > 0 && gaps <= maxConfigGaps; {
		if !s.listed[number] {
			_, err := bucket.Propose(ctx, b, bucket.Query{Key: ConfigKey(key, number), Value: term.Raw(highest.Value)})
			if errors.Is(err, status.ErrIndeterminate) && ctx.Err() == nil {
				continue
			} else if err != nil {
				return highest, gaps, b.Store().WithoutIndeterminate(err) // the value is the same whether the put was chosen or not
			}
			s.listed[number] = true
		}
		number--
	}
	return highest, gaps, nil
}

// list collects the numbers of the versions. It reads entries only in an emptiable bucket, which
// may list erased keys.
func (s *ConfigSearch) list(ctx context.Context, b *bucket.Bucket, key any) error {
	matches, err := term.Prefix(etf.Tuple{etf.Atom("config"), key})
	if err != nil {
		return err
	}
	erasable, err := b.IsEmptiable(ctx)
	if err != nil {
		return err
	}
	l := bucket.List(b, s.at)
	l.Select(bucket.Where(func(k string) bool {
		if matches(k) && !erasable {
			s.addKey(term.Raw(k))
		}
		return erasable && matches(k)
	}).WithoutValues())
	for ; !l.Done(); s.at = l.At() {
		entries, err := l.Next(ctx)
		if err != nil {
			return err
		}
		for _, e := range entries {
			s.addKey(bucket.TermOf(e.Key))
		}
	}
	return nil
}

// addKey records the number of a key, if it is that of a version.
func (s *ConfigSearch) addKey(key term.Raw) {
	var parts [3]any
	if term.DecodeInto(key, &parts) == nil {
		switch number := parts[2].(type) {
		case int:
			s.add(int64(number))
		case int64:
			s.add(number)
		}
	}
}

func (s *ConfigSearch) add(number int64) {
	if s.listed == nil {
		s.listed = make(map[int]bool)
	}
	if number > 0 && number < math.MaxInt {
		s.listed[int(number)] = true
	}
}

// Cursor encodes the progress of the search, so that any node can continue it: the count of the
// listed numbers, those numbers, and the position of the listing.
func (s *ConfigSearch) Cursor(b *bucket.Bucket) []byte {
	cursor := binary.AppendVarint(nil, int64(len(s.listed)))
	for _, number := range slices.Sorted(maps.Keys(s.listed)) {
		cursor = binary.AppendVarint(cursor, int64(number))
	}
	return append(cursor, b.Cursor(s.at)...)
}

// ResumeConfigSearch is the inverse of Cursor. An empty cursor is a new search.
func ResumeConfigSearch(b *bucket.Bucket, cursor []byte) (*ConfigSearch, error) {
	s := new(ConfigSearch)
	count, size := binary.Varint(cursor)
	for ; count > 0 && size > 0; count-- {
		var number int64
		cursor = cursor[size:]
		number, size = binary.Varint(cursor)
		s.add(number)
	}
	valid := size > 0 || len(cursor) == 0 && s.listed == nil
	if valid && bytes.Equal(cursor[size:], b.Cursor(bucket.EndOfListing)) {
		s.at = bucket.EndOfListing
	} else if valid {
		s.at, valid = b.Place(cursor[size:])
	}
	if !valid {
		return nil, fmt.Errorf("%w: invalid cursor; pass the cursor of the previous reply", bucket.ErrBadRequest)
	}
	return s, nil
}
