package main

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/paxoskv/paxoskv"
)

// weighed is the bulk operation that measures the heap of mutable keys, new and after each has
// changed.
const weighed = "mutable keys in the heap"

var manyMutable = scenario{weighed, 1_000_000, atOnce, here}

// A rewrite is the order to set many keys to one value. Keys and values have 16 bytes each.
type rewrite struct{ Keys, Pass int }

func (rewrite) key(i int) string { return fmt.Sprintf("key/%012d", i) }

func (r rewrite) value() string { return fmt.Sprintf("%016d", r.Pass) }

// A rewritingNode is a node of a store whose keys can be set unconditionally.
type rewritingNode interface {
	// Rewrite creates or changes the keys, and discards whatever history an operator would.
	Rewrite(ctx context.Context, r rewrite) error
}

// weighKeys creates keys on one node and changes them on another. After each pass it records the
// largest growth of a node's live heap, per key.
func (c *cluster) weighKeys(keys int, each time.Duration) (f figures, _ error) {
	empty, err := c.settledHeaps(each)
	if err != nil {
		return f, err
	}
	for pass, metric := range []int{newKeyBytes, changedKeyBytes} {
		r := rewrite{keys, pass}
		if _, err := c.ask(pass, order{Rewrite: &r}, 5*patience); err != nil {
			return f, err
		}
		if err := c.expect(nodes-1, "Get", r.key(keys-1), "", r.value()); err != nil {
			return f, err
		}
		full, err := c.settledHeaps(each)
		if err != nil {
			return f, err
		}
		for i := range full {
			f[metric] = max(f[metric], (float64(full[i].Heap)-float64(empty[i].Heap))/float64(keys))
		}
	}
	return f, nil
}

// settledHeaps returns the live heap of each node, once the nodes are idle.
func (c *cluster) settledHeaps(each time.Duration) ([]answer, error) {
	if _, err := c.settle(each); err != nil {
		return nil, err
	}
	return c.order(slices.Repeat([]order{{Call: "Heap"}}, len(c.processes)), patience)
}

func (n *paxosNode) Rewrite(ctx context.Context, r rewrite) error {
	return fill(r.Keys, func(i int) error {
		_, err := paxoskv.Default().Set(ctx, r.key(i), r.value())
		return err
	})
}

// Rewrite uses large transactions, for speed. The Raft log would keep those in the heap, so small
// puts displace them, and a compaction then discards the old revisions.
func (n *etcdNode) Rewrite(ctx context.Context, r rewrite) error {
	if err := n.putAll(ctx, r.Keys, r.key, r.value()); err != nil {
		return err
	}
	config := n.server.Config()
	err := fill(int(config.SnapshotCount+config.SnapshotCatchUpEntries), func(int) error {
		_, err := n.client.Put(ctx, "filler", "")
		return err
	})
	if err != nil {
		return err
	}
	last, err := n.client.Get(ctx, "filler")
	if err == nil {
		_, err = n.client.Compact(ctx, last.Header.Revision, clientv3.WithCompactPhysical())
	}
	return err
}

const heapColumns = "| keys | store | new, B per key | after each has changed, B per key |"

func (s summary) heapRow(b *strings.Builder, of scenario, c contender) {
	if len(s.results.of(c.name, of)) > 0 {
		fmt.Fprintf(b, "| %d | %s | %s | %s |\n", of.clients, c.name, s.figure(c.name, of, newKeyBytes), s.figure(c.name, of, changedKeyBytes))
	}
}
