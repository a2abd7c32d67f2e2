package neterr_test

import (
	"go/ast"
	"go/build"
	"go/parser"
	"go/token"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/base/neterr"
)

func TestClassesMatchErrorsOfThisSystem(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer l.Close()
	_, inUse := net.Listen("tcp", l.Addr().String())
	_, unavailable := net.Listen("tcp", "192.0.2.1:0") // reserved for documentation

	client, err := net.Dial("tcp", l.Addr().String())
	require.NoError(t, err)
	defer client.Close()
	server, err := l.Accept()
	require.NoError(t, err)
	_, refused := net.Dial("tcp", client.LocalAddr().String()) // the port is taken, but not by a listener
	require.NoError(t, server.(*net.TCPConn).SetLinger(0))
	require.NoError(t, server.Close())
	_, reset := client.Read(make([]byte, 1))

	reader, writer, err := os.Pipe()
	require.NoError(t, err)
	defer writer.Close()
	require.NoError(t, reader.Close())
	_, broken := writer.WriteString("x")

	classes := []neterr.Class{neterr.AddrInUse, neterr.AddrUnavailable, neterr.Refused, neterr.Reset, neterr.BrokenPipe}
	for i, err := range []error{inUse, unavailable, refused, reset, broken} {
		require.Error(t, err, "case %d", i)
		for j, class := range classes {
			require.Equal(t, i == j, class.Matches(err), "%v in class %d", err, j)
			require.Equal(t, i == j, class.Ends(err.Error()), "%v in class %d", err, j)
		}
	}
}

// invented matches the names of the socket and pipe errors that package syscall invents on Windows.
var invented = regexp.MustCompile(`^E(ADDR|AFNO|CONN|HOST|NET|NOTCONN|ISCONN|PIPE|SHUTDOWN|TIMEDOUT|AGAIN|WOULDBLOCK|INPROGRESS|MSGSIZE|NOBUFS|MFILE)`)

func TestWindowsCodeUsesNoInventedErrno(t *testing.T) {
	const root = "../../.."
	windows := build.Default
	windows.GOOS = "windows"
	files, checked := token.NewFileSet(), 0
	require.NoError(t, filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && path != root && (d.Name() == "tests" || strings.HasPrefix(d.Name(), ".")):
			return fs.SkipDir
		case !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go"):
			return nil
		}
		compiled, err := windows.MatchFile(filepath.Split(path))
		if err != nil || !compiled {
			return err
		}
		file, err := parser.ParseFile(files, path, nil, parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		checked++
		for node := range ast.Preorder(file) {
			selector, ok := node.(*ast.SelectorExpr)
			if !ok {
				continue
			}
			if from, ok := selector.X.(*ast.Ident); ok && from.Name == "syscall" && invented.MatchString(selector.Sel.Name) {
				t.Errorf("%v: syscall.%s matches no error on Windows; use package neterr", files.Position(node.Pos()), selector.Sel.Name)
			}
		}
		return nil
	}))
	require.Greater(t, checked, 100)
}
