package main

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/cmd/node/internal/remote"
	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
	"github.com/paxoskv/paxoskv/term"
)

// This file has the listings of "paxoskv entity" for hosts and singletons.

var hostColumns = []string{"kind", "state", "node", "host"}

// singletonState stands in the place of a host's state.
const singletonState = etf.Atom("singleton")

// printHosts lists the hosts of one kind or of all. A table also has the singletons. The other
// formats and the exit status do not, because scripts take each line for the host of a kind.
func (a *remoteCommand) printHosts(ctx context.Context, args entityArgs) error {
	prefix := entitykey.AllHosts()
	if args.hasKind {
		prefix = entitykey.HostsOf(args.kind)
	}
	hosts, err := a.EntityHosts(ctx, prefix)
	if err != nil {
		return err
	}
	var singletons []remote.Singleton
	if isScript := a.session.reply != nil && !a.print.explicit; a.print.format == "table" && !isScript {
		singletons, err = a.findSingletons(ctx, args)
		if err != nil {
			notef(a.session.errs, "the singletons cannot be listed: %v", explain(err))
		}
	}
	if len(hosts)+len(singletons) == 0 {
		if args.hasKind {
			err = a.checkKind(ctx, args.kind)
		}
		return cmp.Or[error](err, notFound("no host is running: check that a node with the actor of the kind is connected"))
	}
	err = a.printHostRows(hosts, singletons)
	if err == nil && len(hosts) == 0 {
		return notFound("no host is running, apart from singletons; add --singletons to list only those")
	}
	return err
}

func (a *remoteCommand) listSingletons(ctx context.Context, args entityArgs) error {
	singletons, err := a.findSingletons(ctx, args)
	if err != nil {
		return err
	} else if len(singletons) == 0 {
		return notFound("no singleton is running: check its name, and the logs of the nodes that supervise it")
	}
	return a.printHostRows(nil, singletons)
}

// findSingletons returns all singletons, or those with the name in args. That is the text of an
// atom, a string or a binary, or any name as a table prints it.
func (a *remoteCommand) findSingletons(ctx context.Context, args entityArgs) ([]remote.Singleton, error) {
	singletons, err := a.Singletons(ctx)
	slices.SortFunc(singletons, func(x, y remote.Singleton) int {
		return cmp.Compare(term.FormatStrict(x.Name), term.FormatStrict(y.Name))
	})
	return slices.DeleteFunc(singletons, func(s remote.Singleton) bool {
		text, isText := term.UTF8Text(s.Name)
		return args.hasKind && (!isText || text != string(args.kind)) && term.FormatStrict(s.Name) != string(args.kind)
	}), err
}

func (a *remoteCommand) printHostRows(hosts []remote.EntityHost, singletons []remote.Singleton) (err error) {
	slices.SortFunc(hosts, func(x, y remote.EntityHost) int {
		return cmp.Or(cmp.Compare(x.Kind, y.Kind), cmp.Compare(x.Pid.Node, y.Pid.Node))
	})
	a.print.list, a.print.columns = true, hostColumns
	printRow := func(name any, state etf.Atom, host etf.Pid) error {
		return a.print.row(etf.Tuple{name, host.Node, state}, termCell{name}, state, status.OneLine(string(host.Node)), termCell{host})
	}
	for _, h := range hosts {
		err = errors.Join(err, printRow(h.Kind, h.State, h.Pid))
	}
	for _, s := range singletons {
		err = errors.Join(err, printRow(s.Name, singletonState, s.Keeper))
	}
	return errors.Join(err, a.print.flush())
}
