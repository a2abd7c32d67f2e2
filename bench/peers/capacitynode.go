package main

import (
	"bytes"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/ergo-services/ergo/etf"
	ergo "github.com/ergo-services/ergo/node"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/entity"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
	"github.com/paxoskv/paxoskv/term"
)

// This file has the entities of the capacity run. The id of each is its number.

const documentBytes = 4000

// document is the state of an entity. It stops after each call.
type document struct{ Text []byte }

var (
	documents = &entity.Type[document]{Kind: entity.Kind{Name: "documents"}}

	writeDocument = entity.Handle(documents, "write", func(d *document, c *entity.Context, number int) (bool, error) {
		c.Stop()
		d.Text = documentText(number)
		return true, nil
	})
	readDocument = entity.Handle(documents, "read", func(d *document, c *entity.Context, _ bool) (document, error) {
		c.Stop()
		return *d, nil
	})
)

// documentText returns random text. Other bytes would take several times their size in a backup.
func documentText(number int) []byte {
	size := base64.StdEncoding.DecodedLen(documentBytes)
	return base64.StdEncoding.AppendEncode(nil, []byte(dataSet{minValue: size, maxValue: size}.value(number)))
}

func (d document) check(number int) error {
	if !bytes.Equal(d.Text, documentText(number)) {
		return fmt.Errorf("the entity %d has a wrong state of %d bytes", number, len(d.Text))
	}
	return nil
}

// A documentOrder is a command to a member of the capacity run.
type documentOrder struct {
	// Host starts the host, and waits until all members have one.
	Host bool
	// Write gives entities their states, and Read checks them with calls.
	Write, Read idRange
	// Scan checks that exactly so many entities have their states in the store.
	Scan int
	// HeapProfile is the file for a profile of the last garbage collection.
	HeapProfile string
}

func (o documentOrder) follow(ctx context.Context, n ergo.Node) error {
	const clients = 128
	switch {
	case o.Host:
		return startDocumentHost(n)
	case o.Write != idRange{}:
		return shareAmong(clients, o.Write.To-o.Write.From, func(_, i int) error {
			return repeatFailed(func() error {
				_, err := writeDocument(ctx, n, strconv.Itoa(o.Write.From+i), o.Write.From+i)
				return err
			})
		})
	case o.Read != idRange{}:
		return shareAmong(clients, o.Read.To-o.Read.From, func(_, i int) error { return checkByCall(ctx, n, o.Read.From+i) })
	case o.Scan > 0:
		return scanDocuments(ctx, o.Scan)
	}
	return writeHeapProfile(o.HeapProfile)
}

func startDocumentHost(n ergo.Node) error {
	spec := documents.Host()
	_, err := n.Spawn(spec.Name, spec.Options, spec.Child)
	for err == nil && len(documents.Hosts(n)) < nodes {
		pause()
	}
	return err
}

func checkByCall(ctx context.Context, n ergo.Node, number int) error {
	var state document
	err := repeatFailed(func() (err error) {
		state, err = readDocument(ctx, n, strconv.Itoa(number), true)
		return err
	})
	if err != nil {
		return err
	}
	return state.check(number)
}

func scanDocuments(ctx context.Context, count int) error {
	found := make(documentCheck, count)
	for e, err := range paxoskv.Default().WithPrefix(entitykey.RecordsOf(etf.Atom(documents.Name))).Scan(ctx) {
		if err == nil {
			_, err = found.add(e.Key, e.Raw)
		}
		if err != nil {
			return err
		}
	}
	return found.checkComplete()
}

// A documentCheck records for each entity whether its state was found.
type documentCheck []bool

// add checks the state in a stored key, if that is the record of an entity.
func (c documentCheck) add(key, value any) (isDocument bool, _ error) {
	rawKey, keyErr := term.Encode(key)
	rawValue, valueErr := term.Encode(value)
	_, id, isRecord := entitykey.ParseRecordKey(rawKey)
	if err := errors.Join(keyErr, valueErr); err != nil || !isRecord {
		return false, err
	}
	number, err := strconv.Atoi(id)
	if err != nil || number < 0 || number >= len(c) || c[number] {
		return true, fmt.Errorf("the entity %q is unknown, or occurs twice", id)
	}
	c[number] = true
	var state document
	record, err := entitykey.ParseRecord(rawValue)
	if err == nil {
		err = entity.Decode(record.State, &state)
	}
	if err != nil {
		return true, fmt.Errorf("the record of the entity %d: %w", number, err)
	}
	return true, state.check(number)
}

func (c documentCheck) checkComplete() error {
	if number := slices.Index(c, false); number >= 0 {
		return fmt.Errorf("the entity %d is missing", number)
	}
	return nil
}
