package beam

import (
	"path/filepath"
	"testing"
)

// compileClient compiles the application without a build tool. A released client may cause warnings
// on a later OTP, so they are recorded instead of being errors.
const compileClient = `mkdir -p out/paxos_kv/ebin
erlc +warn_missing_spec -o out/paxos_kv/ebin src/*.erl >warnings || { cat warnings; exit 1; }
cp warnings out/paxos_kv
cp src/paxos_kv.app.src out/paxos_kv/ebin/paxos_kv.app`

// Client is the build of the application paxos_kv in a source directory. Its output is
// paxos_kv/ebin, and the compiler's messages in paxos_kv/warnings.
func Client(source string) Build {
	return Build{Sources: []string{filepath.Join(source, "src")}, Script: compileClient}
}

// BuildClient returns the directory of a compiled copy of the application paxos_kv.
func (o OTP) BuildClient(t testing.TB, source string) string {
	t.Helper()
	dir := o.Dir(t, source)
	o.Install(t, Client(source), dir)
	return dir + "/paxos_kv"
}
