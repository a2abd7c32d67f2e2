package nodes

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/dist/epmd"
	"github.com/paxoskv/paxoskv/internal/base/ergoext"
	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/tests/support/beam"
	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/parts"
	"github.com/paxoskv/paxoskv/tests/support/ports"
)

const floodToken = "wr1te"

// httpFlood sends HTTP and gen_server requests to the first of three persistent nodes with the
// settings of the Kubernetes manifest.
type httpFlood struct {
	t       *testing.T
	address string
	cluster *cluster.Cluster
	nodes   []*cluster.Shell
	// memoryLimit is that of the manifest, in bytes.
	memoryLimit uint64
	client      http.Client
	running     sync.WaitGroup

	mu sync.Mutex
	// statuses counts the responses by status code; 0 stands for a closed connection.
	statuses map[int]int
	stalled  []net.Conn
}

func newHTTPFlood(t *testing.T) *httpFlood {
	manifest, err := os.ReadFile("../../deploy/kubernetes/base/statefulset.yaml")
	require.NoError(t, err)
	settings := regexp.MustCompile(`(?s)(--limits=\S+).*GOMEMLIMIT, value: (\w+).*limits: \{memory: (\d+)Gi\}`).FindStringSubmatch(string(manifest))
	require.NotNil(t, settings)
	gibibytes, err := strconv.ParseUint(settings[3], 10, 64)
	require.NoError(t, err)
	program := cluster.Program(t)
	t.Setenv("GOMEMLIMIT", settings[2])
	t.Setenv("GOGC", "100")

	f := &httpFlood{t: t, address: fmt.Sprint("127.0.0.1:", ports.Free(t, 1)[0]), memoryLimit: gibibytes << 30, statuses: make(map[int]int)}
	f.client.Transport = &http.Transport{DisableKeepAlives: true}
	c := cluster.New(t, cluster.Setup{Disk: t.TempDir(), EPMD: true})
	f.cluster = c
	limits := settings[1]
	f.nodes = append(f.nodes, c.StartProgram(program, 1, limits, "--http", f.address, "--http-write-token", floodToken, "--join", cluster.Name(2)+","+cluster.Name(3)))
	f.nodes = append(f.nodes, c.StartProgram(program, 2, limits, "--join", cluster.Name(3)), c.StartProgram(program, 3, limits))
	cluster.NewSite(t, "http://"+f.address).Says("/readyz?verbose", http.StatusOK, "3 of 3 members")
	t.Cleanup(f.hangUp)
	return f
}

// send returns the status of a request after it has read the response, or 0 if the connection was
// closed.
func (f *httpFlood) send(method, target string, body []byte) int {
	ctx, cancel := context.WithTimeout(context.Background(), 4*expect.Timeout)
	defer cancel()
	r, err := http.NewRequestWithContext(ctx, method, "http://"+f.address+target, bytes.NewReader(body))
	if err != nil {
		panic(err)
	}
	r.Header.Set("Authorization", "Bearer "+floodToken)
	if method == http.MethodPut {
		r.Header.Set("If-None-Match", `"1.a@h#1"`) // creates or replaces
	}
	got, err := f.client.Do(r)
	if err != nil {
		return 0
	}
	defer got.Body.Close()
	if _, err := io.Copy(io.Discard, got.Body); err != nil {
		return 0
	}
	return got.StatusCode
}

// eventually repeats a request until it succeeds.
func (f *httpFlood) eventually(method, target string, body []byte) {
	f.t.Helper()
	expect.Eventually(f.t, method+" "+target, func() (bool, any) {
		code := f.send(method, target, body)
		return code/100 == 2, code
	})
}

// start sends a request from n clients at once.
func (f *httpFlood) start(n int, method, target string, body []byte) {
	for range n {
		f.running.Go(func() {
			code := f.send(method, target, body)
			f.mu.Lock()
			defer f.mu.Unlock()
			f.statuses[code]++
		})
	}
}

// stall sends text on n connections, and never reads from them.
func (f *httpFlood) stall(n int, text string) {
	for range n {
		c, err := net.Dial("tcp", f.address)
		require.NoError(f.t, err)
		f.stalled = append(f.stalled, c)
		go io.WriteString(c, text) // the node may close the connection, or not read
	}
}

func stalledGet(target string) string {
	return "GET " + target + " HTTP/1.1\r\nHost: localhost\r\nAuthorization: Bearer " + floodToken + "\r\n\r\n"
}

func (f *httpFlood) hangUp() {
	for _, c := range f.stalled {
		c.Close()
	}
	f.stalled = nil
}

