package remote

import (
	"context"
	"crypto/rand"
	"errors"
	"time"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/serve/request"
	"github.com/paxoskv/paxoskv/internal/store/txn"
)

// ErrPauseLost means that transactions may have run during a pause.
var ErrPauseLost = errors.New("transactions have continued, so it might contain a part of one; " +
	"repeat it; they wait only " + txn.PausePatience.String() + " for a backup that makes no progress")

// WithCommitsPaused calls list while the bucket's transactions with several writes wait. list must
// call progress regularly. The error is ErrPauseLost if the pause has not lasted throughout.
func (c *Cluster) WithCommitsPaused(ctx context.Context, list func(progress func() error) error) error {
	id := []byte(rand.Text())
	since, err := c.pauseCommits(ctx, id)
	if err != nil {
		return err
	}
	if !since.IsZero() {
		defer c.resumeCommits(ctx, id)
	}
	renewed := time.Now()
	renew := func() error {
		renewed = time.Now()
		still, err := c.pauseCommits(ctx, id)
		if err == nil && still != since {
			return ErrPauseLost
		}
		return err
	}
	err = list(func() error {
		if time.Since(renewed) < txn.PauseRenewal {
			return nil
		}
		return renew()
	})
	if err != nil {
		return err
	}
	return renew()
}

// pauseCommits returns the first rev of the pause, or zero if the cluster has no transactions
// because of its older nodes.
func (c *Cluster) pauseCommits(ctx context.Context, id []byte) (paxos.Rev, error) {
	since, err := request.RevOf(c.requestOfCurrentNode(ctx, request.PauseCommitsCall(id)))
	if request.Unsupported(err) || request.ReasonOf(err) == "refused" {
		return paxos.Rev{}, nil
	}
	return since, err
}

// resumeCommits ends a pause, also after an interrupt. If that fails, the next transaction ends it.
func (c *Cluster) resumeCommits(ctx context.Context, id []byte) {
	_, _ = c.requestOfCurrentNode(context.WithoutCancel(ctx), request.ResumeCommitsCall(id))
}

// requestOfCurrentNode is Request to the first node whose version knows the request. It returns
// busy at once, because a backup then has to start again.
func (c *Cluster) requestOfCurrentNode(ctx context.Context, call request.Call) (request.Reply, error) {
	nodes := c.Nodes()
	for {
		attempt, cancel := context.WithTimeout(ctx, c.Timeout)
		reply, err := c.sendUntilReply(attempt, nodes, call.With(request.OptUnstarted))
		cancel()
		if request.ReasonOf(err) != "bad_request" || len(nodes) <= 1 {
			return reply, err
		}
		nodes = nodes[1:]
	}
}
