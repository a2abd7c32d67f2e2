package releases

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/ports"
	"github.com/paxoskv/paxoskv/tests/support/release"
)

// A script starts a node, and writes as soon as the port is open. Release 0.6 responds with 503.
func TestFirstHTTPRequestWaitsForStart(t *testing.T) {
	t.Run("current", func(t *testing.T) { writeWhenPortOpens(t, cluster.Program(t)) })
	release.EachOf(t, []release.Version{release.V05}, func(t *testing.T, r release.Release) { writeWhenPortOpens(t, r.Program) })
}

// writeWhenPortOpens repeats a start that has taken too long for a request to wait.
func writeWhenPortOpens(t *testing.T, program string) {
	const longStart = 5 * time.Second
	var response string
	expect.Eventually(t, "a short start", func() bool {
		began := time.Now()
		response = startAndWrite(t, program)
		return strings.HasPrefix(response, "201") || time.Since(began) < longStart
	})
	require.Contains(t, response, "201 Created")
}

func startAndWrite(t *testing.T, program string) (response string) {
	const token = "secret-of-the-script"
	address := fmt.Sprint("127.0.0.1:", ports.One(t))
	results := make(chan string, 1)
	go func() { results <- putUntilResponse(t, "http://"+address+"/v1/kv/k", token) }()

	c := cluster.New(t, cluster.Setup{Size: 1, Disk: t.TempDir()})
	c.StartProgram(program, 1, "--http", address, "--http-write-token", token)
	return expect.Receive(t, "the response", results)
}

// putUntilResponse returns the first response. It polls fast, because a start takes milliseconds.
func putUntilResponse(t *testing.T, url, token string) string {
	for ; t.Context().Err() == nil; time.Sleep(time.Millisecond) {
		r, err := http.NewRequestWithContext(t.Context(), http.MethodPut, url, strings.NewReader("v"))
		if err != nil {
			return err.Error()
		}
		r.Header.Set("Authorization", "Bearer "+token)
		if response, err := http.DefaultClient.Do(r); err == nil {
			body, _ := io.ReadAll(response.Body) // it only explains a failure
			_ = response.Body.Close()
			return fmt.Sprintf("%s: %s", response.Status, body)
		}
	}
	return "no response"
}
