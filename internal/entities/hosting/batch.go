package hosting

import (
	"iter"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/term"
)

// A batch sends several casts of one entity in order, with one round trip. Its payload is the list
// of their payloads.

// maxBatchBytes limits the casts of a batch, unless it has only one.
const maxBatchBytes = 1 << 20

func (op Op) isBatch() bool { return op == castBatch || op == adopt }

// firstBatch returns as many payloads as fit into a batch, and at most limit.
func firstBatch(payloads iter.Seq[term.Raw], limit int) (casts []term.Raw) {
	bytes := 0
	for payload := range payloads {
		bytes += len(payload)
		if len(casts) == limit || len(casts) > 0 && bytes > maxBatchBytes {
			break
		}
		casts = append(casts, payload)
	}
	return casts
}

// payloads iterates over the payloads in a queue, from the oldest.
func (q *queue) payloads(yield func(term.Raw) bool) {
	q.all(func(a *attempt) bool { return yield(a.Payload) })
}

func newBatch(op Op, id string, casts []term.Raw) Request {
	list := make(etf.List, len(casts))
	for i, cast := range casts {
		list[i] = []byte(cast)
	}
	payload, _ := term.Encode(list) // a list of binaries is a term
	return Request{Op: op, ID: id, Payload: payload, batch: casts}
}

// parseBatch returns the casts in the payload of a batch, or nil if it is malformed.
func parseBatch(payload term.Raw) (casts []term.Raw) {
	list, _ := as[etf.List](payload)
	for _, element := range list {
		cast, isBinary := element.([]byte)
		if !isBinary {
			return nil
		}
		casts = append(casts, cast)
	}
	return casts
}

// casts returns the payloads of the casts in a request, if any.
func (r *Request) casts() []term.Raw {
	if r.Op == Cast {
		return []term.Raw{r.Payload}
	}
	return r.batch
}

// eachCast passes each cast of an acknowledged cast or batch to keep.
func (a *attempt) eachCast(keep func(*attempt)) {
	if a.Op == Cast {
		keep(a)
	}
	for _, payload := range a.batch {
		keep(&attempt{Request: Request{Op: Cast, ID: a.ID, Payload: payload}, answered: true})
	}
}
