package main

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"io"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/ergo-services/ergo/etf"
	"github.com/spf13/cobra"

	"github.com/paxoskv/paxoskv/cmd/node/config"
	"github.com/paxoskv/paxoskv/internal/serve/request"
	"github.com/paxoskv/paxoskv/term"
)

// textPrefixFlag is the flag --prefix of the commands below kv. prefix is nil unless it is given.
type textPrefixFlag struct{ prefix []byte }

func (f *textPrefixFlag) addTo(c *cobra.Command) {
	c.Flags().Func("prefix", "the keys that begin with this `TEXT`", func(text string) (err error) {
		f.prefix, err = textKey(text)
		return err
	})
}

// keyOrPrefix returns the optional argument KEY, which excludes the flag, or nil.
func (f *textPrefixFlag) keyOrPrefix(args []string) ([]byte, error) {
	switch {
	case len(args) == 0:
		return nil, nil
	case f.prefix != nil:
		return nil, fmt.Errorf("%w: give either KEY or --prefix", config.ErrUsage)
	}
	return textKey(args[0])
}

// term returns the prefix for a request. The empty binary selects every binary.
func (f *textPrefixFlag) term() []byte { return append([]byte{}, f.prefix...) }

// selects reports whether a key is text and has the prefix. Older nodes cannot filter.
func (f *textPrefixFlag) selects(key any) bool {
	text, isBinary := key.([]byte)
	return isBinary && utf8.Valid(text) && bytes.HasPrefix(text, f.prefix)
}

// textField returns a key or a value as one field of a line.
func textField(v any) string {
	content, isBinary := v.([]byte)
	switch text := string(content); {
	case !isBinary:
		return `"" ` + term.FormatStrict(v)
	case !utf8.ValidString(text) || strings.ContainsFunc(text, unicode.IsControl) || strings.HasPrefix(text, `"`):
		return strconv.Quote(text)
	default:
		return text
	}
}

// printFields prints a line of fields, separated by tabs. A script receives the only field, or a
// tuple of the fields.
func (s *session) printFields(out io.Writer, fields ...any) error {
	tuple, texts := make(etf.Tuple, len(fields)), make([]string, len(fields))
	for i, field := range fields {
		tuple[i], texts[i] = field, textField(field)
	}
	if len(fields) == 1 {
		return s.printResult(out, fields[0], texts[0])
	}
	return s.printResult(out, tuple, strings.Join(texts, "\t"))
}

// printResult prints a line of a command below kv. In a script it adds result to the reply instead.
func (s *session) printResult(out io.Writer, result any, line string) error {
	if s.reply != nil {
		s.reply.rows = append(s.reply.rows, result)
		return nil
	}
	_, err := fmt.Fprintln(out, line)
	return err
}

// confirm returns err, the result of a change. A shell prints ok if it is nil.
func (s *session) confirm(err error) error {
	if err != nil || !s.shell {
		return err
	}
	return s.printResult(s.out, etf.Atom("ok"), "ok")
}

const textFieldsHelp = `Tabs separate the fields of a line. A field that has control characters, is not UTF-8 or starts with " is quoted as a
Go string. A value that is an Erlang term other than a binary follows an empty string, as in "" {a,1}.`

const kvListHelp = `
Prints the text keys in byte order, one on each line. With --ties, the field after the key has mutable, permanent, or a
list of process, node, session, key and until TIME.

` + textFieldsHelp

func kvListCommand(s *session) *cobra.Command {
	a := s.newRemoteCommand("term")
	var flag textPrefixFlag
	var withValues, withTies, onlyCount bool
	c := textCommand(a, "list", "list the text keys", kvListHelp, nil)
	count := 0
	printPage := func(page []request.Entry) error {
		out := bufio.NewWriter(s.out)
		for _, e := range page {
			if !flag.selects(e.Key) {
				continue
			}
			count++
			if !onlyCount {
				_ = s.printFields(out, listedFields(e, withTies, withValues)...) // Flush returns the error
			}
		}
		return out.Flush()
	}
	c.RunE = func(c *cobra.Command, _ []string) error {
		if onlyCount && (withValues || withTies) {
			return fmt.Errorf("%w: --count excludes --values and --ties", config.ErrUsage)
		}
		if s.reply != nil {
			s.reply.list = !onlyCount
		}
		options := []request.Option{request.OptSorted, request.OptPrefix(flag.term())}
		if withTies && !withValues {
			options = append(options, request.OptNoValue)
		}
		return a.withClient(c.Context(), func() error {
			err := a.List(c.Context(), withValues || withTies, printPage, options...)
			if err == nil && count == 0 {
				err = a.checkNotation(c.Context(), flag.prefix, otherNotationsOfText(flag.prefix))
			}
			if err == nil && onlyCount {
				err = s.printResult(s.out, count, strconv.Itoa(count))
			}
			return err
		})
	}
	c.SuggestFor = []string{"list", "ls", "scan"}
	flag.addTo(c)
	c.Flags().BoolVar(&withValues, "values", false, "print each value after its key")
	c.Flags().BoolVar(&withTies, "ties", false, "print whether each key is permanent, expires or has a holder")
	c.Flags().BoolVar(&onlyCount, "count", false, "print only the number of keys")
	return c
}

// listedFields returns what kv list prints for an entry. The value is last, because it may be long.
func listedFields(e request.Entry, withTies, withValue bool) []any {
	fields := []any{e.Key}
	if withTies {
		fields = append(fields, []byte(strings.Join(e.Tied.Lifetime(), ", ")))
	}
	if withValue {
		fields = append(fields, e.Value)
	}
	return fields
}

const kvWatchHelp = `
Prints the value of KEY, or those of all text keys or of the keys with --prefix, and then each change until it is
interrupted. A line has the event, as for paxoskv watch, then the key if there is one, and for chosen the value. ` + textFieldsHelp

func kvWatchCommand(s *session) *cobra.Command {
	a := s.newRemoteCommand("term")
	var flag textPrefixFlag
	c := textCommand(a, "watch [KEY]", "print the changes of text keys", kvWatchHelp, nil)
	printEvent := func(n request.Notification) (err error) {
		switch {
		case n.Key == nil:
			_, err = fmt.Fprintln(s.out, n.Name)
		case !flag.selects(n.Key):
		case n.Name == "chosen":
			_, err = fmt.Fprintf(s.out, "%s\t%s\t%s\n", n.Name, textField(n.Key), textField(n.Value))
		default:
			_, err = fmt.Fprintf(s.out, "%s\t%s\n", n.Name, textField(n.Key))
		}
		return err
	}
	c.RunE = func(c *cobra.Command, args []string) error {
		key, err := flag.keyOrPrefix(args)
		if err != nil {
			return err
		}
		handle := a.checkingNotation(c.Context(), flag.prefix, otherNotationsOfText(flag.prefix), printEvent)
		return a.repeatWatch(c, func(ctx context.Context) error {
			if key != nil {
				return a.Watch(ctx, etf.List{key}, printEvent)
			}
			return a.WatchPrefix(ctx, flag.term(), handle)
		})
	}
	flag.addTo(c)
	return c
}
