// Package writes runs each kind of write of the store inside a node under test. The tests of
// conditions that last send their writes to it through package agent.
package writes

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ergo-services/ergo/gen"
	ergo "github.com/ergo-services/ergo/node"

	"github.com/paxoskv/paxoskv"
)

// EmptiableBucket is the bucket of PutEmptiable and Empty, which the nodes must start.
const EmptiableBucket = "emptiable"

// Kind is a kind of write.
type Kind string

// The writes of keys.
const (
	PutPermanent Kind = "put permanent"
	// Set creates or overwrites a mutable key, and Delete erases any key that is not permanent.
	Set    Kind = "set"
	Delete Kind = "delete"
	// SetAndDelete leaves only a tombstone.
	SetAndDelete Kind = "set and delete"
	// PutExpiring and Renew give the key the write's Lifetime.
	PutExpiring Kind = "put expiring"
	Renew       Kind = "renew"
	// Transact sets the key and its Twin in one transaction.
	Transact     Kind = "transact"
	PutEmptiable Kind = "put emptiable"
	Empty        Kind = "empty"
)

// Twin returns the second key of Transact.
func Twin(key string) string { return key + "+" }

// Write is one write. Key is also the name of a lock or a process, or the id of an entity.
type Write struct {
	Kind       Kind
	Key, Value string
	// Lifetime is a TTL, the retention of a receipt, or the time until a timer.
	Lifetime time.Duration
	// Keep holds a lock, a session or a name until ReleaseAll, instead of releasing it at once.
	Keep bool
}

func (w Write) String() string {
	return fmt.Sprintf("%s of %.40q with %d bytes", w.Kind, w.Key, len(w.Value))
}

// Writer runs writes on one node. It is safe for concurrent use.
type Writer struct {
	node    ergo.Node
	holders holders
}

// NewWriter returns the writer of a node.
func NewWriter(node ergo.Node) *Writer { return &Writer{node: node} }

// Run runs a write.
func (r *Writer) Run(ctx context.Context, w Write) error {
	if acquire := acquirers[w.Kind]; acquire != nil {
		return r.hold(ctx, w, acquire)
	}
	if call := entityCalls[w.Kind]; call != nil {
		return call(ctx, r.node, w)
	}
	return writeKey(ctx, paxoskv.Default(), w)
}

func writeKey(ctx context.Context, kv *paxoskv.Store, w Write) (err error) {
	switch w.Kind {
	case PutPermanent:
		_, err = kv.Put(ctx, w.Key, w.Value)
	case Set:
		_, err = kv.Set(ctx, w.Key, w.Value)
	case Delete:
		err = deleteKey(ctx, kv, w.Key)
	case SetAndDelete:
		err = setAndDelete(ctx, kv, w)
	case PutExpiring:
		_, err = kv.Put(ctx, w.Key, w.Value, paxoskv.TTL(w.Lifetime))
	case Renew:
		err = renew(ctx, kv, w)
	case Transact:
		err = kv.Txn().Set(w.Key, w.Value).Set(Twin(w.Key), w.Value).Commit(ctx)
	case PutEmptiable:
		_, err = kv.Bucket(EmptiableBucket).Put(ctx, w.Key, w.Value)
	case Empty:
		err = kv.Bucket(EmptiableBucket).Empty(ctx)
	default:
		err = fmt.Errorf("unknown kind of write %q", w.Kind)
	}
	return err
}

// deleteKey also succeeds if the key has no value, as after an indeterminate write.
func deleteKey(ctx context.Context, kv *paxoskv.Store, key string) error {
	err := kv.DeleteKey(ctx, key)
	if errors.Is(err, paxoskv.ErrNotFound) {
		return nil
	}
	return err
}

func setAndDelete(ctx context.Context, kv *paxoskv.Store, w Write) error {
	e, err := kv.Set(ctx, w.Key, w.Value)
	if err != nil {
		return err
	}
	return kv.Delete(ctx, e)
}

func renew(ctx context.Context, kv *paxoskv.Store, w Write) error {
	e, err := kv.Get(ctx, w.Key)
	if err == nil {
		_, err = kv.RenewFor(ctx, e, w.Lifetime)
	}
	return err
}

// spawn starts a child on the node, without a supervisor.
func (r *Writer) spawn(child gen.SupervisorChildSpec) error {
	_, err := r.node.Spawn(child.Name, child.Options, child.Child, child.Args...)
	return err
}
