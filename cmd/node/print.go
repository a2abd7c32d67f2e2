package main

import (
	"bufio"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"text/tabwriter"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/ergo-services/ergo/etf"
	"github.com/spf13/cobra"

	"github.com/paxoskv/paxoskv/cmd/node/internal/archive"
	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/serve/request"
	"github.com/paxoskv/paxoskv/term"
)

// printer prints the results of a command in the format that --output selects.
type printer struct {
	session  *session
	format   string
	explicit bool // The user selected the format.
	list     bool // The result is a list of any number of rows.
	columns  []string
	out      *bufio.Writer // buffers rows until flush
	table    *tabwriter.Writer
}

var formats = []string{"term", "json", "table"}

func (p *printer) addFlags(c *cobra.Command) {
	f := c.Flags()
	f.VarP(p, "output", "o", "output `FORMAT`: term, json (one object per line) or table (truncates long values)")
	_ = c.RegisterFlagCompletionFunc("output", cobra.FixedCompletions(formats, cobra.ShellCompDirectiveNoFileComp))
}

// Set sets the format. It implements pflag.Value.
func (p *printer) Set(form string) error {
	p.format, p.explicit = form, true
	if !slices.Contains(formats, form) {
		return errors.New("expected term, json or table")
	}
	return nil
}

func (p *printer) String() string { return p.format }

// Type implements pflag.Value.
func (p *printer) Type() string { return "FORMAT" }

// maxCellWidth is the number of characters after which a table cell is truncated, because the
// longest cell widens every row.
const maxCellWidth = 100

// row buffers one result until the next flush. The format term prints whole; json and table print
// cells, one per column.
func (p *printer) row(whole any, cells ...any) error {
	if r := p.session.reply; r != nil && !p.explicit {
		r.rows = append(r.rows, whole)
		return nil
	}
	if p.out == nil {
		p.out = bufio.NewWriter(p.session.out)
	}
	switch p.format {
	case "json":
		return p.printJSON(p.out, cells)
	case "table":
		if p.table == nil {
			p.table = tabwriter.NewWriter(p.out, 8, 8, 2, ' ', 0)
			fmt.Fprintln(p.table, strings.ToUpper(strings.Join(p.columns, "\t")))
		}
		texts := make([]string, len(cells))
		for i, cell := range cells {
			texts[i] = cellText(cell)
			if _, isWhole := cell.(wholeCell); !isWhole {
				texts[i] = truncate(texts[i], maxCellWidth)
			}
		}
		_, err := fmt.Fprintln(p.table, strings.Join(texts, "\t"))
		return err
	}
	_, err := fmt.Fprintln(p.out, cellText(termCell{whole}))
	return err
}

// printOne prints a result that consists of one row.
func (p *printer) printOne(whole any, cells ...any) error {
	return errors.Join(p.row(whole, cells...), p.flush())
}

// flush prints the buffered rows, and aligns them if they form a table.
func (p *printer) flush() error {
	if r := p.session.reply; r != nil {
		r.list, r.plain = p.list, p.explicit
	}
	var err error
	if p.table != nil {
		err = p.table.Flush()
	}
	if p.out != nil {
		err = errors.Join(err, p.out.Flush())
	}
	return err
}

// termCell is a cell that contains an Erlang term. Other cells contain plain Go values.
type termCell struct{ term any }

// wholeCell is a cell that a table does not truncate, because users copy it.
type wholeCell string

// secondsCell is a duration. JSON has it as a number.
type secondsCell int64

func (s secondsCell) String() string { return (time.Duration(s) * time.Second).String() }

// tiesCell is a cell with the ties of an entry as a node lists them. A table omits prev and since,
// which are not ties.
type tiesCell []string

func tiesOf(e request.Entry) tiesCell { return archive.TiesOf(e) }

// revCell returns the cell of a rev, which is empty if the rev is zero.
func revCell(r paxos.Rev) any {
	if r.IsZero() {
		return nil
	}
	return archive.RevOf(r)
}

