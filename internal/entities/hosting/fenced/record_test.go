package fenced

import (
	"context"
	"errors"
	"iter"
	"testing"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/watch"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
	"github.com/paxoskv/paxoskv/internal/store/txn"
	"github.com/paxoskv/paxoskv/term"
)

// memoryKeys is a store that can lose the result of a swap.
type memoryKeys struct {
	byKey   map[string]paxos.Entry
	counter uint64
	swaps   int
	puts    int
	// outdated, if set, is the replica of every key.
	outdated *paxos.Entry
	// lose, if set, is called instead of the next swap, which is then indeterminate. It may apply
	// the swap.
	lose func(apply func())
	// keys has the encoding of each key that was ever set.
	keys map[string]term.Raw
	// beforeList, if set, is called before the next listing.
	beforeList func()
	// refusesRemovals makes remove fail, as at the end of a mandate.
	refusesRemovals bool
}

func (m *memoryKeys) get(_ context.Context, key etf.Term) (bucket.Answer, error) {
	e, ok := m.byKey[term.Format(key)]
	if !ok {
		return bucket.Answer{}, status.ErrNotFound
	}
	return bucket.Answer{Entry: e}, nil
}

func (m *memoryKeys) revs(_ context.Context, keys []etf.Term) (revs []paxos.Rev, _ error) {
	for _, key := range keys {
		revs = append(revs, m.byKey[term.Format(key)].Rev)
	}
	return revs, nil
}

func (m *memoryKeys) put(ctx context.Context, key, value etf.Term) (bucket.Answer, error) {
	m.puts++
	a, err := m.get(ctx, key)
	if err != nil {
		a = m.set(key, value)
	}
	return a, nil
}

func (m *memoryKeys) swap(ctx context.Context, key etf.Term, rev paxos.Rev, value etf.Term) (bucket.Answer, error) {
	if lose := m.lose; lose != nil {
		m.lose = nil
		lose(func() { _, _ = m.swap(ctx, key, rev, value) })
		return bucket.Answer{}, status.ErrIndeterminate
	}
	a, err := m.get(ctx, key)
	switch {
	case err != nil:
		return a, err
	case a.Rev != rev:
		return a, status.ErrChanged
	}
	m.swaps++
	return m.set(key, value), nil
}

func (m *memoryKeys) remove(_ context.Context, key etf.Term) error {
	if m.refusesRemovals {
		return status.ErrErased
	}
	m.set(key, nil)
	return nil
}

func (m *memoryKeys) list(_ context.Context, prefix etf.Term) (found []term.Raw, _ error) {
	if before := m.beforeList; before != nil {
		m.beforeList = nil
		before()
	}
	hasPrefix, err := term.Prefix(prefix)
	for name, key := range m.keys {
		if _, exists := m.byKey[name]; exists && hasPrefix(string(key)) {
			found = append(found, key)
		}
	}
	return found, err
}

// entries finds no stored casts.
func (*memoryKeys) entries(context.Context, *bucket.Selection) iter.Seq2[watch.Event, error] {
	return func(func(watch.Event, error) bool) {}
}

// commit applies a transaction. If it is lost, lose may apply it.
func (m *memoryKeys) commit(ctx context.Context, steps []bucket.Step) error {
	if lose := m.lose; lose != nil {
		m.lose = nil
		lose(func() { _ = m.commit(ctx, steps) })
		return status.ErrIndeterminate
	}
	for i, s := range steps {
		a, err := m.get(ctx, s.Key)
		if s.Kind == txn.IfRev && a.Rev != s.Rev || s.Kind == txn.Create && err == nil {
			return &txn.ConditionError{Step: i, Err: status.ErrChanged}
		}
	}
	for _, s := range steps {
		if s.Kind.Writes() {
			m.set(s.Key, s.Value)
		}
	}
	return nil
}

func (m *memoryKeys) replica(_ context.Context, key etf.Term) *paxos.Entry {
	e, ok := m.byKey[term.Format(key)]
	if m.outdated != nil || !ok {
		return m.outdated
	}
	return &e
}

