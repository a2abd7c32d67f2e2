package manual_test

import (
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/cluster"
)

// rehearsal goes before the commands of a page: nothing happens, but each command has to be
// there, with its flags.
const rehearsal = `
fail() { echo "$*" >>"$FAULTS"; }
node() { fail "node $*: that may be Node.js; write paxoskv"; }
paxoskv() {
	local help words=1
	[[ ${1-} != kv ]] || words=2
	help=$("$NODE" "${@:1:words}" --help "${@:words+1}" 2>&1) || fail "node $*: $help"
	[[ ! ${1-} =~ ^[a-z]+$ ]] || [[ $help == *"node $1"* ]] || fail "node $1: no such command"
}
make() { command make -n -C "$ROOT" "$@" >/dev/null 2>&1 || fail "make $*: no such target"; }
go() {
	local word
	for word in "$@"; do
		[[ $word != ./* ]] || [ -e "$ROOT/${word%/...}" ] || fail "go $*: no $word"
	done
	[ "$1 $2" != "run ./cmd/node" ] || paxoskv "${@:3}"
}
cd() { [[ $made == "$1" ]] || [ -d "$ROOT/$1" ] || [ -d "$ROOT/$PAGE_DIR/$1" ] || fail "cd $1: no such directory"; }
mkdir() { made=$1; }
git() { [ "$1" != clone ] || made=${2##*/}; }
for other in apt-get cp curl docker erl erlc grep iex kill kubectl mix mv npx openssl readlink sha256sum sleep sudo ./job; do eval "$other() { :; }"; done
command_not_found_handle() { fail "$*: not known here"; }
PATH=$TOOLS
`

// indented is code that the tests do not find.
var indented = regexp.MustCompile(`(?m)^    (paxoskv|go|make) .*$`)

// The commands on the pages are those that there are.
func TestDocumentedCommandsExist(t *testing.T) {
	t.Parallel()
	program, tools := cluster.Program(t), t.TempDir()
	make, err := exec.LookPath("make")
	require.NoError(t, err)
	require.NoError(t, os.Symlink(make, filepath.Join(tools, "make")))
	top, err := filepath.Abs(root)
	require.NoError(t, err)
	for _, b := range append(blocks(t, "sh"), inline(t)...) {
		faults := filepath.Join(t.TempDir(), "faults")
		cmd := exec.Command("bash", "-c", rehearsal+b.code+"\nwait")
		cmd.Env = append(os.Environ(), "NODE="+program, "TOOLS="+tools, "ROOT="+top, "FAULTS="+faults,
			"PAGE_DIR="+filepath.Dir(b.page))
		cmd.Dir = t.TempDir()
		out, err := cmd.CombinedOutput()
		require.NoError(t, err, "%s: %s\n%s", b.page, out, b.code)
		if found, err := os.ReadFile(faults); err == nil {
			t.Errorf("%s: %s", b.page, found)
		}
	}
	for page, text := range pages(t) {
		require.Empty(t, indented.FindString(text), "%s: put it between ```sh and ```", page)
	}
}

// command is one in a sentence. Words in capitals stand for others, as in the help.
var command = regexp.MustCompile("`((?:(?:\\./)?node|paxoskv|make|go run|go test) [^`]+)`")

// inline returns each distinct command in a sentence, with the first page that has it.
func inline(t *testing.T) (all []block) {
	texts := pages(t)
	for _, page := range slices.Sorted(maps.Keys(texts)) {
		if strings.HasPrefix(page, "clients/") {
			continue
		}
		for _, m := range command.FindAllStringSubmatch(fence.ReplaceAllString(texts[page], ""), -1) {
			if !slices.ContainsFunc(all, func(b block) bool { return b.code == m[1] }) {
				all = append(all, block{page, m[1]})
			}
		}
	}
	return all
}
