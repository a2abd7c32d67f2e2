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

// The compiler requires a row of each message. This test requires that the row is in the table, and
// that the list for the other tests has its type.
func TestTableHasRowForEachMessageType(t *testing.T) {
	files, err := filepath.Glob("*.go")
	require.NoError(t, err)
	var inTable, listed []string
	for _, file := range files {
		for _, name := range typesWithRowIn(t, file) {
			require.Equal(t, "messagetable.go", file, "the row of %s", name)
			inTable = append(inTable, name)
		}
	}
	for _, b := range messagetypes.All() {
		listed = append(listed, typeName(b))
	}
	require.ElementsMatch(t, inTable, listed, "the table and messagetypes.All")
}

// typesWithRowIn returns the receivers of the methods named spec in a file.
func typesWithRowIn(t *testing.T, file string) (names []string) {
	f, err := parser.ParseFile(token.NewFileSet(), file, nil, parser.SkipObjectResolution)
	require.NoError(t, err)
	for _, d := range f.Decls {
		if method, ok := d.(*ast.FuncDecl); ok && method.Recv != nil && method.Name.Name == "spec" {
			receiver, ok := method.Recv.List[0].Type.(*ast.Ident)
			require.True(t, ok, "%s: a message is a value, not a pointer", file)
			names = append(names, receiver.Name)
		}
	}
	return names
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