func (m *memoryKeys) set(key, value etf.Term) bucket.Answer {
	m.counter++
	e := paxos.Entry{Rev: paxos.Rev{Counter: m.counter}, Value: paxos.Value(encoded(value))}
	m.byKey[term.Format(key)] = e
	m.keys[term.Format(key)], _ = term.Key(key)
	if value == nil {
		delete(m.byKey, term.Format(key))
	}
	return bucket.Answer{Entry: e, Created: true}
}

func encoded(v any) term.Raw {
	raw, err := term.Encode(v)
	if err != nil {
		panic(err)
	}
	return raw
}

func newKeys() *memoryKeys {
	return &memoryKeys{byKey: make(map[string]paxos.Entry), keys: make(map[string]term.Raw)}
}

// mandate puts the key of a new host, which knows no other hosts.
func (m *memoryKeys) mandate(t *testing.T, singleton bool) *Records {
	rs := &Records{ctx: t.Context(), store: m, inFlight: make(chan struct{}, 1), inBackground: func(f func()) { f() }}
	rs.mandate = Mandate{Kind: etf.Atom("kind"), Singleton: singleton, IsLive: func(entitykey.Owner) bool { return false }}
	rs.mandate.HostKey = func(host etf.Pid) etf.Term {
		if singleton {
			return "lock"
		}
		return host
	}
	rs.mandate.Owner.Pid = etf.Pid{Node: "n@h", ID: m.counter + 1, Creation: 1}
	rs.mandate.Owner.Token = m.set(rs.mandate.HostKey(rs.mandate.Owner.Pid), entitykey.Serving).Rev.Counter
	return rs
}

// erase erases the key of a host, which does not notice that.
func (m *memoryKeys) erase(rs *Records) { m.set(rs.mandate.HostKey(rs.mandate.Owner.Pid), nil) }

func claimed(t *testing.T, rs *Records) *Record {
	r := rs.Open("id")
	require.NoError(t, r.Claim(nil))
	return r
}

func TestClaimFencesPreviousOwner(t *testing.T) {
	m := newKeys()
	first, second := m.mandate(t, false), m.mandate(t, false)
	stale := claimed(t, first)
	require.NoError(t, stale.Commit(encoded(1), KeepAlarm, Writes{}, nil))
	require.Equal(t, OwnedError{first.mandate.Owner}, second.Open("id").Claim(nil))

	m.erase(first)
	successor := claimed(t, second)
	require.Equal(t, encoded(1), successor.saved.State)
	require.ErrorIs(t, stale.Commit(encoded(2), KeepAlarm, Writes{}, nil), status.ErrChanged)
	stale.Release(entitykey.Idle)
	require.NoError(t, successor.Commit(encoded(3), KeepAlarm, Writes{}, nil), "the stale instance has changed nothing")
}

func TestClaimOfReleasedRecordIsOneSwap(t *testing.T) {
	m := newKeys()
	rs := m.mandate(t, false)
	m.set(rs.key("id"), etf.Tuple{entitykey.Wanted, encoded(5)})
	require.Equal(t, encoded(5), claimed(t, rs).saved.State)
	require.Zero(t, m.puts)
	require.Equal(t, 1, m.swaps)
}

func TestOutdatedReplicaDoesNotMisleadClaim(t *testing.T) {
	m := newKeys()
	first, second := m.mandate(t, false), m.mandate(t, false)
	key := first.key("id")
	owned := m.set(key, etf.Tuple{first.mandate.Owner.Term(), encoded(1)}).Entry
	released := m.set(key, etf.Tuple{entitykey.Idle, encoded(2)}).Entry
	for _, m.outdated = range []*paxos.Entry{&owned, &released} {
		m.set(key, etf.Tuple{entitykey.Idle, encoded(3)})
		require.Equal(t, encoded(3), claimed(t, second).saved.State)
		require.Equal(t, OwnedError{second.mandate.Owner}, first.Open("id").Claim(nil))
		m.set(key, nil)
		require.Nil(t, claimed(t, second).saved.State)
	}
}

func TestIndeterminateSaveTakesEffectOnce(t *testing.T) {
	for name, lose := range map[string]func(apply func()){
		"applied":     func(apply func()) { apply() },
		"not applied": func(func()) {},
	} {
		t.Run(name, func(t *testing.T) {
			m := newKeys()
			r := claimed(t, m.mandate(t, false))
			m.lose = lose
			require.NoError(t, r.Commit(encoded(1), KeepAlarm, Writes{}, nil))
			require.Equal(t, 1, m.swaps)
			require.NoError(t, r.Commit(encoded(2), KeepAlarm, Writes{}, nil), "it has learned the new rev")
		})
	}
}

