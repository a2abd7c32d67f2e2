package coord

import (
	"context"
	"errors"
	"fmt"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/base/ergoext"
	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/term"
)

// A singleton is a lock whose value is {Keeper, Holder}. The keeper is the process that starts the
// instance, and knows its pid. The Erlang client uses the same form.

// SingletonModule is the Erlang module of singletons, and the tag of their keys.
const SingletonModule = etf.Atom("paxos_kv_singleton")

// SingletonChild is the call to which a keeper replies with the pid of its instance, or undefined.
const SingletonChild = etf.Atom("child")

// SingletonKey returns the key of a singleton.
func SingletonKey(name any) etf.Term { return etf.Tuple{SingletonModule, name} }

// FindSingleton returns the running instance of a singleton, or an ErrNotFound.
func FindSingleton(ctx context.Context, b *bucket.Bucket, name any) (etf.Pid, error) {
	a, err := bucket.Read(ctx, b, bucket.Query{Key: SingletonKey(name)})
	if err != nil && !errors.Is(err, status.ErrNotFound) {
		return etf.Pid{}, err
	}
	instance, _ := term.Decode(term.Raw(a.Value)) // a bare pid is the instance itself
	cause := ""
	if value, _ := instance.(etf.Tuple); len(value) == 2 {
		if instance, err = askKeeper(ctx, b.Store(), value[0]); ctx.Err() != nil && err != nil {
			return etf.Pid{}, err
		} else if err != nil {
			cause = fmt.Sprintf(" (keeper %s: %v)", term.Format(value[0]), err)
		}
	}
	if pid, ok := instance.(etf.Pid); ok {
		return pid, nil
	}
	return etf.Pid{}, fmt.Errorf("%w: singleton %s is not running%s", status.ErrNotFound, term.FormatStrict(name), cause)
}

// askKeeper returns a keeper's instance, or another term if it has none.
func askKeeper(ctx context.Context, s *bucket.Store, keeper etf.Term) (etf.Term, error) {
	reply, err := callPid(ctx, s, keeper, SingletonChild)
	if _, rejected := reply.(etf.Tuple); !rejected {
		return reply, err
	}
	// The keepers of releases 0.1 and 0.2 report only the instance's supervisor.
	reply, err = callPid(ctx, s, keeper, etf.Atom("supervisor"))
	if err == nil {
		reply, err = callPid(ctx, s, onlyElement(reply), etf.Atom("which_children"))
	}
	if child, _ := onlyElement(reply).(etf.Tuple); len(child) == 4 { // {Id, Pid, Type, Modules}
		return child[1], nil
	}
	return nil, err
}

// onlyElement returns the element of a list of length one, or nil.
func onlyElement(list etf.Term) etf.Term {
	if l, _ := list.(etf.List); len(l) == 1 {
		return l[0]
	}
	return nil
}

// callPid makes a gen_server call, and returns the decoded reply. It returns nil if server is not a
// pid.
func callPid(ctx context.Context, s *bucket.Store, server, request etf.Term) (etf.Term, error) {
	pid, ok := server.(etf.Pid)
	if !ok {
		return nil, nil
	}
	if string(pid.Node) != s.Name() {
		s.Driver.Reach(ctx, string(pid.Node), pid.Creation)
	}
	call, err := ergoext.Monitor(s.Node(), pid, request)
	if err != nil {
		return nil, err
	}
	reply, err := call.Wait(ctx)
	if raw, ok := reply.(term.Raw); ok {
		return ergoext.DecodeReply(raw)
	}
	return reply, err
}
