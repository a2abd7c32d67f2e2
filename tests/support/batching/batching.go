// Package batching is the kind with group commit that the chaos suite and the planned run call: a
// counter with increments, failing handlers and replies without a save. Only Go hosts it.
package batching

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"time"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/entity"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
)

// Counters is the kind. Its process must run only one node.
var Counters = &entity.Type[counter]{Kind: entity.Kind{Name: "batching", Idle: 10 * time.Second}, Batch: true}

// Method is the name of a handler.
type Method = etf.Atom

// The methods.
const (
	// Add increments the counter. Fail does the same, and then returns an error.
	Add  Method = "add"
	Fail Method = "fail"
	// Read returns the state. Keep does that in a handler that may change it.
	Read Method = "read"
	Keep Method = "keep"
	// Reject returns an error with the count, which Call converts to a receipt.
	Reject Method = "reject"
)

// Unsaved are the methods whose replies need no save.
var Unsaved = []Method{Read, Keep, Reject}

// DrawMethod returns Add for three calls of four.
func DrawMethod(r *rand.Rand) Method {
	return []Method{Add, Add, Add, Add, Add, Add, Fail, Read}[r.IntN(8)]
}

var methods = map[Method]entity.Method[Request, Receipt]{
	Add:    entity.Handle(Counters, Add, (*counter).add),
	Fail:   entity.Handle(Counters, Fail, (*counter).fail),
	Read:   entity.HandleRead(Counters, Read, (*counter).read),
	Keep:   entity.Handle(Counters, Keep, (*counter).read),
	Reject: entity.Handle(Counters, Reject, (*counter).reject),
}

// Request is the argument of each method.
type Request struct {
	// Number identifies an increment in the state. With 0, the state does not grow.
	Number int
	// Work is how long the handler takes, so that other calls queue behind it.
	Work time.Duration
}

// Receipt is the result of every method but Fail.
type Receipt struct {
	Count int
	// Node and Token are those of the instance.
	Node  etf.Atom
	Token uint64
	// Numbers are those of all increments in their order. Only Read and Keep return them.
	Numbers []int
	// SawSharedSave reports that earlier increments were waiting for the same save.
	SawSharedSave bool
}

// ErrUndone is the result of Fail if its handler has run.
var ErrUndone = errors.New("the handler fails on request")

// rejectedAt precedes the count in the error of Reject.
const rejectedAt = "the handler rejects the request at the count "

// checkEvery is the interval of the counts whose replies Call compares with the store.
const checkEvery = 8

// Call calls a method of a counter.
func Call(ctx context.Context, on entity.Local, id string, method Method, r Request) (Receipt, error) {
	receipt, err := methods[method](ctx, on, id, r)
	switch {
	case method == Reject && errors.Is(err, entity.ErrFailed):
		_, count, _ := strings.Cut(err.Error(), rejectedAt)
		if _, scanErr := fmt.Sscanf(count, "%d", &receipt.Count); scanErr == nil {
			err = nil
		}
	case method != Fail:
		if err == nil && receipt.Count%checkEvery == 0 {
			err = checkSaved(ctx, id, receipt.Count)
		}
	case err == nil:
		err = errors.New("the caller of a failing handler has got no error")
	case errors.Is(err, entity.ErrFailed) && strings.Contains(err.Error(), ErrUndone.Error()):
		err = ErrUndone
	}
	return receipt, err
}

// checkSaved returns an error if the store lacks the count of a reply. Otherwise only a fault
// during the save would show that a reply has preceded it.
func checkSaved(ctx context.Context, id string, count int) error {
	e, err := paxoskv.Get(ctx, entitykey.RecordKey(etf.Atom(Counters.Name), id))
	if err != nil {
		return nil // a fault or a stop of this node prevents the check
	}
	var saved counter
	record, err := entitykey.ParseRecord(e.Raw)
	if err == nil && record.State != nil {
		err = entity.Decode(record.State, &saved)
	}
	if err == nil && saved.Count < count {
		return fmt.Errorf("a reply has preceded its save: %s has replied %d, and the store has %d", id, count, saved.Count)
	}
	return err
}

type counter struct {
	Count   int
	Numbers []int
	// Writes is the number of the host node's writes to the store at the last increment, and
	// Unsaved that of the increments which have seen the same number.
	Writes  uint64
	Unsaved int
}

// minUnsaved is the number of unsaved increments that shows a shared save. The save of the first
// may be in flight, and the others then wait for the next one. Without Batch there are none.
const minUnsaved = 3

func (s *counter) add(c *entity.Context, r Request) (Receipt, error) {
	time.Sleep(r.Work)
	s.Count++
	if r.Number != 0 {
		s.Numbers = append(s.Numbers, r.Number)
	}
	if writes := bucket.Any("").Driver.Stats.Puts.Load(); writes != s.Writes {
		s.Writes, s.Unsaved = writes, 0
	}
	receipt := s.receipt(c)
	receipt.SawSharedSave = s.Unsaved >= minUnsaved
	s.Unsaved++
	return receipt, nil
}

func (s *counter) fail(c *entity.Context, r Request) (Receipt, error) {
	receipt, _ := s.add(c, r)
	return receipt, ErrUndone
}

func (s *counter) read(c *entity.Context, r Request) (Receipt, error) {
	time.Sleep(r.Work)
	receipt := s.receipt(c)
	receipt.Numbers = s.Numbers
	return receipt, nil
}

func (s *counter) reject(_ *entity.Context, r Request) (Receipt, error) {
	time.Sleep(r.Work)
	return Receipt{}, fmt.Errorf("%s%d", rejectedAt, s.Count)
}

func (s *counter) receipt(c *entity.Context) Receipt {
	return Receipt{Count: s.Count, Node: etf.Atom(bucket.Any("").Node().Name()), Token: c.Token()}
}
