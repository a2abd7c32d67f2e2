package nodes

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/certs"
	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

// TestSecretsRotateWithoutDowntime follows the manual on three nodes without disks: the cookie is
// changed in two rounds of restarts. Between them the certificates and their authority are
// replaced, and the nodes of the second round connect with those. Puts go on all the time.
func TestSecretsRotateWithoutDowntime(t *testing.T) {
	parts.Long(t)
	t.Parallel()
	former, next := certs.New(t), certs.New(t)
	dirs := make(map[int]string)
	tls := func(number int) []string {
		in := func(file string) string { return filepath.Join(dirs[number], file) }
		return []string{"--tls-cert", in("cert.pem"), "--tls-key", in("key.pem"), "--tls-ca", in("ca.pem")}
	}
	trust := func(number int, text []byte) {
		require.NoError(t, os.WriteFile(filepath.Join(dirs[number], "ca.pem"), text, 0o600))
	}
	for number := range 5 { // 0 is for commands with new certificates, and 4 for those with old ones
		dirs[number] = former.Issue(t.TempDir(), former)
	}
	c := cluster.New(t, cluster.Setup{})
	well := func(cookie string, certificates int, at int) bool {
		_, _, status := cluster.Doctor(t, nil, c, cookie, append(tls(certificates), c.At(at))...)
		return status == 0
	}
	var nodes []*cluster.Shell
	for number := 1; number <= 3; number++ {
		nodes = append(nodes, c.StartShell(number, tls(number)...))
	}
	for _, s := range nodes {
		s.Expect("cluster", cluster.ClusterLine(3, 1, 2, 3))
	}
	p := cluster.StartPutting(t, nodes...)
	restart := func(number int, flags ...string) {
		p.Replace(number, func() *cluster.Shell {
			s := c.StartShell(number, append(tls(number), flags...)...)
			s.Expect("doctor", `{ok,["all is well: 3 nodes, a quorum of 3 seats"]}`)
			return s
		})
	}

	for number := 1; number <= 3; number++ {
		restart(number, "--cookie", "new", "--former-cookie", c.Cookie())
		require.True(t, well(c.Cookie(), 0, number), "commands still have the former cookie")
	}
	require.True(t, well("new", 0, 1))

	ofNext, err := os.ReadFile(filepath.Join(next.Issue(t.TempDir(), next), "ca.pem"))
	require.NoError(t, err)
	ofFormer, err := os.ReadFile(filepath.Join(dirs[4], "ca.pem"))
	require.NoError(t, err)
	both := append(ofFormer, ofNext...)
	for _, step := range []func(number int){
		func(number int) { trust(number, both) },
		func(number int) { next.Issue(dirs[number], next); trust(number, both) },
		func(number int) { trust(number, ofNext) },
	} {
		for number := range 4 {
			step(number)
		}
		require.True(t, well("new", 0, 2))
	}
	require.False(t, well("new", 4, 2), "the former authority is not trusted any more")

	for number := 1; number <= 3; number++ {
		restart(number, "--cookie", "new")
		require.True(t, well("new", 0, number))
	}
	require.False(t, well(c.Cookie(), 0, 1), "the former cookie is not taken any more")

	p.End()
	p.Check(p.Nodes[1], p.Nodes[2], p.Nodes[3])
}
