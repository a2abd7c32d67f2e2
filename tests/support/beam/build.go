package beam

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/cache"
)

// Build describes a compilation. Compiling takes seconds, so its output is cached for each
// installation, script and content of the sources.
type Build struct {
	// Sources are the files and directories that Script finds under their base names.
	Sources []string
	// Script is a shell script that writes into the directory out. It stops at the first error.
	Script string
	// Base is an optional build whose output is in out when Script starts.
	Base *Build
}

// Output returns a directory from Dir with the output of a build.
func (o OTP) Output(t testing.TB, b Build) string {
	t.Helper()
	dir := o.Dir(t)
	o.Install(t, b, dir)
	return dir
}

// Install copies the output of a build into dir, which is a path inside the chroot and may be
// missing. A build that is not cached runs at a low priority, because other tests have timeouts.
func (o OTP) Install(t testing.TB, b Build, dir string) {
	t.Helper()
	cached, err := cache.Dir(o.buildKey(t, b), func(to string) error {
		work := o.Dir(t, b.Sources...)
		if b.Base != nil {
			o.Install(t, *b.Base, work+"/out")
		}
		cmd := o.Command(work, 0, "env", "--chdir="+work, "nice", "sh", "-ec", "mkdir -p out\n"+b.Script)
		if out, err := cmd.CombinedOutput(); err != nil {
			return fmt.Errorf("building %v on OTP %s: %w: %s", b.Sources, o.Release, err, out)
		}
		return os.CopyFS(to, os.DirFS(filepath.Join(o.root, work, "out")))
	})
	require.NoError(t, err)
	require.NoError(t, os.CopyFS(filepath.Join(o.root, dir), os.DirFS(cached)))
}

// buildKey returns the cache key of a build. It does not depend on where the sources are.
func (o OTP) buildKey(t testing.TB, b Build) string {
	t.Helper()
	inputs := []string{o.identity(), b.Script}
	if b.Base != nil {
		inputs = append(inputs, o.buildKey(t, *b.Base))
	}
	for _, source := range b.Sources {
		require.NoError(t, walkSources(source, func(name string, text []byte) error {
			inputs = append(inputs, filepath.Base(source), name, fmt.Sprintf("%x", sha256.Sum256(text)))
			return nil
		}))
	}
	return cache.Key("beam", inputs...)
}

// identity distinguishes installations in cache keys. A conda environment keeps its directory when
// CI pins other versions, but has a file with the version of each package in its name.
func (o OTP) identity() string {
	var packages []string
	if o.prefix != "" {
		packages, _ = filepath.Glob(filepath.Join(o.prefix, "conda-meta/*.json"))
	}
	return fmt.Sprintln(o.actual().Release, o.root, packages)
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
	key := cache.Key("module", o.identity(), compileModule, path.Base(file), source)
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
