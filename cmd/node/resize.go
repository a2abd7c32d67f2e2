package main

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/spf13/cobra"

	"github.com/paxoskv/paxoskv/cmd/node/config"
	"github.com/paxoskv/paxoskv/internal/status"
	"github.com/paxoskv/paxoskv/internal/store"
)

func resizeCommand(s *session) *cobra.Command {
	a := s.asking("term", "size")
	a.timeout = time.Minute
	return askCommand(a, "resize N", "change the number of members to N", `
Changes how many nodes vote, in steps of one that the members decide. If the nodes that are there are not
enough for all steps, it changes nothing, and says what to do. It returns when it is done, and says what it
waits for. After an error the size stays what it is; only after status 5 it may still change.`,
		func(ctx context.Context, args []string) error {
			size, err := strconv.Atoi(args[0])
			if err != nil || size < 1 || size > 1<<10 {
				return fmt.Errorf("%w: %s is no number of members from 1 to %d", config.ErrUsage, shorten(args[0]), 1<<10)
			}
			if err = a.resize(ctx, size); err != nil {
				return err
			}
			return a.print.only(etf.Atom("ok"), size)
		})
}

// sayEvery is how often a resize says what it waits for, if that has changed.
const sayEvery = 2 * time.Second

// resize asks for a size, and says what it waits for.
func (a *asking) resize(ctx context.Context, size int) error {
	done := make(chan error, 1)
	go func() { done <- a.askResize(ctx, size) }()
	for said := ""; ; {
		select {
		case err := <-done:
			return err
		case <-time.After(sayEvery):
		}
		if now := a.progress(ctx); now != said && ctx.Err() == nil {
			fmt.Fprintf(a.in.errs, "node: %s\n", now)
			said = now
		}
	}
}

// askResize asks until a node answers that it is done, or cannot be. The node works on it until
// shortly before ctx ends.
func (a *asking) askResize(ctx context.Context, size int) error {
	for options, untried := true, len(a.nodes)-1; ; {
		reply, err := a.askOnce(ctx, store.ClusterName, func(opts etf.List) etf.Term {
			request := etf.Tuple{etf.Atom("resize_cluster"), size}
			if options {
				request = append(request, etf.List{opts[0], etf.Tuple{etf.Atom("no_quorum"), etf.Atom("return")}, etf.Atom("why")})
			}
			return request
		})
		_, err = read(reply, err)
		var o outcome
		errors.As(err, &o)
		switch {
		case errors.Is(err, errNoReply):
			// No other node is asked: this one could undo a later resize when it resumes.
			return outcome{status: statusIndeterminate, reason: "indeterminate",
				text: fmt.Sprintf("the size may have changed, or may still: %v; check it with \"./node status\"", err)}
		case o.reason == "no_quorum" && untried > 0 && hasTime(ctx) && a.last.Load() != nil: // the node is partitioned, or its disk hangs
			untried--
			a.slow.Store(a.last.Load())
			continue
		case options && o.reason == "bad_request":
			options = false // a node of an earlier release: it works on a resize for some seconds
			continue
		case !options && o.reason == "timeout" && ctx.Err() == nil:
			continue
		}
		return err
	}
}

// progress says how far a resize has come, and what it waits for. ctx may have ended.
func (a *asking) progress(ctx context.Context) string {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second)
	defer cancel()
	r, err := a.report(ctx)
	if err != nil {
		return err.Error()
	}
	so := fmt.Sprintf("the size is %d so far", r.Size)
	if !r.Quorum {
		return fmt.Sprintf("%s, and there is no quorum without %s", so, strings.Join(r.Missing, ", "))
	}
	for i, s := range r.Seats {
		if a.connect(ctx, s.Node, len(r.Seats)-i) != nil {
			so += fmt.Sprintf("; %s does not answer", s.Node)
			continue
		}
		reply, err := a.Call(ctx, s.Node, store.ClusterName, etf.Atom("report"))
		if member, wrong := status.Parse(reply.Term); err == nil && wrong == nil && !member.Voting {
			so += fmt.Sprintf("; %s has copied %d of %d parts of what the others hold", s.Node, member.Merged, member.ToMerge)
		}
	}
	return so
}
