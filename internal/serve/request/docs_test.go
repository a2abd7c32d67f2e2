package request

import (
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/markdown"
)

// These tests check that the two pages on requests are complete. Package tests/clients runs them
// against a cluster.
const (
	referencePage = "../../../docs/reference/requests.md"
	internalsPage = "../../../docs/internals/requests.md"
)

// documentedRows returns the rows that both pages have under a heading.
func documentedRows(t *testing.T, heading string) []markdown.Row {
	return markdown.Tables(t, heading, markdown.Read(t, referencePage), markdown.Read(t, internalsPage))
}

// atomPattern matches an Erlang atom without quotes.
var atomPattern = regexp.MustCompile(`\b[a-z][a-z_]*\b`)

// documentedRequests returns the names of the documented requests, and whether each takes options.
func documentedRequests(t *testing.T) map[string]bool {
	takesOptions := make(map[string]bool)
	for _, server := range []string{"Proposer", "Learner", "Acceptor", "Cluster"} {
		for _, row := range documentedRows(t, server) {
			for _, request := range markdown.Code(row["Request"]) {
				name := atomPattern.FindString(request)
				takesOptions[name] = takesOptions[name] || strings.HasSuffix(request, "Opts}")
			}
		}
	}
	return takesOptions
}

func TestPageHasEveryRequest(t *testing.T) {
	documented := documentedRequests(t)
	for _, s := range requests {
		require.True(t, documented[string(s.name)], "%s has no row for the request %s", referencePage, s.name)
	}
	for name := range clusterAtoms {
		require.Contains(t, documented, string(name))
	}
}

func TestPageListsTheRequestsOfEachOption(t *testing.T) {
	var all []string
	for name, takesOptions := range documentedRequests(t) {
		if takesOptions {
			all = append(all, name)
		}
	}
	slices.Sort(all)
	documented, accepted := make(map[etf.Atom][]string), make(map[etf.Atom][]string)
	groups := strings.NewReplacer("all", strings.Join(all, " "), "reads", "get pid node", ",", "")
	for _, row := range documentedRows(t, "Options") {
		for _, form := range markdown.Code(row["Option"]) {
			name := etf.Atom(atomPattern.FindString(form))
			requests := append(documented[name], strings.Fields(groups.Replace(row["Requests"]))...)
			slices.Sort(requests)
			documented[name] = slices.Compact(requests)
		}
	}
	for _, s := range append(slices.Clone(requests), resizeSignature) {
		for _, name := range s.options {
			accepted[name] = append(accepted[name], string(s.name))
			slices.Sort(accepted[name])
		}
	}
	require.ElementsMatch(t, slices.Collect(maps.Keys(options)), slices.Collect(maps.Keys(accepted)))
	require.Equal(t, accepted, documented)
}

// A string literal of this package that has the form of an atom is a request, an option, a reason
// or an event. This also finds those that a switch parses.
func TestPageMentionsEveryAtom(t *testing.T) {
	var code []string
	for _, page := range []string{referencePage, internalsPage} {
		text, err := os.ReadFile(page)
		require.NoError(t, err)
		code = append(code, markdown.Code(string(text))...)
	}
	documented := atomPattern.FindAllString(strings.Join(code, " "), -1)
	documented = append(documented, "alias") // part of the gen_server protocol itself
	files, err := filepath.Glob("*.go")
	require.NoError(t, err)
	checked := 0
	for _, name := range slices.DeleteFunc(files, func(name string) bool { return strings.HasSuffix(name, "_test.go") }) {
		file, err := parser.ParseFile(token.NewFileSet(), name, nil, 0)
		require.NoError(t, err)
		ast.Inspect(file, func(n ast.Node) bool {
			if literal, ok := n.(*ast.BasicLit); ok && literal.Kind == token.STRING {
				if atom := atomPattern.FindString(literal.Value); literal.Value == `"`+atom+`"` && atom != "" {
					checked++
					if !slices.Contains(documented, atom) {
						t.Errorf("%s lacks the atom %s of %s", referencePage, atom, name)
					}
				}
			}
			_, isImport := n.(*ast.ImportSpec)
			return !isImport
		})
	}
	require.Positive(t, checked)
}
