package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/cmd/node/internal/archive"
	"github.com/paxoskv/paxoskv/cmd/node/probe"
	"github.com/paxoskv/paxoskv/internal/status"
	"github.com/paxoskv/paxoskv/internal/store"
)

// clusterBucket is a bucket of the cluster.
type clusterBucket struct {
	kind archive.Kind
	// nodes are the nodes that can serve it.
	nodes []string
	// reported is set if the nodes are too old to serve a bucket that they do not run.
	reported bool
}

// buckets returns the buckets of the cluster by name.
func (a *remoteCommand) buckets(ctx context.Context) (map[string]clusterBucket, error) {
	a.bucket = store.DefaultBucket
	reply, err := a.request(ctx, store.Acceptor, etf.Tuple{etf.Atom("buckets")})
	if isUnknownRequest(err) {
		return a.reportedBuckets(ctx)
	} else if err != nil {
		return nil, err
	}
	all := make(map[string]clusterBucket)
	for _, b := range list(reply[0]) {
		if t, _ := b.(etf.Tuple); len(t) == 2 {
			name, _ := t[0].([]byte)
			kind, _ := t[1].(etf.Atom)
			all[string(name)] = clusterBucket{archive.Kind(kind), a.nodes, false}
		}
	}
	return all, nil
}

// reportedBuckets is buckets for nodes up to c78995d, which serve only the buckets that they run.
func (a *remoteCommand) reportedBuckets(ctx context.Context) (map[string]clusterBucket, error) {
	options, err := clientOptions(a.session.cfg, a.timeout)
	if err != nil {
		return nil, err
	}
	facts, err := probe.Look(ctx, probe.Options{Options: options, Nodes: a.nodes, Ports: a.session.cfg.Ports})
	if err != nil {
		return nil, err
	}
	own, err := a.reportWithTimeout(ctx)
	if err != nil {
		return nil, err
	}
	all := make(map[string]clusterBucket)
	for _, n := range facts.Nodes {
		if n.Report == nil || n.Report.Cluster != own.Cluster {
			continue
		}
		if !a.Reaches(n.Name) {
			a.Wire.SetAddress(n.Name, n.Address)
		}
		for _, count := range n.Report.Keys { // a bucket may have keys although no node runs it
			if _, known := all[count.Name]; !known && count.Name != "" {
				all[count.Name] = clusterBucket{kind: archive.Undecided, reported: true}
			}
		}
		for _, name := range n.Report.Buckets {
			all[name] = clusterBucket{archive.Undecided, append(all[name].nodes, n.Name), true}
		}
	}
	all[store.DefaultBucket] = clusterBucket{archive.Undecided, a.nodes, true}
	return all, nil
}

// useBucket directs the following requests to a bucket.
func (a *remoteCommand) useBucket(name string, b clusterBucket) error {
	if len(b.nodes) == 0 {
		return fmt.Errorf("no reachable node runs the bucket %q: start it with \"./node bucket\", or name another with --bucket", name)
	}
	a.bucket, a.nodes = name, b.nodes
	return nil
}

// resolveBucket applies the rule of the nodes that Elixir.Name also means the bucket Name.
func resolveBucket(name string, all map[string]clusterBucket) string {
	if _, exists := all[name]; exists {
		return name
	}
	return strings.TrimPrefix(name, "Elixir.")
}

// reportWithTimeout is report with a timeout of its own.
func (a *remoteCommand) reportWithTimeout(ctx context.Context) (status.Report, error) {
	ctx, cancel := context.WithTimeout(ctx, a.timeout)
	defer cancel()
	return a.report(ctx)
}

// request sends a request that is safe to repeat, with a timeout of its own. The options become its
// last element.
func (a *remoteCommand) request(ctx context.Context, to store.Role, head etf.Tuple, options ...etf.Term) (etf.Tuple, error) {
	ctx, cancel := context.WithTimeout(ctx, a.timeout)
	defer cancel()
	return parseReply(a.send(ctx, store.ActorName(store.DefaultBucket, to), func(opts etf.List) etf.Term {
		return append(slices.Clip(head), append(opts, options...))
	}))
}

// isUnknownRequest reports whether a node has rejected a request or an option that its version lacks.
func isUnknownRequest(err error) bool {
	var o outcome
	return errors.As(err, &o) && o.reason == "bad_request" &&
		(strings.HasPrefix(o.text, "unknown option") || strings.HasPrefix(o.text, "expected {put"))
}

// optionFallback remembers that a node lacks the options that came after c78995d.
type optionFallback struct{ old atomic.Bool }

// try calls send with extended set, and again without if the node rejects that.
func (f *optionFallback) try(send func(extended bool) (etf.Tuple, error)) (etf.Tuple, error) {
	if !f.old.Load() {
		if reply, err := send(true); !isUnknownRequest(err) {
			return reply, err
		}
		f.old.Store(true)
	}
	return send(false)
}
