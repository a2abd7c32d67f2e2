package paxoskv

import (
	"time"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
)

// PutOption is an option of Put, Set and Swap.
type PutOption interface{ put(*bucket.Query) }

// GetOption is an option of Get.
type GetOption interface{ get() readOptions }

// CallOption is an option of both Put and Get.
type CallOption interface {
	PutOption
	GetOption
}

type putOption func(*bucket.Query)

func (f putOption) put(q *bucket.Query) { f(q) }

// readOptions are values, because a query that is passed to an option escapes to the heap.
type readOptions struct{ isStale, failsFast bool }

func (o readOptions) get() readOptions { return o }

// failFast is the option FailFast.
type failFast struct{}

func (failFast) put(q *bucket.Query) { q.Policy = driver.Return }
func (failFast) get() readOptions    { return readOptions{failsFast: true} }

// TiedToPID ties the key to a process on any Go or Erlang node: the key is erased when the process
// exits. A quorum of members must be connected to the process's node, or be able to dial it;
// otherwise Put returns ErrInvalidValue.
//
// Ergo treats a process whose Init returned an error as alive until its node stops. An Init that
// has put such a key must therefore call the process's Kill before it returns an error.
func TiedToPID(p etf.Pid) PutOption {
	return putOption(func(q *bucket.Query) { q.Tie(bucket.TieToPID(p)) })
}

// TiedToNode ties the key to the current incarnation of a Go or Erlang node: the key is erased when
// the node stops or restarts. The node must be reachable as for TiedToPID.
func TiedToNode(name string) PutOption {
	return putOption(func(q *bucket.Query) { q.Tie(paxos.Tie{Kind: paxos.TieNode, Node: name}, nil) })
}

// TiedToKey ties the key to the current entry of another key in the bucket: the key is erased when
// the tenure of that entry ends.
func TiedToKey(key any) PutOption { return keyTie{key} }

type keyTie struct{ key any }

func (t keyTie) put(q *bucket.Query) { q.Tie(bucket.TieToKey((&view{text: q.Text}).toTerm(t.key))) }

// TTL ties the key to a deadline: the key is erased d after the store serves the call, with
// millisecond precision. d counts from the time of a quorum, so a wrong clock on this node has no
// effect. Entry.Ties.Until is the resulting deadline. The error is ErrInvalidValue unless d is
// positive. Of several TTL and Until options, the last one applies.
func TTL(d time.Duration) PutOption {
	return putOption(func(q *bucket.Query) { q.Expire(bucket.After(d)) })
}

// Until ties the key to a deadline: the key is erased when the clocks of a quorum reach t, with
// millisecond precision. For a duration use [TTL], because time.Now depends on this node's clock.
func Until(t time.Time) PutOption { return putOption(func(q *bucket.Query) { q.Until(t) }) }

// Stale lets Get return the last entry that this node learned, marked Stale, without contacting
// other members. If the node has learned none, Get queries the cluster. Permanent keys do not need
// this option: once learned, they are read from memory.
func Stale() GetOption { return readOptions{isStale: true} }

// FailFast makes a call return ErrNoQuorum as soon as there is no quorum, instead of waiting for
// one until the context is canceled.
func FailFast() CallOption { return failFast{} }

// withPut applies opts to a copy of q. A query passed to an option escapes to the heap, so this is
// a separate function: calls without options do not allocate one.
func withPut(q bucket.Query, opts []PutOption) bucket.Query {
	for _, o := range opts {
		o.put(&q)
	}
	return q
}

func withGet(q bucket.Query, opts []GetOption) bucket.Query {
	for _, o := range opts {
		read := o.get()
		q.Stale = q.Stale || read.isStale
		if read.failsFast {
			q.Policy = driver.Return
		}
	}
	return q
}
