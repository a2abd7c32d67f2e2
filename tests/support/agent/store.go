package agent

import (
	"context"
	"errors"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
	"github.com/paxoskv/paxoskv/internal/serve/report"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
)

// Put calls paxoskv.Put.
func (n *Node) Put(r Request, reply *Reply) error {
	return r.run(reply, func(ctx context.Context) (paxoskv.Entry, error) {
		return r.store().Put(ctx, r.Key, r.Value, r.putOptions()...)
	})
}

// Get calls paxoskv.Get.
func (n *Node) Get(r Request, reply *Reply) error {
	return r.run(reply, func(ctx context.Context) (paxoskv.Entry, error) { return r.store().Get(ctx, r.Key, r.getOptions()...) })
}

// Release releases the entry of the key, if that entry has the rev of the request.
func (n *Node) Release(r Request, reply *Reply) error {
	return r.run(reply, func(ctx context.Context) (paxoskv.Entry, error) {
		e, err := r.store().Get(ctx, r.Key) // Release needs the entry's ties
		if errors.Is(err, paxoskv.ErrNotFound) || err == nil && e.Rev != r.Rev {
			return paxoskv.Entry{}, nil
		} else if err != nil {
			return paxoskv.Entry{}, err
		}
		return paxoskv.Entry{}, r.store().Release(ctx, e)
	})
}

// store returns the bucket that the options name.
func (o Options) store() *paxoskv.Store {
	if o.Bucket == "" {
		return paxoskv.Default()
	}
	return paxoskv.Default().Bucket(o.Bucket)
}

// run calls the API with the request's timeout, and records the result and the call's start and end
// times.
func (r Request) run(reply *Reply, call func(context.Context) (paxoskv.Entry, error)) error {
	ctx, cancel := context.WithTimeout(context.Background(), r.Timeout)
	defer cancel()
	began := Now()
	e, err := call(ctx)
	*reply = Reply{Entry: e, Err: toError(err), Began: began, Ended: Now()}
	reply.Key, reply.Value, reply.Ties.Keys = nil, nil, nil // gob cannot encode arbitrary terms
	return nil
}

func (o Options) putOptions() (opts []paxoskv.PutOption) {
	for _, p := range o.PIDs {
		opts = append(opts, paxoskv.TiedToPID(p))
	}
	for _, name := range o.Nodes {
		opts = append(opts, paxoskv.TiedToNode(name))
	}
	for _, k := range o.Keys {
		opts = append(opts, paxoskv.TiedToKey(k))
	}
	if !o.Until.IsZero() {
		opts = append(opts, paxoskv.Until(o.Until))
	}
	if o.Mutable {
		opts = append(opts, paxoskv.Mutable())
	}
	if o.FailFast {
		opts = append(opts, paxoskv.FailFast())
	}
	return opts
}

func (o Options) getOptions() (opts []paxoskv.GetOption) {
	if o.Stale {
		opts = append(opts, paxoskv.Stale())
	}
	if o.FailFast {
		opts = append(opts, paxoskv.FailFast())
	}
	return opts
}

// Cluster is a node's view of its cluster: the result of paxoskv.Cluster, plus internal state for
// tests.
type Cluster struct {
	paxoskv.ClusterInfo
	ID                paxos.ClusterID
	Epoch             paxos.Epoch
	Voting            bool
	Missing, Unmerged []string
	Target            int // target size of the running resize, or 0
	Vacated           int // number of vacated seats
}

// Cluster returns the node's view of its cluster, or the zero value if its store is not running.
func (n *Node) Cluster(_ struct{}, c *Cluster) error {
	if h := bucket.Any(""); h != nil {
		c.ClusterInfo, c.Target = paxoskv.Cluster(), report.Of(h).Target
		h.Driver.View(func(m machine.View) {
			c.ID, c.Epoch, c.Voting = m.Config().Cluster, m.Config().Epoch, m.Voting()
			c.Missing, c.Unmerged = m.Missing(), paxos.Names(m.Unmerged())
			c.Vacated = len(m.Config().Vacated())
		})
	}
	return nil
}
