package agent

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"

	"github.com/paxoskv/paxoskv/entity"
	"github.com/paxoskv/paxoskv/tests/support/batching"
)

// Counters is the kind of the chaos suite. tests/chaos/testdata/chaos_counter.erl has the same
// actor in Erlang.
var Counters = entity.Kind{Name: "counters", Actor: &counter{}, Remember: true, Shutdown: 3 * time.Second}

// Sequel is what a counter does once it has saved an increment. With one of batching.Unsaved, it
// applies no increment, and replies with its state.
type Sequel = etf.Atom

// The sequels.
const (
	// Acknowledge replies, and Report adds the whole state to the reply.
	Acknowledge Sequel = "acknowledge"
	Report      Sequel = "report"
	// Stop replies and exits normally, and Crash exits without a reply.
	Stop  Sequel = "stop"
	Crash Sequel = "crash"
)

// Increment is the request of a counter. No two have the same Number.
type Increment struct {
	Number int    `etf:"number"`
	Then   Sequel `etf:"then"`
}

// Receipt is the reply to an Increment.
type Receipt struct {
	// Count is the value of the counter with the increment.
	Count int `etf:"count"`
	// Node and Token are those of the instance.
	Node  etf.Atom `etf:"node"`
	Token uint64   `etf:"token"`
	// Numbers are those of all increments in their order, after Report.
	Numbers []int `etf:"numbers"`
	// SawSharedSave is that of a batching.Receipt.
	SawSharedSave bool `etf:"saw_shared_save"`
}

// counter is an entity whose state is the list of the increments that it has applied.
type counter struct{ gen.Server }

// runningCounters has the id of each instance on this node, by pid.
var runningCounters sync.Map

func (*counter) Init(p *gen.ServerProcess, args ...etf.Term) error {
	p.State = new([]int)
	err := entity.Load(p, p.State)
	if err == nil {
		runningCounters.Store(p.Self(), args[0])
	}
	return err
}

func (*counter) HandleCall(p *gen.ServerProcess, _ gen.ServerFrom, message etf.Term) (etf.Term, gen.ServerStatus) {
	var request Increment
	if err := entity.Decode(message, &request); err != nil {
		return nil, err
	}
	numbers := p.State.(*[]int)
	if !slices.Contains(batching.Unsaved, request.Then) {
		*numbers = append(*numbers, request.Number)
	}
	if request.Then != batching.Read && request.Then != batching.Reject {
		if err := entity.Save(p, *numbers); err != nil {
			return nil, err
		}
	}
	receipt := Receipt{Count: len(*numbers), Node: p.Self().Node, Token: entity.Token(p)}
	switch request.Then {
	case Report, batching.Read, batching.Keep:
		receipt.Numbers = *numbers
	case batching.Reject:
		return etf.Tuple{etf.Atom("error"), receipt}, gen.ServerStatusOK
	case Stop:
		return receipt, gen.ServerStatusStop
	case Crash:
		return nil, errors.New("crashed on request")
	}
	return receipt, gen.ServerStatusOK
}

// Terminate saves an even count again, so that stale instances try to overwrite their successors.
// Saving every count would only add load.
func (*counter) Terminate(p *gen.ServerProcess, _ string) {
	_, loaded := runningCounters.LoadAndDelete(p.Self())
	if numbers := *p.State.(*[]int); loaded && len(numbers)%2 == 0 {
		_ = entity.Save(p, numbers) // fails in a stale instance
	}
}

// RunningCounters returns the id of each instance on the node.
func (n *Node) RunningCounters(_ struct{}, ids *[]string) error {
	for _, id := range runningCounters.Range {
		*ids = append(*ids, id.(string))
	}
	return nil
}

// CounterCall is a call of the counter ID.
type CounterCall struct {
	ID string
	Increment
	Timeout time.Duration
	// Work is that of a batching.Request.
	Work time.Duration
}

// CounterReply is the result of a CounterCall.
type CounterReply struct {
	Receipt
	Err *Error
}

// CallCounter calls Counters.Call.
func (n *Node) CallCounter(c CounterCall, reply *CounterReply) error {
	ctx, cancel := context.WithTimeout(context.Background(), c.Timeout)
	defer cancel()
	var result any
	err := Counters.Call(ctx, n.node, c.ID, c.Increment, &result)
	if rejection, isTuple := result.(etf.Tuple); isTuple && c.Then == batching.Reject {
		result = rejection[1]
	}
	if err == nil {
		err = entity.Decode(result, &reply.Receipt)
	}
	reply.Err = toError(err)
	return nil
}

// CallBatchingCounter calls the method c.Then of a counter of package batching.
func (n *Node) CallBatchingCounter(c CounterCall, reply *CounterReply) error {
	ctx, cancel := context.WithTimeout(context.Background(), c.Timeout)
	defer cancel()
	receipt, err := batching.Call(ctx, n.node, c.ID, c.Then, batching.Request{Number: c.Number, Work: c.Work})
	*reply = CounterReply{Receipt(receipt), toError(err)}
	return nil
}
