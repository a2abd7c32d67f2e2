package main

import (
	"cmp"
	"context"
	"fmt"

	"github.com/ergo-services/ergo/etf"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/paxoskv/paxoskv/cmd/node/config"
	"github.com/paxoskv/paxoskv/internal/base/typed"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/serve/request"
	"github.com/paxoskv/paxoskv/term"
)

const swapHelp = `
Replaces the value of KEY if its entry still has the rev REV, and prints the value that KEY then has. The key
must be mutable or have ties. Without options it keeps its ties; --until or --mutable alone replaces the deadline, and
any other tie replaces all. If the ties change or the deadline moves to an earlier time, the holder loses the key.

  paxoskv put limit 10 --mutable
  paxoskv swap limit 20 --rev "$(paxoskv get limit -o json | jq -r .rev)"`

func swapCommand(s *session) *cobra.Command {
	a := s.newChangeCommand()
	var w writeFlags
	var rev etf.Term
	c := keyCommand(a, "swap KEY VALUE", "replace the value of a key, unless it has changed", swapHelp,
		func(ctx context.Context, args []string) error {
			key, value, err := w.parse(s, args)
			if err != nil {
				return err
			}
			e, err := a.Swap(ctx, key, rev, value, append(w.options(), request.OptSince)...)
			return a.printChange(key, e, a.explainNotFound(ctx, key, err))
		})
	c.SuggestFor = []string{"update", "replace", "cas", "incr"}
	addRevFlag(c, &rev, "`REV` that the entry must have, as printed by get -o table")
	requireFlags(c, "rev")
	w.add(s, c)
	a.addNoQuorumFlag(c)
	return c
}

const deleteHelp = `
Erases KEY, and the keys that are tied to it. The key must be mutable or have ties. Its holder is notified, so this
breaks a stuck lock. With --rev it erases only that entry; without, whichever entry the key has.

  paxoskv delete nightly`

func deleteCommand(s *session) *cobra.Command {
	a := s.newChangeCommand()
	var rev etf.Term
	c := keyCommand(a, "delete KEY", "erase a key, or break a lock", deleteHelp, func(ctx context.Context, args []string) error {
		key, err := s.parseTerms(args)
		if err != nil {
			return err
		}
		current, err := a.Delete(ctx, key[0], rev)
		if err != nil {
			return a.printChange(key[0], current, a.explainNotFound(ctx, key[0], err))
		}
		a.print.columns = []string{"key", "result"}
		return a.print.printOne(etf.Atom("ok"), termCell{key[0]}, "ok")
	})
	c.SuggestFor = []string{"del", "remove", "rm", "erase", "unlock"}
	addRevFlag(c, &rev, "erase only the entry with this `REV`")
	a.addNoQuorumFlag(c)
	return c
}

const renewHelp = `
Moves the deadline of KEY to TIME, and prints its value. The holder keeps the key, its fencing token and the keys
that are tied to it. REV is the rev that the put printed, or any later one of the same tenure. The deadline never moves
to an earlier time, so the command is safe to repeat.

  paxoskv put leader me --new --until +60s -o json
  paxoskv renew leader --rev REV --until +60s`

func renewCommand(s *session) *cobra.Command {
	a := s.newChangeCommand()
	var rev etf.Term
	var deadline request.Option
	c := keyCommand(a, "renew KEY", "extend the deadline of a key", renewHelp, func(ctx context.Context, args []string) error {
		key, err := s.parseTerms(args)
		if err != nil {
			return err
		}
		e, err := a.Renew(ctx, key[0], rev, deadline)
		return a.printChange(key[0], e, err)
	})
	c.SuggestFor = []string{"expire", "extend", "refresh"}
	addRevFlag(c, &rev, "any `REV` of the holder's tenure")
	c.Flags().Func("until", "new deadline `TIME`, as for put", func(text string) (err error) {
		deadline, err = parseDeadline(text)
		return err
	})
	requireFlags(c, "rev", "until")
	a.addNoQuorumFlag(c)
	return c
}

func (s *session) newChangeCommand() *remoteCommand {
	return s.newRemoteCommand("term", "key", "value", "rev", "since")
}

func addRevFlag(c *cobra.Command, rev *etf.Term, usage string) {
	c.Flags().Func("rev", usage, func(text string) error {
		parsed, err := parseRev(text)
		*rev = request.RevTerm(parsed)
		return err
	})
}

// parseRev parses a rev in either form that the command prints: as text, or as the term
// {Token, Node, Incarnation}.
func parseRev(text string) (paxos.Rev, error) {
	text = typed.Value(text)
	v, _ := term.Parse(text)
	if t, _ := v.(etf.Tuple); len(t) == 3 {
		token, hasToken := request.Integer(t[0])
		node, hasNode := t[1].([]byte)
		incarnation, hasIncarnation := request.Integer(t[2])
		if hasToken && hasNode && hasIncarnation && token >= 0 && incarnation >= 0 {
			return paxos.Rev{Counter: uint64(token), Proposer: paxos.NodeID{Name: string(node), Incarnation: uint64(incarnation)}}, nil
		}
	}
	return paxos.ParseRev(text)
}

// requireFlags makes it a usage error to omit one of the named flags.
func requireFlags(c *cobra.Command, names ...string) {
	c.PreRunE = func(c *cobra.Command, _ []string) error {
		for _, name := range names {
			if !c.Flags().Changed(name) {
				_, usage := pflag.UnquoteUsage(c.Flags().Lookup(name))
				return fmt.Errorf("%w: --%s is missing; expected: %s", config.ErrUsage, name, usage)
			}
		}
		return nil
	}
}

// printChange prints the entry that a change has returned, if there is one, and returns its error.
func (a *remoteCommand) printChange(key any, e request.Entry, err error) error {
	switch {
	case request.ReasonOf(err) == "indeterminate":
		return indeterminate("the outcome is unknown: the change may have taken effect, or may still" + repeatAdvice)
	case e.Rev.IsZero():
		return err
	}
	return cmp.Or(a.print.printOne(e.Value, termCell{key}, termCell{e.Value}, revCell(e.Rev), revCell(e.Since)), err)
}
