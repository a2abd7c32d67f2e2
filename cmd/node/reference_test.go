package main

import (
	"flag"
	"os"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"text/template"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/cmd/node/config"
	"github.com/paxoskv/paxoskv/cmd/node/internal/archive"
	"github.com/paxoskv/paxoskv/internal/base/progname"
	"github.com/paxoskv/paxoskv/internal/serve/doctor"
)

const referencePage = "../../docs/reference/cli.md"

var updateReference = flag.Bool("update", false, "rewrite "+referencePage)

// docs/reference/cli.md is generated from the command definitions and testdata/cli.md.tmpl.
func TestCLIReferenceIsCurrent(t *testing.T) {
	page, err := template.New("cli.md.tmpl").Option("missingkey=error").
		Funcs(template.FuncMap{"join": strings.Join, "env": config.EnvOf}).ParseFiles("testdata/cli.md.tmpl")
	require.NoError(t, err)
	var want strings.Builder
	require.NoError(t, page.Execute(&want, referenceData()))
	if *updateReference {
		require.NoError(t, os.WriteFile(referencePage, []byte(want.String()), 0o644))
	}
	got, err := os.ReadFile(referencePage)
	require.NoError(t, err)
	require.Equal(t, want.String(), string(got), "regenerate the page: go test ./cmd/node -run TestCLIReference -update")
}

type commandDoc struct {
	Use, Short       string
	Statuses, Fields []string
}

type flagDoc struct {
	Name, Usage string
	// Commands is nil for a flag that every client command has.
	Commands []string
}

type listDoc struct {
	Name   string
	Fields []string
}

func referenceData() map[string]any {
	root := rootCommand()
	all := withSubcommands(commandsByGroup(root)...)
	shellOnly := slices.DeleteFunc((&session{local: &localCluster{}}).shellCommands().Commands(), func(c *cobra.Command) bool {
		return c.Name() == "help" || slices.ContainsFunc(all, func(other *cobra.Command) bool { return commandName(other) == c.Name() })
	})
	lists := []listDoc{{"findings", jsonFields(reflect.TypeFor[doctor.Finding]())}}
	facts := reflect.TypeFor[doctor.Facts]()
	for i, name := range jsonFields(facts) {
		lists = append(lists, listDoc{name, jsonFields(facts.Field(i).Type.Elem())})
	}
	return map[string]any{
		"Commands": commandDocs(all), "Flags": flagDocs(root, all), "ShellCommands": shellOnly,
		"Doctor": lists, "BackupFields": jsonFields(reflect.TypeFor[archive.Line]()),
		"Status": map[string]int{"NotFound": statusNotFound, "NoQuorum": statusNoQuorum, "Indeterminate": statusIndeterminate, "Taken": statusTaken,
			"NotNew": statusNotNew, "Script": statusScript, "Findings": statusFindings, "CannotCheck": statusCannotCheck},
	}
}

// listedStatus matches an exit status in help text.
var listedStatus = regexp.MustCompile(`(?m)^  (\d+(?:\+N)?)  `)

func commandDocs(commands []*cobra.Command) (docs []commandDoc) {
	for _, c := range commands {
		if c.HasSubCommands() {
			continue
		}
		doc := commandDoc{Use: commandName(c) + strings.TrimPrefix(c.Use, c.Name()), Short: c.Short}
		if c.Name() == "node" { // alone, it would read as the program
			doc.Use = progname.Installed + " " + c.Use
		}
		for _, match := range listedStatus.FindAllStringSubmatch(statusesHelp[commandName(c)], -1) {
			doc.Statuses = append(doc.Statuses, match[1])
		}
		if output := c.Flags().Lookup("output"); output != nil && !output.Hidden {
			doc.Fields = output.Value.(*printer).columns
		}
		docs = append(docs, doc)
	}
	return docs
}

// flagDocs describes each flag once for all commands that give it the same meaning. It omits the
// flags of a node, which docs/reference/options.md lists.
func flagDocs(root *cobra.Command, commands []*cobra.Command) (docs []*flagDoc) {
	common := &cobra.Command{}
	new(session).newRemoteCommand("term").addFlags(common)
	for _, c := range append([]*cobra.Command{common}, commands...) {
		c.Flags().VisitAll(func(f *pflag.Flag) {
			if ofNode := root.Flags().Lookup(f.Name); f.Hidden || ofNode != nil && ofNode.Usage == f.Usage {
				return
			}
			_, usage := pflag.UnquoteUsage(f) // it names the flag's value
			doc := &flagDoc{Name: f.Name, Usage: usage}
			if i := slices.IndexFunc(docs, func(d *flagDoc) bool { return d.Name == doc.Name && d.Usage == usage }); i >= 0 {
				doc = docs[i]
			} else {
				docs = append(docs, doc)
			}
			if common.Flags().Lookup(f.Name) == nil {
				doc.Commands = append(doc.Commands, commandName(c))
			}
		})
	}
	slices.SortStableFunc(docs, func(a, b *flagDoc) int { return strings.Compare(a.Name, b.Name) })
	return docs
}

// jsonFields returns the names under which the fields of a struct are encoded.
func jsonFields(t reflect.Type) (names []string) {
	for _, f := range reflect.VisibleFields(t) {
		if name, _, _ := strings.Cut(f.Tag.Get("json"), ","); name != "-" {
			names = append(names, name)
		}
	}
	return names
}
