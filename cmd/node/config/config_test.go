package config_test

import (
	"fmt"
	"log/slog"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/spf13/pflag"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/cmd/node/config"
	"github.com/paxoskv/paxoskv/internal/node/driver"
)

func flags(c *config.Config) *pflag.FlagSet {
	f := pflag.NewFlagSet("node", pflag.ContinueOnError)
	c.Connections(f)
	c.EveryNode(f)
	c.OneNode(f)
	c.SeveralNodes(f)
	return f
}

// read parses a command line with all flags defined.
func read(line string) (c config.Config, err error) {
	f := flags(&c)
	if err = f.Parse(strings.Fields(line)); err == nil {
		if err = config.FromEnv(f); err == nil {
			err = c.Check()
		}
	}
	return c, err
}

func parse(t *testing.T, line string) config.Config {
	t.Helper()
	c, err := read(line)
	require.NoError(t, err, line)
	return c
}

func TestFlagsSetConfigFields(t *testing.T) {
	for line, change := range map[string]func(*config.Config){
		"":                                  func(*config.Config) {},
		"--size 5 --no-shell --nodes=7":     func(c *config.Config) { c.Size, c.NoShell, c.Nodes = 5, true, 7 },
		"--cookie SECRET --host db-1.ln":    func(c *config.Config) { c.Cookie, c.Host = "SECRET", "db-1.ln" },
		"--bucket a,b --bucket b,c":         func(c *config.Config) { c.Buckets = []string{"a", "b", "c"} },
		"--emptiable-bucket a,b":            func(c *config.Config) { c.Emptiable = []string{"a", "b"} },
		"--listen :9100":                    func(c *config.Config) { c.Port = 9100 },
		`--listen "[::1]:9100" --port 9100`: func(c *config.Config) { c.Listen, c.Port = "::1", 9100 },
		"--http localhost:":                 func(c *config.Config) { c.Web.Addr = "localhost:" },
		"--listen [::]":                     func(c *config.Config) { c.Listen = "::" },
		"--data-dir /data/1":                func(c *config.Config) { c.DataDir = "/data/1" },
		"--allow-file /etc/allow":           func(c *config.Config) { c.AllowFile = "/etc/allow" },
		"--scrub-interval 1d":               func(c *config.Config) { c.ScrubInterval = 24 * time.Hour },
		"--handover-timeout 1m":             func(c *config.Config) { c.HandoverTimeout = time.Minute },
		"--log-level debug":                 func(c *config.Config) { c.LogLevel = slog.LevelDebug },
		"--limits key=4096,value=64K,learned=1G": func(c *config.Config) {
			c.Limits = driver.Limits{Key: 4096, Value: 64 << 10, Learned: 1 << 30}
		},
		"--limits ties=7,under-way=32M,outbox=9M": func(c *config.Config) {
			c.Limits = driver.Limits{Ties: 7, UnderWay: 32 << 20, Outbox: 9 << 20}
		},
		"--join a@h,b@h --connect c@h":        func(c *config.Config) { c.Join = []string{"a@h", "b@h", "c@h"} },
		"--join a@h:7":                        func(c *config.Config) { c.Join, c.Ports = []string{"a@h"}, map[string]int{"a@h": 7} },
		"--allow a@h,b*@h,*@i":                func(c *config.Config) { c.Allow = []string{"a@h", "b*@h", "*@i"} },
		"--standby":                           func(c *config.Config) { c.Standby = true },
		"--no-seat":                           func(c *config.Config) { c.NoSeat = true },
		"--tls-cert c --tls-key k --tls-ca a": func(c *config.Config) { c.TLS = config.TLS{Cert: "c", Key: "k", CA: "a"} },
		"--http :80 --http-token t --pprof":   func(c *config.Config) { c.Web = config.Web{Addr: ":80", Token: "t", Pprof: true} },
		"--port 2 --routes a@h:1,b@i:2": func(c *config.Config) {
			c.Routed, c.Port, c.Ports = true, 2, map[string]int{"a@h": 1, "b@i": 2}
		},
	} {
		want := config.Config{Host: "127.0.0.1", Ports: map[string]int{}, Size: 3, Nodes: 3, HandoverTimeout: driver.DefaultHandoverTimeout,
			ScrubInterval: driver.DefaultScrubInterval}
		change(&want)
		require.Equal(t, want, parse(t, line), line)
	}
}

