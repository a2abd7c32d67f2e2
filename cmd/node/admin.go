package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	ergo "github.com/ergo-services/ergo/node"
	"github.com/spf13/cobra"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/cmd/node/config"
	"github.com/paxoskv/paxoskv/cmd/node/internal/remote"
	"github.com/paxoskv/paxoskv/dist"
	"github.com/paxoskv/paxoskv/internal/base/ergoext"
	"github.com/paxoskv/paxoskv/internal/base/progname"
	"github.com/paxoskv/paxoskv/internal/base/typed"
	"github.com/paxoskv/paxoskv/internal/serve/request"
	"github.com/paxoskv/paxoskv/sup"
)

// adminServerName is the registered name of the adminServer. The server has no access control of
// its own, because any node that may connect can already do more than it offers.
const adminServerName = "PaxosKV.Program"

// adminServer is a gen_server that executes the commands which must run on the node itself. Its
// requests are {spawn}, {kill, Pid}, {bucket, Name}, {connect, Node} and {disconnect, Node}.
type adminServer struct {
	ergoext.Server
	node ergo.Node
	wire *dist.Wire

	mu      sync.Mutex
	spawned []etf.Pid
}

// HandleCall runs each request in its own goroutine, so that a slow request does not block the
// others.
func (h *adminServer) HandleCall(p *gen.ServerProcess, from gen.ServerFrom, message etf.Term) (etf.Term, gen.ServerStatus) {
	ctx := p.Context()
	go func() {
		reply := h.handle(ctx, message)
		ergoext.While(p, func() { _ = p.SendReply(from, reply) })
	}()
	return nil, gen.ServerStatusIgnore
}

func (h *adminServer) handle(ctx context.Context, message etf.Term) etf.Term {
	message, err := request.Opened(message)
	t, _ := message.(etf.Tuple)
	if err != nil || len(t) == 0 {
		return errorTerm("bad_request")
	}
	t = append(t, nil) // spawn has no argument
	atom, _ := t[1].(etf.Atom)
	name := string(atom)
	ctx, cancel := context.WithTimeout(ctx, request.DefaultTimeout*4/5) // leave time for the reply
	defer cancel()
	switch t[0] {
	case etf.Atom("spawn"):
		return h.spawn()
	case etf.Atom("kill"):
		pid, _ := t[1].(etf.Pid)
		return h.kill(pid)
	case etf.Atom("bucket"):
		if _, err := h.node.Spawn("", gen.ProcessOptions{}, sup.Bucket(name)); err != nil {
			return errorTerm("already_started")
		}
		if err := paxoskv.Default().Bucket(name).WaitForBucket(ctx); err != nil {
			return request.Error(err)
		}
	case etf.Atom("connect"):
		if h.wire.Connect(name) != nil || h.wire.Wait(ctx, name) != nil {
			return errorTerm("no_connection")
		}
	case etf.Atom("disconnect"):
		h.wire.Disconnect(name)
	default:
		return errorTerm("bad_request")
	}
	return etf.Atom("ok")
}

func errorTerm(reason etf.Atom) etf.Term { return etf.Tuple{etf.Atom("error"), reason} }

func (h *adminServer) spawn() etf.Term {
	p, err := h.node.Spawn("", ergoext.IdleOptions, &ergoext.Idle{})
	if err != nil {
		return errorTerm("closed")
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.spawned = append(h.spawned, p.Self())
	return request.OK(p.Self())
}

// kill kills a process that spawn started. It rejects any other pid, because the node may depend on
// that process.
func (h *adminServer) kill(pid etf.Pid) etf.Term {
	h.mu.Lock()
	defer h.mu.Unlock()
	ours := slices.Index(h.spawned, pid)
	if ours < 0 {
		return errorTerm("noproc")
	}
	h.spawned = slices.Delete(h.spawned, ours, ours+1)
	if p := h.node.ProcessByPid(pid); p != nil {
		p.Kill()
	}
	return etf.Atom("ok")
}

// adminCommands returns the commands that a node's adminServer executes.
func adminCommands(s *session) []*cobra.Command {
	name := func(text string) (any, error) { return etf.Atom(typed.Value(text)), nil }
	node := func(text string) (any, error) {
		name, err := s.cfg.Node(typed.Value(text))
		return etf.Atom(name), err
	}
	return []*cobra.Command{
		adminCommand(s, "spawn", "start an idle process that keys can be tied to", nil),
		adminCommand(s, "kill PID", "kill a process that spawn started", parsePID),
		adminCommand(s, "bucket NAME", "start a bucket on one node", name),
		adminCommand(s, "connect NODE", "connect one node to another", node),
		adminCommand(s, "disconnect NODE", "close the connection from one node to another", node),
	}
}

// adminHelp has the long help text of each admin command.
var adminHelp = map[string]string{
	"spawn":   `Starts an idle process on a node, and prints its pid. Tie keys to it with "paxoskv put --pid".`,
	"kill":    `Kills a process that "paxoskv spawn" started, which erases the keys tied to it. Name its node with --at.`,
	"bucket":  `Starts a bucket on one node, until that node stops. Name the node with --at.`,
	"connect": `Connects the node named with --at to NODE, and keeps the connection up.`,
	"disconnect": `Closes the connection from the node named with --at to NODE. NODE may reconnect at once, unless it is
disconnected in the same way. "paxoskv connect" ends the partition.`,
}

// sendAdmin sends a request to an adminServer. Without a reply the outcome is unknown, because a
// paused node executes the request when it resumes.
func (a *remoteCommand) sendAdmin(ctx context.Context, message etf.Term) (request.Reply, error) {
	reply, err := a.SendOnce(ctx, request.PlainCall(adminServerName, message))
	if errors.Is(err, remote.ErrNoReply) {
		return reply, indeterminate(fmt.Sprintf("the command may have taken effect, or may still: %v; it works only on nodes that %s started", err, progname.Name))
	}
	return reply, err
}

func adminCommand(s *session, use, short string, parse func(string) (any, error)) *cobra.Command {
	a := s.newRemoteCommand("term", "answer")
	what, _ := cutWord(use)
	message := etf.Tuple{etf.Atom(what)}
	c := clusterCommand(a, use, short, adminHelp[what], func(ctx context.Context, _ []string) error {
		reply, err := a.sendAdmin(ctx, message)
		var done any = etf.Atom("ok")
		if what == "spawn" {
			done, err = request.ValueOf[etf.Pid](reply, err)
		}
		if err != nil {
			return err
		}
		return a.print.printOne(done, termCell{done})
	})
	c.GroupID = groupTry
	c.Args = func(c *cobra.Command, args []string) error {
		err := checkArgs(c, args)
		for i := 0; i < len(args) && err == nil; i++ {
			var v any
			if v, err = parse(args[i]); err != nil {
				err = fmt.Errorf("%w: %w", config.ErrUsage, err)
			}
			message = append(message, v)
		}
		return err
	}
	return c
}
