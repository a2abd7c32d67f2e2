package command

import (
	"crypto/tls"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/certs"
	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/parts"
	"github.com/paxoskv/paxoskv/tests/support/ports"
	"github.com/paxoskv/paxoskv/tests/support/spawn"
)

// The command stays connected to its node, which loses only the other members.
func TestWatchLeavesNodeWithoutQuorum(t *testing.T) {
	parts.Need(t, parts.Network)
	t.Parallel()
	n := cluster.StartNetwork(t, 4, 2*time.Second)
	p, lines := startWatch(t, n.Machine(3).In, n.Cluster, "--at", strings.Join(cluster.Addresses(n.Cluster, 1, 2, 3), ","))
	require.Equal(t, "current", expect.Receive(t, "the first event", lines), p.Log())
	n.Alone(0, true, 1, 2)
	_, _, err := cluster.Settle(n.Nodes[1], []byte("new"), []byte("instance"))
	require.NoError(t, err)
	var seen []string
	for line := ""; line != "chosen\tnew\tinstance"; seen = append(seen, line) {
		line = expect.Receive(t, fmt.Sprint("the change after ", seen), lines)
	}
	require.Contains(t, seen, "missed")
}

// A node without TLS in its cluster serves HTTPS on loopback, with a mistake in its access file.
func TestDoctorSeesBudgetsRightsAndHTTPSCertificate(t *testing.T) {
	parts.Long(t)
	t.Parallel()
	authority := certs.New(t)
	dir := authority.IssueFor(t.TempDir(), authority, "127.0.0.1", time.Now().Add(50*time.Hour))
	cert, key, accessFile := filepath.Join(dir, "cert.pem"), filepath.Join(dir, "key.pem"), filepath.Join(dir, "access.txt")
	line, errs, _ := cluster.Command{}.Run(t, "token", "shop", "read:*/*", "write:shop/*")
	require.NoError(t, os.WriteFile(accessFile, []byte(line), 0o600))
	_, usage, status := cluster.Command{}.Run(t, "1", "--http-tls-cert", cert)
	require.Equal(t, 2, status)
	require.Contains(t, usage, "must be used together")

	c, address := cluster.New(t, cluster.Setup{Size: 1}), fmt.Sprintf("127.0.0.1:%d", ports.One(t))
	node := c.StartShell(1, "--http", address, "--http-access-file", accessFile, "--http-tls-cert", cert, "--http-tls-key", key)
	expect.Logged(t, node, "https://"+address)
	client := &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: authority.Pool()}}}
	get := func(path string) *http.Response {
		got, err := client.Get("https://shop:" + strings.TrimSpace(strings.TrimPrefix(errs, "token of shop: ")) + "@" + address + path)
		require.NoError(t, err)
		t.Cleanup(func() { got.Body.Close() })
		return got
	}
	for get("/live").StatusCode == http.StatusOK {
	}
	expect.Logged(t, node, "right names a bucket")
	findings, _, status := cluster.Doctor(t, spawn.Main(), c, c.Cookie(), c.At(1))
	require.Equal(t, 1, status)
	for _, want := range []string{
		"budget for pages.*" + cluster.Name(1) + ".*refused 1 request.*token shop.* 100 %",
		`token shop.*right.*bucket "shop"`, "certificate HTTPS 127.0.0.1.*" + cluster.Name(1) + ".*expires in 2 days",
	} {
		require.Regexp(t, want, strings.Join(findings, "\n"))
	}
	_, waiting, status := cluster.Command{Cookie: c.Cookie()}.Run(t, "doctor", "--wait", c.At(1))
	require.Zero(t, status, "none of them delays a restart: %s", waiting)

	require.NoError(t, os.WriteFile(key, []byte("mistyped"), 0o600))
	expect.Eventually(t, "the rejected file", func() bool {
		metrics, err := io.ReadAll(get("/metrics").Body)
		require.NoError(t, err)
		return strings.Contains(string(metrics), `paxoskv_file_rejected{file="https"} 1`)
	})
	expect.Logged(t, node, "cannot reload certificates")
}