// Environment files may leave quotes, spaces and line endings around a value.
func TestFlagValuesTolerateQuotesAndWhitespace(t *testing.T) {
	for flag, values := range map[string][]string{
		"join": {"a@h,b@h:7", "a@h, b@h:7,", `"a@h","b@h:7"`, "a@h b@h:7\r\n"}, "allow": {"a@h,b*@h", " a@h , b*@h ", "'a@h,b*@h'"},
		"limits": {"key=1048576,value=2097152", "key=1M, value=2MB", "Key=1MiB,value=2m,", "key = 1 MB value = 2 MB",
			"key=1048576 value =2097152 B", "key=1024 Ki,value=0.001953125 GiB"}, "size": {"5", " 5\r", `"5"`},
		"log-level": {"warn", "WARN", "Warning", `"warn"`}, "http": {"localhost:80", "localhost:80\r\n", `"localhost:80"`},
		"host": {"a.example", `"a.example"`, "a.example "}, "data-dir": {"/none/kv", `"/none/kv"`, " /none/kv\r"}, "tls-ca": {"/none/ca.pem", "'/none/ca.pem'"},
		"discover": {"epmd://kv@10.0.0.1,10.0.0.2", `"epmd://kv@10.0.0.1, 10.0.0.2,"`, "EPMD://kv@10.0.0.1,10.0.0.2\r"},
		"pprof":    {"true", `"true"`, "TRUE\r", "yes", "on"}, "cookie": {"SECRET", "SECRET\r\n", "SECRET\n"},
	} {
		var want config.Config
		for i, value := range values {
			t.Setenv(config.EnvOf(flag), value)
			var c config.Config
			f := flags(&c)
			require.NoError(t, config.FromEnv(f), value)
			if i == 0 {
				want = c
			}
			require.Equal(t, want, c, "%s=%q", flag, value)
		}
		require.NotEqual(t, parse(t, ""), want, flag)
	}
}

// An older version may have created a data directory with quotes in its name.
func TestExistingPathIsUsedVerbatim(t *testing.T) {
	t.Chdir(t.TempDir())
	t.Setenv("HOME", "/home/me")
	for _, name := range []string{`"data"`, "data\r", "~/data"} {
		t.Setenv("PAXOSKV_DATA_DIR", name)
		require.Contains(t, []string{"data", "/home/me/data"}, parse(t, "").DataDir)
		require.NoError(t, os.MkdirAll(name, 0o700))
		t.Setenv("PAXOSKV_DATA_DIR", name)
		require.Equal(t, name, parse(t, "").DataDir)
	}
}

func TestDoubtsSuggestsClosestVariable(t *testing.T) {
	known := []string{"data-dir", "host", "port", "log-level", "tls-cert", "at", "nodes"}
	for variable, nearest := range map[string]string{"PAXOSKV_DATADIR=/data": "DATA_DIR", "PAXOSKV_DATA-DIR=": "DATA_DIR", "paxoskv_host=h": "HOST",
		"\ufeffPAXOSKV_HOST=h": "HOST", "PAXOS_KV_PORT=1": "PORT", "PAXOSKV_LOGLEVL=x": "LOG_LEVEL", "PAXOSKV_TLS_CERTIFICATE=x": "TLS_CERT", "PAXOSKV_NDOES=3": "NODES"} {
		lines := config.Doubts([]string{"PATH=/bin", variable, "PAXOSKV_HOST=h"}, known)
		require.Len(t, lines, 1, variable)
		require.Regexp(t, "closest.* PAXOSKV_"+nearest, lines[0], variable)
	}
	require.Empty(t, config.Doubts([]string{"MY_PAXOSKV_X=1", "PAXOSKV_VERSION=1.2", "PAXOSKV_SERVICE_HOST=10.0.0.1", "PAXOSKV_SERVICE_PORT_KV=1",
		"PAXOSKV_PORT=tcp://10.0.0.1:9100", "PAXOSKV_PORT_9100_TCP_ADDR=10.0.0.1", "PAXOSKV_WEB_PORT=tcp://10.0.0.1:80"}, known))

	t.Setenv("ERL_EPMD_PORT", "43x")
	lines := config.Doubts([]string{"ERL_EPMD_PORT=43x"}, known)
	require.Len(t, lines, 1)
	require.Regexp(t, "ERL_EPMD_PORT=43x.* 4369", lines[0])
	t.Setenv("ERL_EPMD_PORT", "4370\r")
	require.Empty(t, config.Doubts([]string{"ERL_EPMD_PORT=4370\r"}, known))

	t.Setenv("PAXOSKV_PORT", "tcp://10.0.0.1:9100") // by Kubernetes, for a service called paxoskv
	require.Zero(t, parse(t, "").Port)
}

