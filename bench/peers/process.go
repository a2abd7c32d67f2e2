package main

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"os"
	"strings"
	"time"
)

// Each process runs one node of a contender and its clients. It reads orders and writes replies,
// one line of JSON each, until its input is closed.

// processEnv is the environment variable that makes this program run as such a process. Its value
// is a role in JSON.
const processEnv = "PEERS_ROLE"

type role struct {
	Store string
	Seat  seat
}

// An order is a command to a process: a load, a bulk operation, or a single call that checks the
// store.
type order struct {
	Load *load
	// Crowd is the number of keys to put that are tied to the node, and CrowdValueBytes the size of
	// each value.
	Crowd, CrowdValueBytes int
	// Keys is the number of permanent keys to put.
	Keys int
	// Instances is the number of keys to put for listings.
	Instances int
	Rewrite   *rewrite
	Settle    *settling
	// Puts is how long to put keys sequentially.
	Puts time.Duration
	// Lead makes the node wait until it is elected, and Resign makes it step down.
	Lead, Resign bool
	Entities     *entityOrder
	Typed        *typedOrder
	Data         *dataOrder
	Documents    *documentOrder
	Call         string // the name of a method of node, or "Heap"
	Key          string
	With         string // its value
}

type answer struct {
	Err       string
	Value     string
	Leads     bool
	Unsettled bool // whether Settle timed out
	Measured  measured
	Entities  entityCounts
	Typed     typedUsage      `json:",omitzero"`
	Figures   figures         `json:",omitzero"` // the result of entityOrder.Run
	Delays    []time.Duration // the result of entityOrder.Delays
	Heap      uint64          // the result of liveHeap
	Acks      []time.Time     // the acknowledgement times of Puts
	At        time.Time       // when the node was elected or resigned
}

// patience is the timeout of a cluster's startup, and of an order beyond the duration of its load.
const patience = time.Minute

func serveOrders(spec string, in io.Reader, out io.Writer) error {
	var r role
	if err := json.Unmarshal([]byte(spec), &r); err != nil {
		return err
	}
	stores, err := choose(r.Store)
	if err != nil {
		return err
	}
	starting, cancel := context.WithTimeout(context.Background(), patience)
	if r.Seat.Joins {
		starting = context.Background() // the time depends on the data, so the operator limits it
	}
	follow, err := stores[0].startNode(starting, r.Seat)
	cancel()
	if err != nil {
		return err
	}
	orders, answers := json.NewDecoder(in), json.NewEncoder(out)
	for {
		var o order
		if err := orders.Decode(&o); errors.Is(err, io.EOF) {
			os.Exit(0)
		} else if err != nil {
			return err
		}
		if err := answers.Encode(follow(o)); err != nil {
			return err
		}
	}
}

// startNode starts the node of this process, and returns the function that follows its orders.
func (c contender) startNode(ctx context.Context, s seat) (func(order) answer, error) {
	if c.startActors != nil {
		system := c.startActors(s)
		return func(o order) answer { return o.Typed.follow(system, s.Number) }, nil
	}
	n, err := c.start(ctx, s)
	return func(o order) answer { return o.follow(n, s.Number) }, err
}

func (o order) follow(n node, number int) (a answer) {
	ctx := context.Background()
	var err error
	switch {
	case o.Load != nil:
		a.Measured, err = o.Load.run(ctx, n, number)
	case o.Crowd > 0:
		err = n.(tyingNode).Crowd(ctx, o.Crowd, strings.Repeat("v", o.CrowdValueBytes))
	case o.Keys > 0:
		err = fill(o.Keys, func(i int) error {
			_, err := n.Put(ctx, crowdKey(i), "a value")
			return err
		})
	case o.Instances > 0:
		err = n.(listingNode).PutInstances(ctx, o.Instances)
	case o.Rewrite != nil:
		err = n.(rewritingNode).Rewrite(ctx, *o.Rewrite)
	case o.Settle != nil:
		a.Unsettled = !o.Settle.await(n)
	case o.Puts > 0:
		a.Acks = putOn(n, number, o.Puts)
	case o.Entities != nil:
		err = n.(*paxosNode).entities.follow(ctx, *o.Entities, &a)
	case o.Typed != nil:
		return o.Typed.follow(typedEntities{n.(*paxosNode).ergo}, number)
	case o.Data != nil:
		a.Measured, err = o.Data.run(ctx, n.(bytesNode))
	case o.Documents != nil:
		err = o.Documents.follow(ctx, n.(*paxosNode).ergo)
	case o.Lead:
		a.At, err = n.(leadingNode).Lead(ctx)
	case o.Resign:
		a.At, err = n.(leadingNode).Resign(ctx)
	case o.Call == "Put":
		a.Value, err = n.Put(ctx, o.Key, o.With)
	case o.Call == "Hold":
		a.Value, err = n.Hold(ctx, o.Key, o.With)
	case o.Call == "Get":
		a.Value, err = n.Get(ctx, o.Key)
	case o.Call == "Local":
		a.Value, err = n.Local(ctx, o.Key)
	case o.Call == "Heap":
		a.Heap = liveHeap()
	case o.Call == "Erase":
		err = n.Erase(ctx, o.Key)
	}
	if err != nil {
		a.Err = err.Error()
	}
	a.Leads = n.Leads()
	return a
}

// pause sleeps for one polling interval.
func pause() { time.Sleep(10 * time.Millisecond) }
