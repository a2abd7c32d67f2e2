package entities

import (
	"encoding/hex"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/store/entitykey"
	"github.com/paxoskv/paxoskv/term"
	"github.com/paxoskv/paxoskv/tests/support/beam"
	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/erlclient"
)

// This file covers the keyed calls whose requests are compared.

const keyReused = "{error,key_reused}"

// Each node sends the request and another one: during the handler, and after a move.
func reusedKeyIsRefused(s *scene) {
	s.begin(ledgers, s.a, s.b)
	id, key, first, other := s.id(s.a), keyOf("k"), action{Note: "first"}, action{Note: "other"}
	nodes := []driver{s.caller, s.a, s.b}
	s.a.set(held, label(id, "first"), true)
	original := s.once(id, key, first)
	s.awaitPasses(s.a, held, label(id, "first"), 1)
	var equal, different []pending
	for _, from := range nodes {
		equal, different = append(equal, s.onceFrom(from, id, key, first)), append(different, s.onceFrom(from, id, key, other))
	}
	s.a.set(held, label(id, "first"), false)
	original.returns(noted(1))
	for i := range nodes {
		equal[i].returns(noted(1))
		different[i].returns(keyReused)
	}

	s.drain(s.a)
	for _, through := range []driver{s.caller, s.b} {
		plain := func(a action) pending {
			request := fmt.Sprintf(`{once,<<%q>>,%s,#{key => <<"k">>, retention => 1, timeout => 50000}}`, id, s.text(a))
			return s.send(through, s.request(opPlainCall, through.name(), request))
		}
		plain(first).returns(noted(1))
		plain(other).returns(keyReused)
		withOption := fmt.Sprintf(`{once,<<%q>>,%s,#{compare => true}}`, id, s.text(first))
		require.Regexp(s, `^{error,{bad_request,.*option compare`, s.send(through, s.request(opPlainCall, through.name(), withOption)).result())
	}
	s.requireNotes(id, "first")
}

// fingerprintedRequests has each kind of term, and those whose encodings differ between releases of
// OTP. Large maps have an order of their own.
const fingerprintedRequests = `
	Free = #{b => 1, a => self()},
	[book, {book, nil}, {'', nil}, {1, nil}, {book, nil, nil}, {book, 5}, {book, 5.0}, 'é', list_to_atom([1000]),
	 list_to_atom(lists:duplicate(255, 1000)), 255, 256, -1, 1 bsl 31, -(1 bsl 31), 1 bsl 64, 1 bsl 3000, -0.0,
	 [], "text", [256], [1, a], [1 | 2], [[], "a" | <<>>], lists:duplicate(65535, 1), lists:duplicate(65536, 1),
	 <<>>, <<"text">>, <<5:3>>, {}, erlang:make_tuple(255, a), erlang:make_tuple(256, a),
	 #{}, #{z => 1, aa => 2, <<"k">> => 3, -1 => 4, 1 => 5, 1.0 => 6, #{b => 1, aa => 2} => [#{y => 1, xx => 2}]},
	 maps:from_list([{N, N} || N <- lists:seq(-40, 300)]),
	 self(), make_ref(), alias(), hd(erlang:ports()), fun lists:sort/1, fun() -> Free end]`

func TestErlangAndGoComputeSameFingerprints(t *testing.T) {
	beam.Need(t, beam.Erlang)
	t.Parallel()
	beam.Each(t, func(t *testing.T, o beam.OTP) {
		network := erlclient.Network(cluster.New(t, cluster.Setup{EPMD: true}))
		e := beam.StartErlang(t, o, "hasher@127.0.0.1", network, "-pa", o.Output(t, beam.Client(erlclient.Source))+"/paxos_kv/ebin")
		count := e.Eval("Requests = begin %s end, length(Requests)", fingerprintedRequests)
		require.NotEqual(t, "0", count)
		binary := func(expression string) []byte {
			decoded, err := hex.DecodeString(strings.Trim(e.Eval("binary:encode_hex(%s)", expression), `<">`))
			require.NoError(t, err)
			return decoded
		}
		for i := 1; e.Eval("length(Requests) >= %d", i) == "true"; i++ {
			request := term.Raw(binary(fmt.Sprintf("term_to_binary(lists:nth(%d, Requests))", i)))
			got := binary(fmt.Sprintf("paxos_kv_entity_fingerprint:of_request(lists:nth(%d, Requests))", i))
			require.Equal(t, []byte(entitykey.Fingerprint(request)), got, "%.100s", term.Format(request))
		}
	})
}
