package bucket

import (
	"context"
	"slices"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/store/bucket/roster"
	"github.com/paxoskv/paxoskv/term"
)

// rosterKeys implements roster.Store. It works after the bucket has stopped, and its errors are
// never ErrIndeterminate.
type rosterKeys struct{ bucket *Bucket }

func (k rosterKeys) Get(ctx context.Context, key roster.Key) (roster.Entry, error) {
	found, err := k.bucket.store.own.run(ctx, paxos.Request{Kind: paxos.Get, Key: k.encodeKey(key)}, driver.Retry)
	if err != nil || found.Kind != paxos.Found {
		return roster.Entry{}, err
	}
	return rosterEntry(key, found.Entry), nil
}

func (k rosterKeys) Put(ctx context.Context, key roster.Key, value string, tiedTo roster.Entry) (roster.Entry, error) {
	encoded, _ := encode([]byte(value)) // a binary always encodes
	tie := paxos.Tie{Kind: paxos.TieKey, Subject: string(k.encodeKey(tiedTo.Key)), Rev: tiedTo.Rev}
	put := paxos.Request{Kind: paxos.Put, Key: k.encodeKey(key), Value: encoded, Ties: []paxos.Tie{tie}}
	e, err := k.bucket.store.own.putInternal(ctx, put, driver.Retry)
	if err != nil {
		return roster.Entry{}, err
	}
	return rosterEntry(key, e), nil
}

func (k rosterKeys) Release(ctx context.Context, e roster.Entry) error {
	s := k.bucket.store
	_, err := s.own.run(ctx, paxos.Request{Kind: paxos.Release, Key: k.encodeKey(e.Key), Rev: e.Rev}, driver.Retry)
	return s.WithoutIndeterminate(err)
}

func (k rosterKeys) Registrations(ctx context.Context) (all []roster.Entry, _ error) {
	registrations, err := WithPrefix(OwnKey(roster.Registration, k.bucket.name))
	if err != nil {
		return nil, err
	}
	for found, err := range Scan(ctx, k.bucket.store.own, registrations) {
		if err != nil {
			return nil, err
		}
		var names []string // {supervisor, Bucket, Node} or {supervisor, Bucket, Node, ID}
		if err := term.DecodeInto(TermOf(found.Key), &names); err != nil {
			return nil, err
		}
		key := roster.Key{Type: roster.Registration, Node: names[2]}
		if len(names) > 3 {
			key.ID = names[3]
		}
		all = append(all, rosterEntry(key, found.Entry))
	}
	return all, nil
}

func (k rosterKeys) encodeKey(key roster.Key) paxos.Key {
	names := slices.DeleteFunc([]string{key.Node, key.ID}, func(name string) bool { return name == "" })
	return k.bucket.ownKey(etf.Atom(key.Type), names...)
}

func rosterEntry(key roster.Key, e *paxos.Entry) roster.Entry {
	value, _ := term.Decode([]byte(e.Value)) // only binaries matter
	binary, _ := value.([]byte)
	return roster.Entry{Key: key, Value: string(binary), Rev: e.Rev}
}
