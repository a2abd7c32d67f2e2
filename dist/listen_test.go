package dist

import (
	"net"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/base/neterr"
)

// Any other name for loopback means loopback only.
func TestOnlyOwnHostNameMeansAllInterfaces(t *testing.T) {
	own, err := os.Hostname()
	require.NoError(t, err)
	for _, c := range []struct {
		host   string
		places []string
		want   bool
	}{
		{"db1", []string{"127.0.1.1"}, true},
		{"db1.example", []string{"127.0.1.1", "::1"}, true},
		{"db1", []string{"127.0.1.1", "10.0.0.1"}, false},
		{strings.ToUpper(own), []string{"127.0.0.1"}, true},
		{own + ".example", []string{"127.0.0.1"}, true},
		{"not-" + own, []string{"127.0.0.1"}, false},
		{"localhost", []string{"127.0.1.1"}, false},
		{"LOCALHOST.", []string{"127.0.0.1", "::1"}, false},
		{"kv.localhost", []string{"127.0.1.1"}, false},
		{"127.0.1.1", []string{"127.0.1.1"}, false},
		{"127.0.0.1", []string{"127.0.0.1"}, false},
	} {
		require.Equal(t, c.want, standsForMachine(c.host, c.places), "%s %v", c.host, c.places)
	}
}

func TestListenUsesOnePortOnAllLocalAddresses(t *testing.T) {
	l, err := listenAll([]string{"127.0.0.2", "192.0.2.99", "127.0.0.3"}, "0")
	require.NoError(t, err)
	defer l.Close()
	_, port, err := net.SplitHostPort(l.Addr().String())
	require.NoError(t, err)
	for i, host := range []string{"127.0.0.2", "127.0.0.3"} {
		conn, err := net.Dial("tcp", net.JoinHostPort(host, port))
		require.NoError(t, err)
		defer conn.Close()
		came, err := l[i].Accept()
		require.NoError(t, err)
		require.Equal(t, conn.RemoteAddr().String(), came.LocalAddr().String())
		came.Close()
	}
	_, err = listenAll([]string{"127.0.0.4", "127.0.0.3"}, port)
	require.ErrorContains(t, err, "in use")
	require.NoError(t, l.Close())
	again, err := listenAll([]string{"127.0.0.4", "127.0.0.3"}, port)
	require.NoError(t, err, "nothing is left open")
	require.NoError(t, again.Close())
	_, err = listenAll([]string{"192.0.2.99"}, "0")
	require.True(t, neterr.AddrUnavailable.Matches(err))
}

func TestEPMDPortDefaultsToErlangs(t *testing.T) {
	t.Setenv("ERL_EPMD_PORT", "4711")
	o, err := Options{Cookie: "x"}.withDefaults()
	require.NoError(t, err)
	require.EqualValues(t, 4711, o.EPMD.Port)
	o, err = Options{Cookie: "x", EPMD: EPMD{Port: 4712}}.withDefaults()
	require.NoError(t, err)
	require.EqualValues(t, 4712, o.EPMD.Port)
}
