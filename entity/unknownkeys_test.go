package entity_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/entity"
	"github.com/paxoskv/paxoskv/term"
)

type delivery struct {
	Amount int `etf:"amount"`
	Items  []struct {
		Name string `etf:"name"`
	} `etf:"items"`
	Labels map[string]int `etf:"labels"`
}

func TestUnknownKeysOfRequestsAreLoggedOnce(t *testing.T) {
	t.Parallel()
	n := newNotes(t)
	n.kind.Repeatable = true
	amount := func(_ *note, _ *entity.Context, d delivery) (int, error) { return d.Amount, nil }
	// Another Type stands for callers whose requests have other types.
	callers := &entity.Type[note]{Kind: n.kind.Kind, Repeatable: true}
	methods := make(map[etf.Atom]entity.Method[any, int])
	for _, name := range []etf.Atom{"deliver", "refund", "flood"} {
		entity.Handle(n.kind, name, amount)
		methods[name] = entity.Handle(callers, name, func(*note, *entity.Context, any) (int, error) { return 0, nil })
	}
	n.startCluster()
	parse := func(text string) term.Raw {
		request, err := term.ParseStrictRaw(text)
		require.NoError(t, err)
		return request
	}
	call := func(name etf.Atom, id, request string) int {
		reply, err := methods[name](n.ctx, n.on, id, parse(request))
		require.NoError(t, err)
		return reply
	}
	lines := func(text string) int { return strings.Count(n.log.String(), text) }

	require.Equal(t, 5, call("deliver", "a", `#{'__struct__' => 'Elixir.Delivery', <<"amount">> => 5, labels => #{any => 1}}`))
	for _, id := range []string{"a", "a", "b"} {
		require.Zero(t, call("deliver", id, `#{amout => 5, items => [#{nme => a}, #{nme => b}]}`))
	}
	call("refund", "a", `#{amout => 5}`)
	call("refund", "a", `#{<<"two\nlines">> => 1, {no, text} => 2, <<"`+strings.Repeat("x", 1000)+`">> => 3}`)
	require.NoError(t, methods["deliver"].Cast(n.ctx, n.on, "a", parse(`#{of_cast => 1}`)))
	_, err := methods["deliver"].Once(n.ctx, n.on, "a", parse(`#{of_keyed_call => 1}`))
	require.NoError(t, err)
	message := parse(`#{of_message => 1}`)
	require.NoError(t, n.do(func(_ *note, c *entity.Context) error {
		methods["deliver"].Post(c, "b", message)
		return nil
	}))
	want := []string{"deliver key=amout type=entity_test.delivery", "deliver key=nme ", "refund key=amout ", `refund key="two\nlines" `,
		"refund key={no,text} ", "refund key=" + strings.Repeat("x", 100) + " ", "deliver key=of_cast ", "deliver key=of_keyed_call ", "deliver key=of_message "}
	for _, line := range want {
		n.log.await(t, "request="+line)
	}
	require.Equal(t, len(want), lines("has an unknown key"))

	for round := range 2 {
		var pairs []string
		for i := range 200 {
			pairs = append(pairs, fmt.Sprintf("key_%d_%d => 1", round, i))
		}
		call("flood", "a", "#{"+strings.Join(pairs, ",")+"}")
	}
	call("deliver", "a", `#{after_flood => 1}`)
	n.log.await(t, "key=after_flood")
	require.Equal(t, 32, lines("request=flood key="))
	require.Equal(t, 1, lines("further unknown keys"))
}