func TestInvalidFlagsAreRejected(t *testing.T) {
	for line, want := range map[string]string{
		"--size x":                             "from 1 to 99",
		"--size 0":                             "from 1 to 99",
		"--size 100":                           "from 1 to 99",
		"--nodes 10":                           "from 1 to 9",
		"--port 65536":                         "from 0 to 65535",
		"--listen 9100":                        "write :9100",
		"--listen=":                            "not an address",
		"--listen :9100 --port 9200":           "different ports",
		"--port 9200 --listen h:9100":          "different ports",
		"--host=":                              "not a host",
		"--host a@b":                           "not a host",
		"--host a:1":                           "not a host",
		"--join=":                              "it is empty",
		"--allow=,":                            "it is empty",
		"--join a":                             `"a".*not a node.*node2@`,
		"--join a@b@c":                         `"a@b@c".*not a node`,
		"--join @h":                            `"@h".*not a node`,
		"--join a@h:x":                         `"a@h:x".*invalid port`,
		"--allow a@h,b":                        `"b".*not a node.*node\*@`,
		"--allow a*b@h":                        `"a\*b@h".*not a node`,
		"--allow a@*":                          `"a@\*".*not a node`,
		"--standby --no-seat":                  "--standby.*--no-seat",
		"--tls-cert c":                         "--tls-key.*--tls-ca.*together",
		"--tls-cert c --tls-key k":             "--tls-key.*--tls-ca.*together",
		"--data-dir=":                          "it is empty",
		"--tls-cert= --tls-key= --tls-ca=":     "it is empty",
		"--http-tls-cert= --http-tls-key=":     "it is empty",
		"--http-token=":                        "it is empty",
		"--http-write-token=''":                "it is empty",
		"--http-access-file=":                  "it is empty",
		"--allow-file=":                        "it is empty",
		"--former-cookie=":                     "it is empty",
		"--bucket=":                            "it is empty",
		"--bucket " + strings.Repeat("b", 246): "bucket name.*1 to 245",
		"--log-level loud":                     "debug.*info.*warn.*error",
		"--log-level=":                         "not one of",
		"--log-level info+1":                   "not one of",
		"--cookie=":                            "1 to 255.*ASCII",
		"--cookie caf\u00e9":                   "1 to 255.*ASCII",
		"--limits=":                            "it is empty",
		"--limits keys=1":                      `"keys=1".*NAME=SIZE.*key, value, ties, under-way, learned, outbox`,
		"--limits key":                         `limit key: "".*not a size`,
		"--limits key=0":                       `"0".*least 1`,
		"--limits key=-1":                      `"-1".*not a size`,
		"--limits key=1M,stored=1X":            `limit stored: "1X".*unknown unit`,
		"--limits stored=8E":                   `"8E".*too large`,
		"--limits key=1.5Gi":                   "limit key is 1610612736.*maximum message size",
		"--limits ties=1M":                     "fit into a message.*ties",
		"--limits value=1G,under-way=2G":       "maximum message size",
		"--limits under-way=1":                 "in flight.* 1 bytes.*one put",
		"--routes a@h:0":                       `"a@h:0".*invalid port.*1 to 65535`,
		"--routes a:1":                         `"a:1".*not a node`,
	} {
		_, err := read(line)
		require.Error(t, err, line)
		require.Regexp(t, want, err.Error(), line)
	}
}

