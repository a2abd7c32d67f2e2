package nodes

import (
	"fmt"
	"net/http"
	"testing"

	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/ports"
)

// A node reports its state by HTTP: alone, with a quorum, as a spare, and when the
// others are gone.
func TestHealthEndpointReportsNodeState(t *testing.T) {
	t.Parallel()
	c := cluster.New(t, cluster.Setup{})
	free := ports.Free(t, 4)
	start := func(number int) (*cluster.Shell, cluster.Site) {
		at := fmt.Sprintf("localhost:%d", free[number-1])
		return c.StartShell(number, "--http", at, "--http-token", "secret", "--join", cluster.Name(2)+","+cluster.Name(3)), cluster.NewSite(t, "http://user:secret@"+at)
	}
	_, first := start(1)
	first.Says("/readyz?verbose", http.StatusServiceUnavailable, "1 of 3 nodes", "bootstrap needs 2", cluster.Name(2)+": ", "refused")
	first.Says("/livez", http.StatusOK, "ok")
	second, _ := start(2)
	third, _ := start(3)
	first.Says("/readyz", http.StatusOK, "ok")
	first.Says("/readyz?verbose", http.StatusOK, "3 of 3 members", "is a member")
	_, fourth := start(4)
	fourth.Says("/readyz?verbose", http.StatusOK, "is a spare")
	fourth.Says("/metrics", http.StatusOK, "\npaxoskv_has_seat 0\n", "\npaxoskv_has_quorum 1\n", "\npaxoskv_members_connected 3\n")

	second.Expect(`put "<b>" 1`, "{ok,1}")
	const key = "/v1/key?key=%22%3Cb%3E%22"
	fourth.Says(key, http.StatusOK, `"found":true,"stale":false,"value":"1"`)
	for number := 1; number <= 3; number++ {
		fourth.Says(key, http.StatusOK, fmt.Sprintf(`{"node":"%s","state":"live"`, cluster.Name(number)))
	}
	second.Kill()
	third.Kill()
	first.Says(key, http.StatusOK, `"found":true`, fmt.Sprintf(`{"node":"%s","state":"no_answer"`, cluster.Name(2)))
	first.Says("/readyz?verbose", http.StatusServiceUnavailable, "1 of 3 members", "quorum needs 2", cluster.Name(2)+": ", cluster.Name(3)+": ")
	first.Says("/metrics", http.StatusOK, "\npaxoskv_has_quorum 0\n")
}
