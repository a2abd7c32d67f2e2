package command

import (
	"bufio"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/cmd/node/config"
	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/parts"
	"github.com/paxoskv/paxoskv/tests/support/ports"
	"github.com/paxoskv/paxoskv/tests/support/spawn"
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
		{line: `delete 'app/a'`, status: 3, errs: `<<"app/a">> (a binary`},
		{line: `pid 'app/a'`, status: 3, errs: `<<"app/a">> (a binary`},
		{line: "get app/a", status: 2, errs: `'<<"app/a">>'`},
		{line: "kv list -o json", status: 2, errs: "only plain text"},
		{line: `put <<"app/a">> 1`, status: 6, out: `<<"50%\n\xFF">>` + "\n", errs: "already had a value"},
		{line: `put <<"app/term">> {a,1} --mutable`, out: "{a,1}\n"},
		{line: `put <<"app/term">> {a,1}`, out: "{a,1}\n", errs: "already had this value"},
		{line: "kv get app/term", status: 1, errs: "another type"},
		{line: "kv set app/term 1", status: 1, errs: "another type"},
		{line: "kv set app/lease 1 --ttl 1h"},
		{line: "kv set app/lease 2", status: 6, errs: "--ttl"},
		{line: "kv set app/id 0"},
		{line: "kv set app/id 0 --permanent", status: 6, errs: "not permanent"},
		{line: "kv delete app/id"},
		{line: "kv set app/id 1 --permanent"},
		{line: "kv set app/id 1 --permanent"},
		{line: "kv set app/id 2", status: 1, errs: "permanent"},
		{line: "kv delete app/id", status: 1, errs: "permanent"},
		{line: "kv delete app/none", status: 3, errs: "not found"},
		{line: "kv delete --prefix none", out: "0\n"},
		{line: "kv commit if-held app/none 1 set app/none 1", status: 3, errs: "is false"},
		{line: "kv commit create app/id 2", status: 6, errs: "is false"},
		{line: "kv set é 1"},
		{line: "kv list --prefix app/ --values", out: "app/a\t\"50%\\n\\xff\"\napp/id\t1\napp/lease\t1\napp/term\t\"\" {a,1}\n"},
		{line: "kv list --prefix app/i --ties --values", out: "app/id\tpermanent\t1\n"},
		{line: "kv list --prefix app/a --ties", out: "app/a\tmutable\n"},
		{line: "kv list --prefix app/ --count", out: "4\n"},
		{line: "kv list --prefix none --count", out: "0\n"},
		{line: "kv list --count --ties", status: 2, errs: "excludes"},
		{line: "lock --text-key app/lease --try -- true", status: 6, errs: "did not run"},
		{line: "lock 'app/lease' -- true", errs: "--text-key"},
		{line: "lock 'app/a' -- true"}, // the text key has no holder
		{line: "put nightly 1 --until +1h", out: "1\n"},
		{line: "lock --text-key nightly -- true", errs: "nightly (an atom)"},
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
		require.Equal(t, step.errs == "", spawn.WithoutRacesOfErgo(errs) == "", "%s: %s", step.line, errs)
	}
}

// startWatch runs kv watch until the test ends, and returns the lines of its output.
func startWatch(t *testing.T, on spawn.Starter, c *cluster.Cluster, args ...string) (*spawn.Process, <-chan string) {
	env := []string{config.EnvOf("cookie") + "=" + c.Cookie(), "HOME=" + t.TempDir(), "ERL_EPMD_PORT=1"}
	p, err := spawn.Start(on, &spawn.Logs{}, cluster.Program(t), append([]string{"kv", "watch", "--timeout", "1m"}, args...), env)
	require.NoError(t, err)
	t.Cleanup(p.Kill)
	lines := make(chan string, 100)
	go func() {
		for s := bufio.NewScanner(p.Out); s.Scan(); {
			lines <- s.Text()
		}
	}()
	return p, lines
}

func TestKVWatchPrintsChangesOfKeyOrPrefix(t *testing.T) {
	parts.Long(t)
	t.Parallel()
	c, nodes := cluster.Start(t, 1, cluster.Setup{Size: 1})
	put := func(key, value any) { cluster.Put(t, nodes[0], key, value) }
	watch := func(args ...string) (expectLines func(...string)) {
		p, lines := startWatch(t, spawn.Main(), c, append([]string{"--at", c.At(1)}, args...)...)
		return func(want ...string) {
			for _, line := range want {
				require.Equal(t, line, expect.Receive(t, line, lines), p.Log())
			}
		}
	}
	cluster.OnFirst(t, c, 0, "", "kv", "set", "app/a", "one")
	ofKey, ofPrefix := watch("app/a"), watch("--prefix", "app/")
	ofKey("chosen\tapp/a\tone", "current\tapp/a")
	ofPrefix("chosen\tapp/a\tone", "current")

	put([]byte("other"), 1)
	put("app/string", 1)
	put([]byte("app/\xff"), 1)
	put([]byte("app/b"), etf.Atom("term"))
	ofPrefix("chosen\tapp/b\t\"\" term")
	cluster.OnFirst(t, c, 0, "", "kv", "set", "app/a", "two\nlines")
	ofKey("chosen\tapp/a\t\"two\\nlines\"")
	ofPrefix("chosen\tapp/a\t\"two\\nlines\"")
	cluster.OnFirst(t, c, 0, "", "kv", "delete", "app/a")
	ofKey("erased\tapp/a")
	ofPrefix("erased\tapp/a")
	require.Contains(t, cluster.OnFirst(t, c, 2, "", "kv", "watch", "app/a", "--prefix", "app/"), "either KEY or --prefix")
}

func TestTokenCommandCreatesTokenThatNodeAccepts(t *testing.T) {
	parts.Long(t)
	t.Parallel()
	line, errs, status := cluster.Command{}.Run(t, "token", "shop", "write:PaxosKV/shop/*")
	require.Zero(t, status, errs)
	secret := strings.TrimSpace(strings.TrimPrefix(errs, "token of shop: "))
	require.NotContains(t, line, secret)
	file, at := filepath.Join(t.TempDir(), "access.txt"), fmt.Sprintf("localhost:%d", ports.Free(t, 1)[0])
	require.NoError(t, os.WriteFile(file, []byte(line), 0o600))
	cluster.New(t, cluster.Setup{Size: 1}).StartShell(1, "--http", at, "--http-access-file", file)
	site := cluster.NewSite(t, "http://user:"+secret+"@"+at)
	site.Says("/v1/kv?prefix=shop/", 200)
	site.Says("/v1/kv?prefix=bank/", 403, "token shop lacks")

	for args, want := range map[string]string{"": "NAME is missing", "shop": "no rights", "shop write:PaxosKV/shop/": "final *", "a:b read:*/*": "the name"} {
		out, errs, status := cluster.Command{}.Run(t, strings.Fields("token "+args)...)
		require.Equal(t, []any{2, ""}, []any{status, out}, args)
		require.Contains(t, errs, want)
	}
}

func TestKVGetPrintsHolderThatIsATerm(t *testing.T) {
	parts.Long(t)
	t.Parallel()
	c, _ := cluster.Start(t, 1, cluster.Setup{Size: 1})
	cluster.OnFirst(t, c, 0, "", "put", ` <<"leader">>`, " 'app@10.0.0.1' ", "--node", "node1@127.0.0.1") // spaces are ignored
	require.Equal(t, "app@10.0.0.1", cluster.OnFirst(t, c, 0, "", "kv", "get", "leader"))
	require.Equal(t, "app@10.0.0.1", cluster.OnFirst(t, c, 0, "", "kv", "get", "leader", "--stale"))
}