func TestNodeParsesNumbersNamesAndPorts(t *testing.T) {
	c := parse(t, "--host h")
	for text, want := range map[string]string{"2": "node2@h", "a@b:7": "a@b", "3:9": "node3@h", "a@b": "a@b"} {
		name, err := c.Node(text)
		require.NoError(t, err)
		require.Equal(t, want, name)
	}
	require.Equal(t, map[string]int{"a@b": 7, "node3@h": 9}, c.Ports)
	for _, wrong := range []string{"", "a", "1000", "01", "-1", "1:0", "a@b:x", "a@b:", ":1"} {
		_, err := c.Node(wrong)
		require.Error(t, err, wrong)
	}
}

// The variables are also unset, so that child processes do not inherit them.
func TestEnvironmentSetsMissingFlags(t *testing.T) {
	t.Setenv(config.EnvOf("cookie"), "FROMENV")
	t.Setenv("PAXOSKV_DATA_DIR", "/data")
	t.Setenv("PAXOSKV_SIZE", "")
	c := parse(t, "")
	require.Equal(t, "FROMENV", c.Cookie)
	require.Equal(t, "/data", c.DataDir)
	require.Equal(t, 3, c.Size)
	require.Empty(t, parse(t, "").Cookie)

	t.Setenv(config.EnvOf("cookie"), "FROMENV")
	require.Equal(t, "FLAG", parse(t, "--cookie FLAG").Cookie)

	t.Setenv("PAXOSKV_FORMER_COOKIE", "one\nand two\n")
	c = parse(t, "")
	require.Equal(t, []string{"one", "and two"}, c.FormerCookies)
	t.Setenv("PAXOSKV_FORMER_COOKIE", "one\n\n")
	_, err := read("")
	require.ErrorContains(t, err, "PAXOSKV_FORMER_COOKIE")
	require.NoError(t, os.Unsetenv("PAXOSKV_FORMER_COOKIE"))

	t.Setenv(config.EnvOf("cookie"), "caf\u00e9")
	_, err = read("")
	require.ErrorIs(t, err, config.ErrUsage)
	require.ErrorContains(t, err, config.EnvOf("cookie"))
}

// In every pair, at least one node dials the other. A launcher's nodes dial only lower numbers.
func TestNumberedDerivesNameAndPeers(t *testing.T) {
	c := parse(t, "--join db@h")
	for a := range 20 {
		require.Equal(t, fmt.Sprintf("node%d@127.0.0.1", a), c.Numbered(a).Name)
		require.Contains(t, c.Numbered(a).Join, "db@h")
		for b := range a {
			require.Contains(t, c.Numbered(a).Join, c.NameOf(b))
		}
	}
	require.Contains(t, c.Numbered(1).Join, c.NameOf(2))
	require.Equal(t, []string{"node1@127.0.0.1"},
		parse(t, "--routes node1@127.0.0.1:1,node2@127.0.0.1:2,node3@127.0.0.1:3").Numbered(2).Join)
}

func TestLauncherNodesInheritConfig(t *testing.T) {
	c := parse(t, "--nodes 2 --cookie SECRET --limits key=1K --data-dir d --tls-cert c\xff --tls-key k --tls-ca a --discover epmd://a@127.0.0.1")
	c.Ports = map[string]int{"node1@127.0.0.1": 20001, "node2@127.0.0.1": 20002, "node3@127.0.0.1": 20003}
	c.Web.Nodes = []string{":8080", ":8081", ":8082"}
	for n := 1; n <= 3; n++ {
		env := c.OfLauncher(n).Env()
		name, value, _ := strings.Cut(env[len(env)-1], "=")
		t.Setenv(name, value)
		node := parse(t, "--listen 0.0.0.0 --no-epmd --allow a@h --discover dns://kv@other.example") // as from variables for another node
		require.NoError(t, node.Inherit())
		require.Empty(t, os.Getenv(name), "it is not passed on")
		want := c
		want.Child, want.Routed, want.Discover, want.Join = true, true, nil, []string{"node1@127.0.0.1", "node2@127.0.0.1"}
		want.Port, want.Web.Addr, want.DataDir = 20000+n, c.Web.Nodes[n-1], "d/"+c.NameOf(n)
		require.Equal(t, want, node)
		require.Subset(t, node.Numbered(n).Join, want.Join, "they connect to each other, and a later one connects to them")
	}
}
