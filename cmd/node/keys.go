package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/spf13/cobra"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/cmd/node/config"
	"github.com/paxoskv/paxoskv/internal/store"
	"github.com/paxoskv/paxoskv/term"
)

// clusterCommand is a command that asks a cluster.
func clusterCommand(a *remoteCommand, use, short, long string, do func(context.Context, []string) error) *cobra.Command {
	c := &cobra.Command{Use: use, Short: short, Long: strings.TrimSpace(long + "\n\n" + outcomesHelp), GroupID: groupStore,
		Args: checkArgs, RunE: a.run(do)}
	a.addFlags(c)
	return c
}

// keyCommand is a command about a key, which the shell can complete.
func keyCommand(a *remoteCommand, use, short, long string, do func(context.Context, []string) error) *cobra.Command {
	c := clusterCommand(a, use, short, long, do)
	a.addBucketFlag(c)
	c.ValidArgsFunction = a.completeKey
	return c
}

// parseTerms reads arguments as Erlang terms.
func (s *session) parseTerms(args []string) (vs etf.List, err error) {
	for _, arg := range args {
		v, err := term.Parse(arg)
		if err != nil && looksLikeText(arg) {
			return nil, fmt.Errorf("%w: %s is not an Erlang term: write %s for the text", config.ErrUsage, shorten(arg), s.quoted(shorten(arg)))
		} else if err != nil {
			return nil, fmt.Errorf("%w: %s is not an Erlang term: %w", config.ErrUsage, quote(arg), err)
		}
		vs = append(vs, v)
	}
	return vs, nil
}

// looksLikeText says whether somebody who typed this meant a text, such as user:1, and no list or tuple.
func looksLikeText(arg string) bool {
	v, err := term.Parse(`"` + arg + `"`)
	return err == nil && term.Format(v) == `"`+arg+`"` && !strings.ContainsAny(arg, "{}[]<>'$#~`")
}

// quoted is how a text is written here. The shells of operating systems take one pair of quotes off.
func (s *session) quoted(text string) string {
	if s.shell {
		return `"` + text + `"`
	}
	return `'"` + text + `"'`
}

// sameTerm says whether two terms are the same value.
func sameTerm(a, b any) bool {
	x, err1 := term.Key(a)
	y, err2 := term.Key(b)
	return err1 == nil && err2 == nil && bytes.Equal(x, y)
}

// revOf reads a rev.
func revOf(v any) any {
	t, _ := v.(etf.Tuple)
	if len(t) != 3 {
		return nil
	}
	node, _ := t[1].([]byte)
	return paxoskv.Rev{Token: number(t[0]), Node: string(node), Incarnation: number(t[2])}
}

// tiesOf reads what an entry is tied to: a list of terms, each as text.
func tiesOf(v any) []string {
	texts := []string{}
	for _, tie := range list(v) {
		if t, _ := tie.(etf.Tuple); len(t) >= 2 && t[0] == etf.Atom("key") {
			texts = append(texts, "{key,"+term.Format(t[1])+"}") // the key may have the full depth
		} else {
			texts = append(texts, term.Format(tie))
		}
	}
	return texts
}

func number(v any) uint64 {
	switch n := v.(type) {
	case int:
		return uint64(n)
	case int64:
		return uint64(n)
	case uint64:
		return n
	}
	return 0
}

// list reads a list: one of small numbers is decoded as a string.
func list(v any) etf.List {
	l, _ := v.(etf.List)
	s, _ := v.(string)
	for i := range len(s) {
		l = append(l, int(s[i]))
	}
	return l
}

const keysHelp = `
Lists the keys of a bucket that have a value, each as soon as it is found. Up to a thousand are in order; for the
order of more, pipe them to sort. What is there from the beginning to the end is printed, once.`

// maxSortedKeys is how many keys are printed in order.
const maxSortedKeys = 1000

func keysCommand(s *session) *cobra.Command {
	a := s.newRemoteCommand("term", "key", "value", "rev", "ties")
	a.print.list = true
	c := clusterCommand(a, "keys", "list the keys that have a value", keysHelp, nil)
	c.SuggestFor = []string{"list", "ls", "scan"}
	c.RunE = func(c *cobra.Command, _ []string) error {
		return a.withClient(c.Context(), func() error { return a.printKeys(c.Context()) })
	}
	a.addBucketFlag(c)
	return c
}

// printKeys prints the keys as they come, unless they are few.
func (a *remoteCommand) printKeys(ctx context.Context) error {
	var buffered []entry
	streaming := false
	show := func(entries []entry) error {
		for _, e := range entries {
			if err := a.print.row(e.key.term, e.key, e.value, e.rev, e.ties); err != nil {
				return err
			}
		}
		return a.print.flush()
	}
	err := a.listEntries(ctx, a.print.format != "term", func(page []entry) error {
		if page = append(buffered, page...); !streaming && len(page) <= maxSortedKeys {
			buffered = page
			return nil
		}
		buffered, streaming = nil, true
		return show(page)
	})
	slices.SortFunc(buffered, func(x, y entry) int { return strings.Compare(cellText(x.key), cellText(y.key)) })
	return errors.Join(err, show(buffered))
}

// completeKey proposes existing keys.
func (a *remoteCommand) completeKey(c *cobra.Command, args []string, word string) (keys []cobra.Completion, _ cobra.ShellCompDirective) {
	a.timeout = time.Second
	_ = a.run(func(ctx context.Context, _ []string) error {
		return a.listEntries(ctx, false, func(page []entry) error {
			for _, e := range page {
				if key := cellText(e.key); len(args) == 0 && strings.HasPrefix(key, word) {
					keys = append(keys, key)
				}
			}
			return nil
		})
	})(c, args)
	slices.Sort(keys)
	return keys, cobra.ShellCompDirectiveNoFileComp
}

const infoHelp = `
Prints what each member holds for KEY, to find out what is wrong: a live entry, a tombstone (the key was
erased), or nothing. For the ties of a live entry it prints whether they all hold (holds), whether the member
has lost the connection to one (suspect), or whether one is gone (gone). For the value use "./node get".`

func infoCommand(s *session) *cobra.Command {
	a := s.newRemoteCommand("table", "node", "holds", "rev", "ties", "state")
	a.print.list = true
	return keyCommand(a, "info KEY", "print what each member holds for a key", infoHelp,
		func(ctx context.Context, args []string) error {
			key, err := s.parseTerms(args)
			if err != nil {
				return err
			}
			result, err := parseReply(a.send(ctx, store.ActorName(store.DefaultBucket, store.Acceptor), func(opts etf.List) etf.Term {
				return etf.Tuple{etf.Atom("info"), key[0], opts}
			}))
			if err != nil {
				return err
			}
			for _, member := range list(result[0]) {
				m, _ := member.(etf.Tuple)
				cells := []any{m[0], m[1], nil, nil, nil}
				holds, _ := m[1].(etf.Tuple)
				for i, cell := range holds {
					cells[i+1] = cell
				}
				cells[2] = revOf(cells[2])
				if cells[3] != nil {
					cells[3] = tiesOf(cells[3])
				}
				if err := a.print.row(member, cells...); err != nil {
					return err
				}
			}
			return a.print.flush()
		})
}