func TestIndeterminateSaveIsNotConfirmedByAnotherWrite(t *testing.T) {
	t.Run("same state", func(t *testing.T) {
		m := newKeys()
		first, second := m.mandate(t, false), m.mandate(t, false)
		r := claimed(t, first)
		m.lose = func(func()) {
			m.erase(first)
			require.NoError(t, claimed(t, second).Commit(encoded(1), KeepAlarm, Writes{}, nil))
		}
		require.ErrorIs(t, r.Commit(encoded(1), KeepAlarm, Writes{}, nil), status.ErrIndeterminate)
	})
	t.Run("same owner", func(t *testing.T) {
		m := newKeys()
		r := claimed(t, m.mandate(t, false))
		m.lose = func(func()) { m.set(r.records.key(r.id), etf.Tuple{r.records.mandate.Owner.Term(), encoded(9)}) }
		require.ErrorIs(t, r.Commit(encoded(1), KeepAlarm, Writes{}, nil), status.ErrIndeterminate)
	})
}

func TestIndeterminateClaimAndReleaseKeepState(t *testing.T) {
	m := newKeys()
	rs := m.mandate(t, false)
	m.set(rs.key("id"), etf.Tuple{entitykey.Idle, encoded(5)})
	m.lose = func(apply func()) { apply() }
	r := claimed(t, rs)
	m.lose = func(apply func()) { apply() }
	r.Release(entitykey.Wanted)
	require.Equal(t, encoded(5), claimed(t, m.mandate(t, false)).saved.State)
}

func TestReleaseKeepsRestoredState(t *testing.T) {
	m := newKeys()
	r := claimed(t, m.mandate(t, false))
	m.set(r.records.key(r.id), etf.Tuple{r.records.mandate.Owner.Term(), encoded(9)})
	r.Release(entitykey.Idle)
	require.Equal(t, encoded(9), claimed(t, m.mandate(t, false)).saved.State)
}

func TestStaleSingletonCannotClaimLate(t *testing.T) {
	m := newKeys()
	stale := m.mandate(t, true).Open("")
	successor := m.mandate(t, true).Open("")
	require.NoError(t, successor.Commit(encoded(1), KeepAlarm, Writes{}, nil))
	successor.Release(entitykey.Idle)
	require.ErrorIs(t, stale.Commit(encoded(2), KeepAlarm, Writes{}, nil), status.ErrErased)

	state, err := m.mandate(t, true).Open("").Load()
	require.NoError(t, err)
	require.Equal(t, encoded(1), state)
}

func TestForeignValueIsNotOverwritten(t *testing.T) {
	for _, value := range []etf.Term{"text", etf.Tuple{}, etf.Tuple{1, 2}, etf.Tuple{etf.Tuple{1, 2}}, etf.Tuple{entitykey.Idle, 1, 2}} {
		m := newKeys()
		rs := m.mandate(t, false)
		m.set(rs.key("id"), value)
		require.ErrorIs(t, rs.Open("id").Claim(nil), entitykey.ErrForeignRecord)
		require.Zero(t, m.swaps)
	}
}

// failingSwaps is a store whose swaps return an error.
type failingSwaps struct {
	keys
	err error
}

func (f failingSwaps) swap(context.Context, etf.Term, paxos.Rev, etf.Term) (bucket.Answer, error) {
	return bucket.Answer{}, f.err
}

func TestUnknownErrorOfSaveIsIndeterminate(t *testing.T) {
	for cause, want := range map[error]bool{errors.New("new cause"): true, status.ErrTooLarge: false, status.ErrChanged: false} {
		r := claimed(t, newKeys().mandate(t, false))
		r.records.store = failingSwaps{r.records.store, cause}
		err := r.Commit(encoded(1), KeepAlarm, Writes{}, nil)
		require.ErrorIs(t, err, cause)
		require.Equal(t, want, errors.Is(err, status.ErrIndeterminate), cause)
	}
}
