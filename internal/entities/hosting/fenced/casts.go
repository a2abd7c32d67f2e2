package fenced

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"math/rand/v2"
	"slices"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/watch"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
	"github.com/paxoskv/paxoskv/term"
)

// maxChunkBytes is the size of a chunk of stored casts. It is halved while the store refuses it as
// too large, down to minChunkBytes.
const maxChunkBytes, minChunkBytes = 1 << 20, 64

// storedChunk is a chunk with its entry.
type storedChunk struct {
	entitykey.Chunk
	rev   paxos.Rev
	bytes []byte
}

// IsClaimed reports whether a claim has succeeded. It waits for a save in progress.
func (r *Record) IsClaimed() bool { return r.lastToken() != 0 }

func (r *Record) lastToken() uint64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.rev.Counter
}

// HasStoredCasts reports whether the claim has replaced the owner that ReleaseWithCasts writes.
func (r *Record) HasStoredCasts() bool { return r.previousOwner.MarksStoredCasts() }

// StoreCasts stores casts for the next claim. If the store refuses a part, it removes the others.
func (r *Record) StoreCasts(casts []term.Raw) error {
	next := entitykey.Chunk{ID: r.id, Backlog: entitykey.Backlog{Token: r.lastToken(), Random: rand.Uint64()}}
	return r.records.throttled(func() error {
		var written []storedChunk
		for rest, limit := entitykey.EncodeBacklog(casts), maxChunkBytes; len(rest) > 0; {
			size := min(limit, len(rest))
			a, err := r.records.put(next.Key(r.records.mandate.Kind), rest[:size])
			switch {
			case errors.Is(err, status.ErrTooLarge) && size > minChunkBytes:
				limit = size / 2
			case err != nil:
				if removal := r.records.deleteChunks(written); removal != nil {
					return status.Indeterminate(err)
				}
				return err
			default:
				written = append(written, storedChunk{Chunk: next, rev: a.Rev})
				rest, next.Offset = rest[size:], next.Offset+uint64(size)
			}
		}
		return nil
	})
}

// ReleaseWithCasts is Release after StoreCasts.
func (r *Record) ReleaseWithCasts() error {
	return r.Release(entitykey.WithStoredCasts(r.records.mandate.Owner.Pid).Term())
}

// TakeCasts removes the stored casts of a claimed record, and returns them in order.
//
// The first confirmation keeps a former owner from deleting the casts that its successors have
// stored. The second shows that all deletes precede the next claim, so no other host has read these
// casts and may run them.
func (r *Record) TakeCasts() ([]term.Raw, error) {
	var chunks []storedChunk
	err := r.records.throttled(func() (err error) {
		chunks, err = r.records.readChunks(r.id)
		if err != nil || len(chunks) == 0 {
			return err
		}
		if err := r.Confirm(); err != nil {
			return err
		}
		if err := r.records.deleteChunks(chunks); err != nil {
			return err
		}
		return r.Confirm()
	})
	if err != nil {
		return nil, fmt.Errorf("cannot take its stored casts: %w", err)
	}
	return joinChunks(chunks), nil
}

// readChunks returns the chunks of an entity, in the order of their keys.
func (rs *Records) readChunks(id string) (chunks []storedChunk, err error) {
	some, err := bucket.WithPrefix(entitykey.CastsOfEntity(rs.mandate.Kind, id))
	if err != nil {
		return nil, err
	}
	_, _, err = rs.retry(func() (none bucket.Answer, _ error) {
		chunks = nil
		for e, err := range rs.store.entries(rs.ctx, some) {
			if err != nil {
				return none, err
			}
			if chunk, ok := entitykey.ParseChunkKey(bucket.TermOf(e.Key)); ok {
				value, _ := term.Decode(term.Raw(e.Entry.Value))
				bytes, _ := value.([]byte) // any other value ends its backlog
				chunks = append(chunks, storedChunk{chunk, e.Entry.Rev, bytes})
			}
		}
		return none, nil
	})
	return chunks, err
}

// deleteChunks begins with the last chunk, so that an interruption leaves the first casts readable.
func (rs *Records) deleteChunks(chunks []storedChunk) error {
	for _, c := range slices.Backward(chunks) {
		_, _, err := rs.retry(func() (bucket.Answer, error) { return rs.store.swap(rs.ctx, c.Key(rs.mandate.Kind), c.rev, nil) })
		if err != nil && !errors.Is(err, status.ErrNotFound) {
			return err
		}
	}
	return nil
}

// joinChunks returns the casts in sorted chunks. A backlog ends at its first missing chunk.
func joinChunks(chunks []storedChunk) (casts []term.Raw) {
	var backlog []byte
	for i, c := range chunks {
		if c.Offset == uint64(len(backlog)) {
			backlog = append(backlog, c.bytes...)
		}
		if i+1 == len(chunks) || chunks[i+1].Backlog != c.Backlog {
			casts, backlog = append(casts, entitykey.DecodeBacklog(backlog)...), nil
		}
	}
	return casts
}

// IDsWithCasts returns the entities that have chunks under a prefix. It reads no value.
func (rs *Records) IDsWithCasts(ctx context.Context, prefix etf.Term) (ids []string, _ error) {
	some, err := bucket.WithPrefix(prefix)
	if err != nil {
		return nil, err
	}
	for e, err := range rs.store.entries(ctx, some.WithoutValues()) {
		if err != nil {
			return slices.Compact(ids), err
		}
		if chunk, ok := entitykey.ParseChunkKey(bucket.TermOf(e.Key)); ok {
			ids = append(ids, chunk.ID)
		}
	}
	return slices.Compact(ids), nil
}

func (k bucketKeys) entries(ctx context.Context, some *bucket.Selection) iter.Seq2[watch.Event, error] {
	return bucket.Entries(ctx, k.bucket, some)
}
