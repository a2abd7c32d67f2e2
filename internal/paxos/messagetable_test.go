package paxos_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"reflect"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/tests/support/messagetypes"
)

func typeName(b paxos.Body) string { return reflect.TypeOf(b).Name() }

// The compiler requires a row of each message. This test requires that the row is in the table and
// gives every column, and that the list for the other tests has its type.
func TestTableHasCompleteRowForEachMessageType(t *testing.T) {
	files, err := filepath.Glob("*.go")
	require.NoError(t, err)
	var inTable, listed []string
	for _, file := range files {
		for name, row := range rowsIn(t, file) {
			require.Equal(t, "messagetable.go", file, "the row of %s", name)
			require.Len(t, row.Elts, reflect.TypeFor[paxos.Spec]().NumField(), "the columns of %s", name)
			inTable = append(inTable, name)
		}
	}
	for _, b := range messagetypes.All() {
		listed = append(listed, typeName(b))
	}
	require.ElementsMatch(t, inTable, listed, "the table and messagetypes.All")
}

// rowsIn returns the literals that the methods named spec in a file return, by their receivers.
func rowsIn(t *testing.T, file string) map[string]*ast.CompositeLit {
	f, err := parser.ParseFile(token.NewFileSet(), file, nil, parser.SkipObjectResolution)
	require.NoError(t, err)
	rows := make(map[string]*ast.CompositeLit)
	for _, d := range f.Decls {
		method, ok := d.(*ast.FuncDecl)
		if !ok || method.Recv == nil || method.Name.Name != "spec" {
			continue
		}
		receiver, ok := method.Recv.List[0].Type.(*ast.Ident)
		require.True(t, ok, "%s: a message is a value, not a pointer", file)
		statement, ok := method.Body.List[0].(*ast.ReturnStmt)
		require.True(t, ok, "the row of %s must only return", receiver.Name)
		rows[receiver.Name], ok = statement.Results[0].(*ast.CompositeLit)
		require.True(t, ok, "the row of %s must be a literal", receiver.Name)
	}
	return rows
}

func TestRowsAreConsistent(t *testing.T) {
	for _, b := range messagetypes.All() {
		t.Run(typeName(b), func(t *testing.T) {
			spec := paxos.SpecOf(b)
			require.NotZero(t, spec.Sender)
			require.NotZero(t, spec.Receiver)
			require.Equal(t, spec.Capability, paxos.Requires(b))
			if spec.Capability != "" {
				require.Contains(t, paxos.Supported(), spec.Capability)
			}
			if spec.Receiver.Includes(paxos.Proposer | paxos.Acceptor) {
				_, isAboutKeys := paxos.KeyOf(b)
				require.True(t, isAboutKeys, "KeyOf lacks the type")
			}
		})
	}
}

// On a persistent node, the reply to such a message waits only for the writes of the key's slot.
func TestMessagesAboutOneKeyAreTheAcceptorsWithAKey(t *testing.T) {
	for _, b := range messagetypes.All() {
		spec, message := paxos.SpecOf(b), reflect.New(reflect.TypeOf(b)).Elem()
		field := message.FieldByName("Key")
		require.Equal(t, spec.Receiver == paxos.Acceptor && field.IsValid(), spec.IsAboutOneKey(), "%T", b)
		if spec.IsAboutOneKey() {
			field.SetString("key")
			key, _ := paxos.KeyOf(message.Interface().(paxos.Body))
			require.Equal(t, paxos.Key("key"), key, "%T", b)
		}
	}
}
