package config_test

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/cmd/node/config"
	"github.com/paxoskv/paxoskv/internal/node/driver"
)

// readNode parses the command line of a node that has one variable, NAME=VALUE.
func readNode(t *testing.T, line, variable string) (c config.Config, err error) {
	t.Helper()
	name, value, _ := strings.Cut(variable, "=")
	t.Setenv(name, value)
	f := flags(&c)
	require.NoError(t, f.Parse(strings.Fields(line)))
	err = c.NodeFromEnv(f)
	return c, err
}

func TestNodeRejectsVariableWithoutEffect(t *testing.T) {
	for _, test := range []struct{ line, variable, cause string }{
		{"", "PAXOSKV_DATA_DIR=", "empty"},
		{"", `PAXOSKV_ALLOW=""`, "empty"},
		{"", "PAXOSKV_NO_BOOTSTRAP= \r", "empty"},
		{"--size 5", "PAXOSKV_SIZE=", "empty"},
		{"--data-dir d1", "PAXOSKV_DATA_DIR=big", "conflicts with --data-dir"},
		{"--discover dns://a@h", "PAXOSKV_DISCOVER=dns://a@other", "conflicts with --discover"},
		{"--standby", "PAXOSKV_STANDBY=no", "conflicts with --standby"},
		{"--allow a@h", "PAXOSKV_ALLOW=a@h,b@h", "conflicts with --allow"},
		{"--allow a@h,b@h", "PAXOSKV_ALLOW=a@h", "conflicts with --allow"},
		{"--cookie SECRET1", "PAXOSKV_COOKIE=SECRET2", "conflicts with --cookie"},
		{"--former-cookie SECRET1", "PAXOSKV_FORMER_COOKIE=SECRET2", "conflicts with --former-cookie"},
		{"--http-token SECRET1", "PAXOSKV_HTTP_TOKEN=SECRET2", "conflicts with --http-token"},
		{"", "PAXOSKV_COOKIE=SECRET\u00e9", "character 7"},
		{"--limits stored=1M", "PAXOSKV_LIMITS=key=1K,stored=2M", "stored is set twice"},
		{"--join a@h:1", "PAXOSKV_JOIN=a@h:2", "a@h the port 2"},
	} {
		_, err := readNode(t, test.line, test.variable)
		name, _, _ := strings.Cut(test.variable, "=")
		require.ErrorIs(t, err, config.ErrUsage, test)
		require.Regexp(t, name+": .*"+test.cause, err.Error())
		require.NotContains(t, err.Error(), "SECRET")
	}
}

func TestNodeAcceptsVariableThatAgreesOrCombines(t *testing.T) {
	for _, test := range []struct{ line, variable, equivalent string }{
		{"--size 5", `PAXOSKV_SIZE="5"`, "--size 5"},
		{"--standby", "PAXOSKV_STANDBY=yes", "--standby"},
		{"--handover-timeout 60s", "PAXOSKV_HANDOVER_TIMEOUT=1m", "--handover-timeout 1m"},
		{"--allow a@h,b@h", "PAXOSKV_ALLOW=b@h a@h", "--allow b@h,a@h"},
		{"--discover dns://a@h", "PAXOSKV_DISCOVER=dns://a@h", "--discover dns://a@h"},
		{"--limits key=1K,stored=1M", "PAXOSKV_LIMITS=stored=1024K,cache=9M", "--limits key=1K,stored=1M,cache=9M"},
		{"--bucket a", "PAXOSKV_BUCKET=b,a", "--bucket a,b"},
		{"--emptiable-bucket a", "PAXOSKV_EMPTIABLE_BUCKET=b", "--emptiable-bucket a,b"},
		{"--join a@h:1", "PAXOSKV_JOIN=b@h:2", "--join a@h:1,b@h:2"},
		{"--port 9100", "PAXOSKV_PORT=tcp://10.0.0.1:9100", "--port 9100"},
	} {
		got, err := readNode(t, test.line, test.variable)
		require.NoError(t, err, test)
		var want config.Config
		require.NoError(t, flags(&want).Parse(strings.Fields(test.equivalent)))
		require.Equal(t, want, got, test)
	}
}

// The resolver of such a URL has a function, so two equal ones are not deeply equal.
func TestNodeAcceptsSameDNSServerInFlagAndVariable(t *testing.T) {
	const url = "dns://127.0.0.1:53/a@h"
	got, err := readNode(t, "--discover "+url, "PAXOSKV_DISCOVER="+url)
	require.NoError(t, err)
	require.NotNil(t, got.Discover)
}

func TestShippedStatefulSetKeepsQuotaFromVariable(t *testing.T) {
	manifest, err := os.ReadFile("../../../deploy/kubernetes/base/statefulset.yaml")
	require.NoError(t, err)
	var line string
	for _, flag := range regexp.MustCompile(`(?m)^ +- (--\S+)`).FindAllSubmatch(manifest, -1) {
		line += " " + string(flag[1])
	}
	c, err := readNode(t, line, "PAXOSKV_LIMITS=stored=600M")
	require.NoError(t, err)
	require.Equal(t, driver.Limits{UnderWay: 48 << 20, Subscriptions: 64 << 20, Stored: 600 << 20}, c.Limits)
}

func TestClientRejectsEmptySecurityVariable(t *testing.T) {
	for _, name := range []string{"PAXOSKV_COOKIE", "PAXOSKV_FORMER_COOKIE", "PAXOSKV_TLS_CERT", "PAXOSKV_TLS_KEY", "PAXOSKV_TLS_CA"} {
		t.Setenv(name, "")
		err := config.FromEnv(flags(new(config.Config)))
		require.ErrorIs(t, err, config.ErrUsage)
		require.ErrorContains(t, err, name+": it is empty")
	}
}

func TestCheckNamesRejectsOnlyMisspellings(t *testing.T) {
	known := []string{"data-dir", "limits", "port", "at"}
	for variable, advice := range map[string]string{
		"PAXOSKV_DATADIR=/data": "PAXOSKV_DATA_DIR;", "PAXOS_KV_DATA_DIR=/data": "PAXOSKV_DATA_DIR;", "PAXOSKV_LIMIT=": "PAXOSKV_LIMITS;",
		"PAXOSKV_STOP_ON_ERROR=true": "remove this option",
	} {
		err := config.CheckNames([]string{variable}, known)
		require.ErrorIs(t, err, config.ErrUsage, variable)
		require.ErrorContains(t, err, advice)
	}
	environment := []string{"PAXOSKV=/opt/paxoskv/node", "PAXOSKV_AT=", "PAXOSKV_VERSION=1", "PAXOSKV_LOCK_TOKEN=7", "PAXOSKV_BINARY=node"}
	for _, service := range []string{"PAXOSKV", "PAXOSKV_HTTP", "PAXOSKV_DATA_DIR"} {
		for _, rest := range []string{"_PORT=tcp://10.0.0.1:9100", "_SERVICE_HOST=10.0.0.1", "_SERVICE_PORT=9100", "_SERVICE_PORT_KV=9100",
			"_PORT_9100_TCP=tcp://10.0.0.1:9100", "_PORT_9100_TCP_ADDR=10.0.0.1", "_PORT_9100_TCP_PORT=9100", "_PORT_53_UDP_PROTO=udp"} {
			environment = append(environment, service+rest)
		}
	}
	require.NoError(t, config.CheckNames(environment, known))
}
