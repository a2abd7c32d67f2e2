package archive

import (
	"bytes"
	"encoding/gob"
	"fmt"
	"slices"

	"github.com/paxoskv/paxoskv"
)

// A record is independent if it is tied to no key, no key is tied to it, and it is no version of a
// Config. A large backup has its independent records in chunks of the temporary file, so the memory
// of a restore grows only with the others.

// chunkRecords is the largest number of records in a chunk.
const chunkRecords = 4096

// chunk is a list of storedRecord in the spool.
type chunk struct {
	at      span
	records int
}

// storedRecord has the fields that an independent Record uses, exported for package gob.
type storedRecord struct {
	Line, KeyBytes, ValueBytes, OverheadBytes int
	Until, KeyOffset, ValueOffset             int64
	Orphan                                    bool
	Role                                      Role
	ID                                        []byte
	Rev, Since                                paxoskv.Rev
	PrevToken                                 uint64
}

func (r *Record) stored() storedRecord {
	return storedRecord{Line: r.Line, Until: r.Until, Orphan: r.Orphan, ID: r.id[:],
		KeyOffset: r.key.offset, KeyBytes: r.key.length, ValueOffset: r.value.offset, ValueBytes: r.value.length,
		Rev: r.rev, Since: r.since, PrevToken: r.prevToken,
		Role: r.Role, OverheadBytes: r.overheadBytes}
}

func (s storedRecord) record() *Record {
	return &Record{Line: s.Line, Until: s.Until, Orphan: s.Orphan, id: digest(s.ID),
		key: span{s.KeyOffset, s.KeyBytes}, value: span{s.ValueOffset, s.ValueBytes},
		rev: s.Rev, since: s.Since, prevToken: s.PrevToken,
		Role: s.Role, overheadBytes: s.OverheadBytes}
}

func (s *spool) addChunk(records []*Record) (chunk, error) {
	stored := make([]storedRecord, len(records))
	for i, r := range records {
		stored[i] = r.stored()
	}
	var encoded bytes.Buffer
	if err := gob.NewEncoder(&encoded).Encode(stored); err != nil {
		return chunk{}, err
	}
	at, err := s.add(encoded.Bytes())
	return chunk{at, len(records)}, err
}

func (s *spool) readChunk(c chunk) ([]*Record, error) {
	var stored []storedRecord
	encoded, err := s.read(c.at)
	if err == nil {
		err = gob.NewDecoder(bytes.NewReader(encoded)).Decode(&stored)
	}
	if err != nil {
		return nil, fmt.Errorf("cannot read a temporary file: %w", err)
	}
	records := make([]*Record, len(stored))
	for i := range stored {
		records[i] = stored[i].record()
	}
	return records, nil
}

// append adds a record that was just read. A backup whose values need no temporary file gets no
// chunks. Later lines may be tied to a record in a chunk, so link takes those out again.
func (p *Part) append(r *Record) error {
	p.records = append(p.records, r)
	if p.spool.file == nil || len(p.records)-p.dependent < chunkRecords {
		return nil
	}
	recent := slices.Clone(p.records[p.dependent:])
	p.records = slices.Delete(p.records, p.dependent, len(p.records))
	var independent []*Record
	for _, r := range recent {
		if len(r.ties) > 0 || r.Version > 0 {
			p.records = append(p.records, r)
		} else {
			independent = append(independent, r)
		}
	}
	p.dependent = len(p.records)
	for some := range slices.Chunk(independent, chunkRecords) {
		c, err := p.spool.addChunk(some)
		if err != nil {
			return err
		}
		p.chunks = append(p.chunks, c)
	}
	return nil
}

// Len returns the number of keys to restore.
func (p *Part) Len() int {
	n := len(p.records)
	for _, c := range p.chunks {
		n += c.records
	}
	return n
}

// eachChunk calls visit with the records of each chunk, until it fails.
func (p *Part) eachChunk(visit func([]*Record) error) error {
	for _, c := range p.chunks {
		records, err := p.spool.readChunk(c)
		if err == nil {
			err = visit(records)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// Each calls visit with each record to restore, until it fails. visit must not change the record.
func (p *Part) Each(visit func(*Record) error) error {
	visitAll := func(records []*Record) error {
		for _, r := range records {
			if err := visit(r); err != nil {
				return err
			}
		}
		return nil
	}
	if err := p.eachChunk(visitAll); err != nil {
		return err
	}
	return visitAll(p.records)
}

// deleteFromChunks removes the records that pass a test from the chunks.
func (p *Part) deleteFromChunks(test func(*Record) bool) error {
	for i, c := range p.chunks {
		records, err := p.spool.readChunk(c)
		if err != nil {
			return err
		}
		if kept := slices.DeleteFunc(records, test); len(kept) < c.records {
			p.chunks[i], err = p.spool.addChunk(kept)
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// omit makes the records that pass a test Outside.
func (p *Part) omit(test func(*Record) bool) error {
	p.records = slices.DeleteFunc(p.records, func(r *Record) bool {
		r.Outside = test(r)
		return r.Outside
	})
	return p.deleteFromChunks(test)
}
