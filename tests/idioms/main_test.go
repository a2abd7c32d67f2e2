package idioms

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/markdown"
	"github.com/paxoskv/paxoskv/tests/support/repo"
)

func TestMain(m *testing.M) {
	// On a loaded machine, a VM whose schedulers spin and yield takes a minute to start.
	_ = os.Setenv("ERL_FLAGS", "+S 2 +sbwt none +sbwtdcpu none +sbwtdio none") // the name is valid
	cluster.Main(m)
}

// mode is a way to run an idiom. The caller's own host never stops.
type mode string

const (
	// plain is a process without the store.
	plain mode = "plain"
	// settled is an entity that stays on the caller's node.
	settled mode = "entity"
	// move is an entity on the caller's node, which moves to a host that joins.
	move mode = "move"
	// cleanStop is an entity on another node, whose host stops.
	cleanStop mode = "stop"
	// keyed and message are like settled, but send each call as a keyed call or as a message. In Go
	// only a Type accepts those, which is no gen.Server.
	keyed   mode = "keyed"
	message mode = "message"
)

var modes = []mode{plain, settled, move, cleanStop}

func (m mode) moves() bool { return m == move || m == cleanStop }

// scope selects the modes in which a difference appears. It is the column "When" of the manual.
type scope string

const (
	always scope = "always"
	moving scope = "moving"
	// sometimes depends on scheduling, so an entity may have either result.
	sometimes scope = "sometimes"
	// repeatable is the scope of a repeatableDifference.
	repeatable scope = "repeatable"
)

// difference is a row of the manual, with the result that it causes in one idiom.
type difference struct {
	scope scope
	topic string
	want  string
}

// repeatableDifference is a row of the manual, with the results that it may cause in the modes
// keyed and message.
type repeatableDifference struct {
	modes []mode
	topic string
	wants []string
}

// expectation has the results of an idiom, as text.
type expectation struct {
	// want is the result of a plain process.
	want       string
	differs    *difference
	repeatable *repeatableDifference
}

// in returns the results that are right in a mode.
func (e expectation) in(m mode) []string {
	switch d := e.differs; {
	case e.repeatable != nil && slices.Contains(e.repeatable.modes, m):
		return e.repeatable.wants
	case d == nil, m == plain, !m.moves() && d.scope == moving:
		return []string{e.want}
	case d.scope == sometimes:
		return []string{e.want, d.want}
	default:
		return []string{d.want}
	}
}

// check compares the result of a mode.
func (e expectation) check(t *testing.T, m mode, result string) {
	t.Helper()
	if !slices.Contains(e.in(m), result) {
		t.Errorf("%s: got %s, want %s", m, result, strings.Join(e.in(m), " or "))
	}
}

// requireListed checks that a section of the manual has one row for each declared difference, and
// no other.
func requireListed(t *testing.T, section string, all []expectation) {
	type row struct{ topic, when string }
	declared, listed := make(map[row]int), make(map[row]int)
	for _, e := range all {
		if d := e.differs; d != nil {
			require.NotEqual(t, e.want, d.want, "%q is no difference", d.topic)
			declared[row{d.topic, string(d.scope)}] = 1
		}
		if d := e.repeatable; d != nil {
			require.NotEqual(t, []string{e.want}, d.wants, "%q is no difference", d.topic)
			declared[row{d.topic, string(repeatable)}] = 1
		}
	}
	for _, r := range markdown.Read(t, repo.Path("docs/reference/entity-differences.md")).Table(section) {
		listed[row{r["Topic"], r["When"]}]++
	}
	require.Equal(t, declared, listed)
}