// sinceCell returns the first rev of the tenure of an entry. The cell is empty for a permanent
// entry, which has no tenure.
func sinceCell(e request.Entry) any {
	if !slices.ContainsFunc(e.Ties, request.Option.IsTie) {
		return nil
	}
	return revCell(e.Since)
}

// printJSON prints the non-nil cells as one line of JSON, keyed by column name. A term appears
// twice: as text that term.ParseStrict accepts, and under NAME_json as a native JSON value. The
// second form is lossy.
func (p *printer) printJSON(w io.Writer, cells []any) error {
	var b strings.Builder
	fields := json.NewEncoder(&b)
	fields.SetEscapeHTML(false) // binaries begin with <<
	var errs error
	field := func(name string, v any) {
		fmt.Fprintf(&b, ",%q:", name)
		errs = errors.Join(errs, fields.Encode(v))
	}
	for i, cell := range cells {
		if t, ok := cell.(termCell); ok {
			field(p.columns[i], term.FormatStrict(t.term))
			field(p.columns[i]+"_json", jsonValue(t.term))
		} else if cell != nil {
			field(p.columns[i], cell)
		}
	}
	line := strings.ReplaceAll(strings.TrimPrefix(b.String(), ","), "\n", "") // the encoder appends a newline to each value
	_, err := fmt.Fprintf(w, "{%s}\n", line)
	return errors.Join(errs, err)
}

// cellText formats a cell for a table.
func cellText(cell any) string {
	switch v := cell.(type) {
	case nil:
		return "-"
	case termCell:
		return status.OneLine(term.FormatStrict(v.term))
	case tiesCell:
		return cellText(slices.DeleteFunc(slices.Clone([]string(v)), func(tie string) bool {
			return strings.HasPrefix(tie, "{prev,") || strings.HasPrefix(tie, "{since,")
		}))
	case []string:
		return cmp.Or(status.OneLine(strings.Join(v, ", ")), "-")
	}
	return fmt.Sprint(cell)
}

// jsonValue converts a term to a JSON value. Atoms, binaries and charlists become strings, and
// tuples become arrays. A term without a JSON equivalent becomes its Erlang text.
func jsonValue(v any) any {
	switch v := v.(type) {
	case bool, int, int64, uint64, float64, etf.Atom:
		return v
	case []byte:
		if utf8.Valid(v) {
			return string(v)
		}
	case string, etf.List:
		if text, ok := printableString(v); ok {
			return text
		}
		return array(request.Elements(v))
	case etf.Tuple:
		return array(v)
	case term.Map:
		object := make(map[string]any, len(v))
		for _, pair := range v {
			object[fieldName(pair.Key)] = jsonValue(pair.Value)
		}
		return object
	}
	return term.FormatStrict(v)
}

// fieldName converts the key of a map to the name of a JSON field.
func fieldName(key any) string {
	switch key.(type) {
	case []byte, etf.Atom:
		if text, ok := term.UTF8Text(key); ok {
			return text
		}
	}
	if text, ok := printableString(key); ok {
		return text
	}
	return term.FormatStrict(key)
}

// printableString returns the text of a list that is a Go string or an Erlang string. A list with a
// control character, such as [1,2], is more likely a list of numbers.
func printableString(v any) (string, bool) {
	switch v.(type) {
	case string, etf.List:
		text, _ := term.UTF8Text(v)
		return text, text != "" && !strings.ContainsFunc(text, isUnprintable)
	}
	return "", false
}

// isUnprintable reports whether r is a control character that Erlang does not print in a string.
func isUnprintable(r rune) bool {
	return unicode.IsControl(r) && !strings.ContainsRune("\b\t\n\v\f\r\x1b", r)
}

func array[T any, L ~[]T](list L) []any {
	out := make([]any, len(list))
	for i, v := range list {
		out[i] = jsonValue(any(v))
	}
	return out
}
