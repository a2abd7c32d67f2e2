package entities

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/beam"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/markdown"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

// An Erlang node without the client runs the examples of the page on requests, before and after the
// entity and the singleton have lost their node.
func TestPlainNodeCallsEntityAndSingleton(t *testing.T) {
	beam.Need(t, beam.Erlang)
	parts.Long(t)
	t.Parallel()
	for name, assigned := range map[string]struct{ a, b runtime }{"Go to Erlang": {golang, erlang}, "Erlang to Go": {erlang, golang}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			store := startStore(t)
			accounts := &scene{T: t, kind: "accounts", store: store.Store(0), caller: store.goMember(t, 0),
				a: assigned.a(t, store, "a", 1), b: assigned.b(t, store, "b", 2)}
			scheduler := accounts.otherKind("")
			scheduler.kind = "scheduler"
			accounts.begin(ledgers, accounts.a)
			scheduler.elect(scheduler.a, scheduler.b)
			plain := store.startPlainErlang(t)

			// During a failover the examples exit, and a caller tries again.
			await := func(example string, through driver, request, want string) {
				t.Helper()
				expect.Eventually(t, example+" returns "+want, func() (bool, any) {
					got := plain.Eval("catch %s('%s', %s)", example, through.name(), request)
					return strings.Contains(got, want), got
				})
			}
			awaitOn := func(home driver) {
				t.Helper()
				for _, through := range []driver{home, accounts.caller} {
					await("Once", through, accounts.text(action{Note: "first"}), "{ok,1}")
					await("Once", through, accounts.text(action{Note: "other"}), keyReused)
					await("Call", through, accounts.text(action{Rejects: true}), "{error,declined}")
				}
				await("Singleton", accounts.caller, "node", fmt.Sprintf("'%s'", home.name()))
			}
			awaitOn(accounts.a)
			accounts.a.kill()
			accounts.b.host(accounts.kind, accounts.options)
			awaitOn(accounts.b)
			accounts.requireNotes("alice", "first")
			require.Equal(t, "non_existing", plain.Eval("code:which(paxos_kv)"))
		})
	}
}

// startPlainErlang starts a node without the client. It binds Call, Once and Singleton to functions
// of Node and Request that run the examples of the page, and return their Reply.
func (s store) startPlainErlang(t *testing.T) *erlangDriver {
	const name = "plain"
	network := beam.Network{Cookie: s.Cookie(), EPMDPort: s.epmd}
	e := &erlangDriver{t: t, Node: beam.StartErlang(t, otp25, name+"@127.0.0.1", network)}
	s.dial(t, e, name)
	page := markdown.Read(t, "../../docs/reference/requests.md")
	examples := append(page.Blocks("Entities", "erlang"), page.Blocks("Singletons", "erlang")...)
	require.Len(t, examples, 3)
	for i, function := range []string{"Call", "Once", "Singleton"} {
		e.Eval("%s = fun(Node, Request) -> %s, Reply end, ok", function, strings.TrimSuffix(examples[i], ".\n"))
	}
	return e
}