// finish waits for the responses, and requires that the nodes have stayed within the limit and
// serve again.
func (f *httpFlood) finish() {
	f.running.Wait()
	f.t.Log("responses by status:", f.statuses)
	f.hangUp()
	defer f.eventually(http.MethodPut, "/v1/key?key=later&mutable", []byte("1"))
	for _, n := range f.nodes {
		used := peak(f.t, &cluster.Node{Process: n.Process, Name: n.Name})
		if !ergoext.Racing { // the race detector multiplies the memory
			assert.Less(f.t, used, f.memoryLimit)
		}
	}
}

// maxBody is a little less than the default limit of a value.
var maxBody = driver.DefaultLimits.Value - 1024

// listOf returns the text of the longest list of one element that fits into size bytes.
func listOf(element string, size int) []byte {
	return []byte("[" + strings.Repeat(element+",", size/(len(element)+1)-1) + element + "]")
}

func randomBytes(n int) []byte {
	b := make([]byte, n)
	_, _ = rand.NewChaCha8([32]byte{}).Read(b) // it never fails
	return b
}

// putLargeValues stores a binary and a nested term of the largest size.
func (f *httpFlood) putLargeValues() {
	f.eventually(http.MethodPut, "/v1/key?key=random&raw&mutable&timeout=1m", randomBytes(maxBody))
	f.eventually(http.MethodPut, "/v1/key?key=nested&mutable&timeout=1m", listOf("{{{{{{{{}}}}}}}}", maxBody))
}

// startAll starts each kind of HTTP request, in the form that takes the most memory.
func (f *httpFlood) startAll() {
	f.stall(200, stalledGet("/v1/watch?key=watched"))
	f.stall(50, stalledGet("/v1/watch"))
	for _, target := range []string{"/v1/key?key=random", "/v1/key?key=nested", "/v1/key?key=random&raw", "/v1/keys", "/key?term=random", "/live"} {
		f.stall(20, stalledGet(target))
		f.start(20, http.MethodGet, strings.Replace(target, "/live", "/metrics", 1), nil)
	}
	var fields strings.Builder
	for i := 0; fields.Len() < 1000<<10; i++ {
		fmt.Fprintf(&fields, "%x:\r\n", i)
	}
	f.stall(100, "GET /livez HTTP/1.1\r\n"+fields.String())
	f.start(20, http.MethodGet, "/v1/key?key="+string(listOf("a", 1000<<10)), nil)
	f.start(10, http.MethodPut, "/v1/key?key=watched&raw&mutable", bytes.Repeat([]byte("<"), maxBody))
	f.start(10, http.MethodPut, "/v1/key?key=nested&mutable", listOf("{{{{{{{{}}}}}}}}", maxBody))
	f.start(10, http.MethodPut, "/v1/key?key=atoms&mutable", listOf("a", maxBody))
}

// startErlang starts an Erlang node with the module requestflood, and lets it find the first node.
func (f *httpFlood) startErlang() *beam.Node {
	name, port, _ := strings.Cut(f.cluster.At(1), ":")
	listed, err := epmd.NewKeeper(name, "127.0.0.1:"+port, f.cluster.EPMDPort())
	require.NoError(f.t, err)
	require.NoError(f.t, listed.Start(f.t.Context()))
	e := beam.StartErlang(f.t, beam.All()[0], "flood@127.0.0.1", beam.Network{Cookie: f.cluster.Cookie(), EPMDPort: f.cluster.EPMDPort()})
	e.LoadErlang("../testdata/requestflood.erl")
	return e
}

// Each kind of request takes the most memory that it can, and all arrive at once.
func TestFloodStaysWithinMemoryLimitOfManifest(t *testing.T) {
	parts.Long(t)
	beam.Need(t, beam.Erlang)
	f := newHTTPFlood(t)
	f.putLargeValues()
	e, node := f.startErlang(), cluster.Name(1)
	for _, kind := range []string{"watch", "lost", "lock"} {
		sent, err := strconv.Atoi(e.Eval("requestflood:fill(%s, '%s', [a, b, c, d])", kind, node))
		require.NoError(t, err)
		require.Greater(t, sent, 5000, "%s requests", kind)
	}
	e.Eval("Callers = requestflood:start_large('%s', 40, %d), ok", node, maxBody)
	f.startAll()
	for previous := ""; previous != "0"; { // the calls transfer more than a gigabyte, which can outlast one wait
		expect.Eventually(t, "further calls get their replies", func() (bool, any) {
			left := e.Eval("requestflood:unanswered(Callers)")
			progress := left != previous
			previous = left
			return progress, left
		})
	}
	f.eventually(http.MethodGet, "/livez", nil)
	f.finish()
}
