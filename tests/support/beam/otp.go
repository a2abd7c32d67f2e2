package beam

import (
	"cmp"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/parts"
)

const (
	// trixieEnv names the Debian 13 chroot. The default is paxoskv-trixie in the temporary
	// directory.
	trixieEnv = "PAXOSKV_TRIXIE"
	// newestEnv names the conda environment with the newest OTP and Elixir. The default is
	// paxoskv-newest-beam in the temporary directory.
	newestEnv = "PAXOSKV_NEWEST_BEAM"
	// extraOTPEnv adds chroots with other OTP releases, as comma-separated RELEASE=DIRECTORY pairs.
	extraOTPEnv = "PAXOSKV_OTP"
)

// The parts that tests of Erlang and Elixir need.
const (
	Erlang = parts.Erlang
	Elixir = parts.Elixir
)

// Need is parts.Need.
func Need(t testing.TB, all ...parts.Part) {
	t.Helper()
	parts.Need(t, all...)
}

// OTP is an installation of Erlang, with its Elixir.
type OTP struct {
	Release string
	// root is the chroot directory, or empty for an installation on the host.
	root string
	// prefix is the directory of an installation on the host that is not on the PATH.
	prefix string
	// replaces is set if this is the oldest installation, as the substitute for that of a part
	// which this run of CI omits.
	replaces parts.Conditional
}

// oldest is the installation on the PATH.
var oldest = OTP{Release: "25"}

// All returns the installations that the tests run on: OTP 25, OTP 27, and the rest of Ends.
func All() []OTP {
	middle := OTP{Release: "27", root: directory(trixieEnv, "paxoskv-trixie")}
	return slices.Insert(Ends(), 1, middle.unlessOmitted(parts.MiddleOTP))
}

// Ends returns the oldest and the newest installation, and those that PAXOSKV_OTP adds.
func Ends() []OTP {
	ends := []OTP{oldest, newest().unlessOmitted(parts.NewestOTP)}
	for part := range strings.SplitSeq(os.Getenv(extraOTPEnv), ",") {
		if release, root, found := strings.Cut(part, "="); found {
			ends = append(ends, OTP{Release: release, root: root})
		}
	}
	return ends
}

// unlessOmitted returns o, or the oldest installation if this run of CI omits the part, so that a
// test with nodes of two releases still runs. The substitute has a Release of its own, because
// tests derive the names of nodes from it.
func (o OTP) unlessOmitted(part parts.Conditional) OTP {
	if !part.IsOmitted() {
		return o
	}
	return OTP{Release: oldest.Release + "for" + o.Release, replaces: part}
}

// actual returns the installation that runs the commands of o.
func (o OTP) actual() OTP {
	if o.replaces != "" {
		return oldest
	}
	return o
}

// newest returns the installation from conda-forge. If it is missing, Dir fails.
func newest() OTP {
	o := OTP{Release: "newest", prefix: directory(newestEnv, "paxoskv-newest-beam")}
	if found, _ := filepath.Glob(filepath.Join(o.prefix, "lib/erlang/releases/[0-9]*")); len(found) > 0 {
		o.Release = filepath.Base(found[len(found)-1])
	}
	return o
}

// directory returns the value of an environment variable, or else a name in the temporary
// directory.
func directory(env, name string) string {
	return cmp.Or(os.Getenv(env), filepath.Join(os.TempDir(), name))
}

// Each runs a test with each installation of Ends. The releases between them would cost much time
// and show little.
func Each(t *testing.T, f func(t *testing.T, o OTP)) {
	for _, o := range Ends() {
		o.Run(t, f)
	}
}

// Run runs one of the subtests for All. It skips that of an installation which this run omits.
func (o OTP) Run(t *testing.T, f func(t *testing.T, o OTP)) {
	t.Run("OTP"+o.Release, func(t *testing.T) {
		o.replaces.SkipIfOmitted(t)
		f(t, o)
	})
}

// AllAtOnce runs a test with all installations concurrently, as one of the tests that -parallel
// allows. It is for a test that mostly waits, which must not call Parallel.
func AllAtOnce(t *testing.T, f func(t *testing.T, o OTP)) {
	var running sync.WaitGroup
	for _, o := range All() {
		running.Go(func() { o.Run(t, f) })
	}
	running.Wait()
}

// Command returns a command of the installation. Its home and temporary directory is dir, which
// must come from Dir. It uses UTF-8 and the EPMD on the given port.
func (o OTP) Command(dir string, epmdPort uint16, name string, args ...string) *exec.Cmd {
	if o.root != "" {
		name, args = "chroot", append([]string{o.root, name}, args...)
	}
	if o.prefix != "" {
		path := "PATH=" + filepath.Join(o.prefix, "bin") + ":" + os.Getenv("PATH")
		name, args = "env", append([]string{path, name}, args...)
	}
	cmd := exec.Command(name, args...)
	cmd.Env = append(parts.Environ(), fmt.Sprintf("ERL_EPMD_PORT=%d", epmdPort), "HOME="+dir, "TMPDIR="+dir, "LC_ALL=C.UTF-8", "ERL_CRASH_DUMP_SECONDS=0")
	return cmd
}

// Dir creates a temporary directory and copies the given files and directories into it, each under
// its base name. It returns the directory's path inside the chroot.
func (o OTP) Dir(t testing.TB, paths ...string) string {
	t.Helper()
	if o.prefix != "" { // otherwise its commands would be those of the host's installation
		require.FileExists(t, filepath.Join(o.prefix, "bin/erl"), "the newest Erlang/OTP is required; .ci/run check installs it")
	}
	temp := os.TempDir()
	if o.root != "" {
		temp = filepath.Join(o.root, "tmp")
	}
	dir, err := os.MkdirTemp(temp, "paxoskv-beam-")
	require.NoError(t, err, "Erlang/OTP %s is required", o.Release)
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	for _, path := range paths {
		require.NoError(t, copyAll(path, filepath.Join(dir, filepath.Base(path))))
	}
	inside, err := filepath.Rel("/"+o.root, dir)
	require.NoError(t, err)
	return "/" + inside
}

// Write writes a file. path is a path inside the chroot.
func (o OTP) Write(t testing.TB, path, text string) {
	t.Helper()
	require.NoError(t, os.WriteFile(filepath.Join(o.root, path), []byte(text), 0o644))
}

// Read reads a file. path is a path inside the chroot.
func (o OTP) Read(t testing.TB, path string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(o.root, path))
	require.NoError(t, err)
	return string(text)
}

// copyAll copies a file or a directory tree, without build output.
func copyAll(from, to string) error {
	return walkSources(from, func(name string, text []byte) error {
		target := filepath.Join(to, name)
		if err := os.MkdirAll(filepath.Dir(target), 0o755); err != nil {
			return err
		}
		return os.WriteFile(target, text, 0o644)
	})
}

// walkSources visits a file or the files of a directory tree, with their names relative to from. It
// omits build output, which may come from another OTP release.
func walkSources(from string, visit func(name string, text []byte) error) error {
	return filepath.WalkDir(from, func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		rest, err := filepath.Rel(from, path)
		if err != nil {
			return err
		}
		if d.IsDir() && (d.Name() == "_build" || d.Name() == "ebin") {
			return filepath.SkipDir
		}
		if d.IsDir() {
			return nil
		}
		text, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		return visit(rest, text)
	})
}
