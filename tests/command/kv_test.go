package command

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

func TestKVCommandsUseTextKeys(t *testing.T) {
	parts.Long(t)
	t.Parallel()
	c, _ := cluster.Start(t, 1, cluster.Setup{Size: 1})
	for _, step := range []struct {
		line, stdin string
		status      int
		out, errs   string
	}{
		{line: "kv get app/a", status: 3, errs: "not found"},
		{line: "kv set app/a [80,90,100]"},
		{line: "kv get app/a", out: "[80,90,100]"},
		{line: "kv set app/a -", stdin: "50%\n\xff"},
		{line: "kv get app/a", out: "50%\n\xff"},
		{line: `get "app/a"`, status: 3, errs: `<<"app/a">> (a binary`},
		{line: `put <<"app/a">> 1`, status: 6, out: `<<"50%\n\xFF">>` + "\n", errs: "already had a value"},
		{line: `put <<"app/term">> {a,1} --mutable`, out: "{a,1}\n"},
		{line: "kv get app/term", status: 1, errs: "another type"},
		{line: "kv set app/term 1", status: 1, errs: "another type"},
		{line: "kv set app/lease 1 --ttl 1h"},
		{line: "kv set app/lease 2", status: 6, errs: "--ttl"},
		{line: "kv set app/id 0"},
		{line: "kv set app/id 0 --permanent", status: 6, errs: "not permanent"},
		{line: "kv delete app/id"},
		{line: "kv set app/id 1 --permanent"},
		{line: "kv set app/id 2", status: 1, errs: "permanent"},
		{line: "kv set é 1"},
		{line: "kv list --prefix app/ --values", out: "app/a\t\"50%\\n\\xff\"\napp/id\t1\napp/lease\t1\napp/term\t\"\" {a,1}\n"},
		{line: "lock --text-key app/lease --try -- true", status: 6, errs: "did not run"},
		{line: "kv delete", status: 2, errs: "either KEY or --prefix"},
		{line: "kv delete --prefix=", status: 2, errs: "not empty"},
		{line: "kv delete --prefix app/", out: "2\n", errs: "kept 2 keys"},
		{line: "kv list", out: "app/id\napp/lease\né\n"},
	} {
		line, job, _ := strings.Cut(step.line, " -- ")
		args := strings.Fields(line + " --timeout 1m --at " + c.At(1) + " " + job)
		out, errs, status := cluster.Command{Cookie: c.Cookie(), Input: step.stdin}.Run(t, args...)
		require.Equal(t, []any{step.status, step.out}, []any{status, out}, "%s: %s", step.line, errs)
		require.Contains(t, errs, step.errs, step.line)
	}
}
