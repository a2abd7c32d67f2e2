package command

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/certs"
	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/parts"
	"github.com/paxoskv/paxoskv/tests/support/ports"
)

// The doctor starts immediately after the edit, usually before the node has read the file again.
func TestRejectedFileBlocksRestartUntilCorrected(t *testing.T) {
	t.Parallel()
	parts.Long(t)
	for kind, file := range map[string]struct{ name, finding string }{
		"access": {"access.txt", "access file"},
		"allow":  {"allow.txt", "allow list"},
		"tls":    {"key.pem", "TLS files"},
	} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			authority := certs.New(t)
			dir := authority.Issue(t.TempDir(), authority)
			line, errs, _ := cluster.Command{}.Run(t, "token", "metrics", "read:*/*")
			secret := strings.TrimSpace(strings.TrimPrefix(errs, "token of metrics: "))
			accessFile, allowFile := filepath.Join(dir, "access.txt"), filepath.Join(dir, "allow.txt")
			require.NoError(t, os.WriteFile(accessFile, []byte(line), 0o600))
			require.NoError(t, os.WriteFile(allowFile, []byte("*@127.0.0.1\n"), 0o600))

			c := cluster.New(t, cluster.Setup{Size: 1})
			address := fmt.Sprintf("localhost:%d", ports.Free(t, 1)[0])
			node := c.StartShell(1, append(tlsFlags(dir),
				"--http", address, "--http-access-file", accessFile, "--allow-file", allowFile)...)
			expect.Logged(t, node, "HTTP is not encrypted")
			site := cluster.NewSite(t, "http://user:"+secret+"@"+address)
			metric := fmt.Sprintf("paxoskv_file_rejected{file=%q} ", kind)
			site.Says("/readyz", http.StatusOK)
			site.Says("/metrics", http.StatusOK, metric+"0")

			path := filepath.Join(dir, file.name)
			valid, err := os.ReadFile(path)
			require.NoError(t, err)
			mistyped := []byte("mistyped\n")
			if kind != "tls" {
				mistyped = append(mistyped, valid...) // the valid lines keep admitting the test
			}
			require.NoError(t, os.WriteFile(path, mistyped, 0o600))
			doctor := c.Run([]string{"PAXOSKV_COOKIE=" + c.Cookie(), "HOME=" + t.TempDir(), "ERL_EPMD_PORT=1"},
				append(tlsFlags(authority.Issue(t.TempDir(), authority)), "doctor", "--wait", c.At(1))...)
			expect.Logged(t, doctor, "rejected its "+file.finding)
			require.Regexp(t, "waiting: "+cluster.Name(1)+".*"+file.finding, doctor.Log())
			require.Contains(t, doctor.Log(), path)
			site.Says("/metrics", http.StatusOK, metric+"1")
			site.Says("/readyz", http.StatusOK)
			require.True(t, doctor.Running())

			require.NoError(t, os.WriteFile(path, valid, 0o600))
			require.Zero(t, doctor.Status())
			site.Says("/metrics", http.StatusOK, metric+"0")
		})
	}
}

// tlsFlags returns the flags for the files that certs.CA.Issue has written to dir.
func tlsFlags(dir string) []string {
	return []string{
		"--tls-cert=" + filepath.Join(dir, "cert.pem"),
		"--tls-key=" + filepath.Join(dir, "key.pem"),
		"--tls-ca=" + filepath.Join(dir, "ca.pem"),
	}
}
