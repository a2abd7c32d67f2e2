package beam

import (
	"fmt"
	"os"
	"path"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/cache"
)

// BuildClient returns the directory of a compiled copy of the application paxos_kv. Compiling takes
// seconds, so the result is cached for each installation and content of the sources.
func (o OTP) BuildClient(t testing.TB, source string) string {
	t.Helper()
	dir := o.Dir(t, source) + "/paxos_kv"
	ebin := filepath.Join(o.root, dir, "ebin")
	cached, err := cache.Dir(o.clientKey(t, dir), func(to string) error {
		if out, err := o.Command(dir, 0, "env", "--chdir="+dir, "sh", "-c", compileClient).CombinedOutput(); err != nil {
			return fmt.Errorf("compiling the client: %w: %s", err, out)
		}
		return os.CopyFS(to, os.DirFS(ebin))
	})
	require.NoError(t, err)
	require.NoError(t, os.RemoveAll(ebin))
	require.NoError(t, os.CopyFS(ebin, os.DirFS(cached)))
	return dir
}

// compileClient compiles the application, as its documentation describes for users without a build
// tool.
const compileClient = "mkdir -p ebin && erlc -o ebin src/*.erl && cp src/paxos_kv.app.src ebin/paxos_kv.app"

// clientKey returns the cache key of the application in dir.
func (o OTP) clientKey(t testing.TB, dir string) string {
	t.Helper()
	inputs := []string{o.Release, o.root, o.prefix, compileClient}
	for _, folder := range []string{"src", "include"} {
		files, err := filepath.Glob(filepath.Join(o.root, dir, folder, "*"))
		require.NoError(t, err)
		for _, file := range files {
			text, err := os.ReadFile(file)
			require.NoError(t, err)
			inputs = append(inputs, filepath.Base(file), string(text))
		}
	}
	return cache.Key("ebin", inputs...)
}

// compileModule compiles a source file, and writes the module's name and code to another file.
const compileModule = "{ok, Module, Code} = compile:file(%q, [binary, report]), " +
	"ok = file:write_file(%q, term_to_binary({Module, Code})), halt()."

// loader returns an expression that loads the module of a source file in a directory from Dir. The
// compiler takes longer to start than a node, so the code is cached for each installation and
// source text.
func (o OTP) loader(t testing.TB, file string) string {
	t.Helper()
	source, compiled := o.Read(t, file), file+".compiled"
	require.NotContains(t, source, "-include(", "the cache would miss a change of the header of %s", file)
	key := cache.Key("module", o.Release, o.root, o.prefix, compileModule, path.Base(file), source)
	cached, err := cache.Dir(key, func(to string) error {
		cmd := o.Command(path.Dir(file), 0, "erl", "-noshell", "-eval", fmt.Sprintf(compileModule, file, compiled))
		if out, err := cmd.CombinedOutput(); err != nil {
			return fmt.Errorf("compiling %s: %w: %s", path.Base(file), err, out)
		}
		return copyAll(filepath.Join(o.root, compiled), filepath.Join(to, "code"))
	})
	require.NoError(t, err)
	require.NoError(t, copyAll(filepath.Join(cached, "code"), filepath.Join(o.root, compiled)))
	// The function's arguments shadow the variables that a test has bound.
	return fmt.Sprintf("(fun({Module, Code}) -> {module, Module} = code:load_binary(Module, %q, Code) end)"+
		"(binary_to_term(element(2, {ok, _} = file:read_file(%q))))", file, compiled)
}
