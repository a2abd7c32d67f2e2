package main

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestKVCommandsAtTerminal(t *testing.T) {
	pty, cmd := startAtTerminal(t, "local", "--nodes", "2", "--log-level", "error")
	const prompt = "\r\nnode1@127.0.0.1> "
	require.Regexp(t, `kv set .*kv get `, pty.Expect(prompt))
	for _, step := range [][2]string{
		{"kv set app/mode fast", "ok"},
		{"at 2 kv get app/mode", "fast"},
		{`./node kv set app/config '{"Zoë": "50%"}'`, "ok"},
		{"kv list --prefix app/ --values", "app/config\t{\"Zoë\": \"50%\"}\r\napp/mode\tfast"},
		{`put <<"raw">> <<27,"[2J",255>>`, `<<"\e[2J\xFF">>`},
		{"kv get raw", `"\x1b[2J\xff"`},
		{"kv commit delete app/config set app/mode ''", "ok"},
		{"kv get app/mode", ""},
		{"kv delete app/mode", "ok"},
		{"kv set id 1 --permanent", "ok"},
	} {
		pty.Type(step[0] + "\r")
		_, reply, _ := strings.Cut(pty.Expect(prompt), "\r\n")
		require.Equal(t, step[1], reply, step[0])
	}
	pty.Type("kv get app/mode\r")
	require.Contains(t, pty.Expect(prompt), "\r\nnot found")
	pty.Type("get app/mode\r")
	require.Regexp(t, `not an Erlang term.* <<"app/mode">>.* "app/mode"`, pty.Expect(prompt))
	pty.Answers("kv watch id\r", "\r\nchosen\tid\t1\r\ncurrent\tid")
	pty.Answers("\x03", prompt)
	pty.Type("\x04")
	require.NoError(t, wait(t, cmd))
}

func TestKVCommandsInScriptReplyWithOneLine(t *testing.T) {
	t.Parallel()
	var script, want strings.Builder
	for _, step := range [][2]string{
		{"kv list", "{ok,[]}"},
		{"kv get a", "{error,not_found}"},
		{"kv set a ok", "ok"},
		{"kv get a", `{ok,<<"ok">>}`},
		{"kv list", `{ok,[<<"a">>]}`},
		{`put <<"b">> <<"1\n2">> --until +1h`, `{ok,<<"1\n2">>}`},
		{"kv get b", `{ok,<<"1\n2">>}`},
		{"kv set b 3", "{error,locked}"},
		{"kv set a 3 --permanent", "{error,taken}"},
		{"kv list --values", `{ok,[{<<"a">>,<<"ok">>},{<<"b">>,<<"1\n2">>}]}`},
		{"kv list --prefix a --ties --values", `{ok,[{<<"a">>,<<"mutable">>,<<"ok">>}]}`},
		{"kv list --count", "{ok,2}"},
		{"kv commit if-absent a set c 1", "{error,changed}"},
		{"kv commit if-absent c set c 1", "ok"},
		{"kv delete b", "ok"},
		{"kv delete --prefix c", "{ok,1}"},
	} {
		script.WriteString("-" + step[0] + "\n")
		want.WriteString(step[1] + "\n")
	}
	cmd := program(t, "1", "--size", "1")
	cmd.Stdin = strings.NewReader(script.String())
	out, err := cmd.Output()
	require.NoError(t, err)
	require.Equal(t, want.String(), string(out))
}
