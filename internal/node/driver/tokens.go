package driver

import (
	"context"
	"time"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
)

// MaxTokenFloor is the highest token that PromiseTokens accepts. As a time of day it is more than
// 18,000 years away, and it leaves the counters room to grow: above paxos.MaxCounter, no put with a
// window is valid.
const MaxTokenFloor = paxos.MaxCounter / 2

// durablePoll is how often PromiseTokens checks whether its write has finished.
const durablePoll = 2 * time.Millisecond

// PromiseTokens makes this member reject, for every key, the ballots with a counter up to token. It
// returns the configuration of the promise once that is durable, or ErrNoQuorum if the node does
// not vote.
func (d *Driver) PromiseTokens(ctx context.Context, token uint64) (cfg *paxos.Config, err error) {
	d.stepAndWait(func(n *machine.Node, out *paxos.Output) { cfg = n.PromiseTokens(now(), token, out) })
	if cfg == nil {
		return nil, status.ErrNoQuorum
	}
	for {
		durable := false
		d.View(func(v machine.View) { durable = v.TokensDurable(token) })
		if durable {
			return cfg, nil
		}
		select {
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		case <-time.After(durablePoll):
		}
	}
}
