package api_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/actors"
	"github.com/paxoskv/paxoskv/dist"
	"github.com/paxoskv/paxoskv/internal/node/disk"
	"github.com/paxoskv/paxoskv/internal/node/disk/disktest"
	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/serve/boot"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/ports"
)

// slowDisk blocks the load, at its first step.
type slowDisk struct {
	disk.Store
	block func()
}

func (d slowDisk) Self() paxos.NodeID {
	d.block()
	return d.Store.Self()
}

// convertingDisk calls during in the middle of a conversion.
type convertingDisk struct {
	disk.Store
	during func()
}

func (convertingDisk) ConversionProgress() (percent int, isDue bool) { return 42, true }

func (d convertingDisk) Convert() error {
	d.during()
	return nil
}

func TestConvertingNodeShowsProgress(t *testing.T) {
	const name = "converting@127.0.0.1"
	responses := make(map[string]*httptest.ResponseRecorder)
	storage := convertingDisk{new(disktest.Memory).Open(name, 1), func() {
		for _, path := range []string{"/livez?verbose", "/readyz?verbose", "/v1/kv/k"} {
			responses[path] = httptest.NewRecorder()
			paxoskv.Default().Handler().ServeHTTP(responses[path], httptest.NewRequest(http.MethodGet, path, nil))
		}
	}}
	s, _, err := boot.Node(t.Context(), name, boot.Options{Application: actors.Standalone(nil, nil),
		Store: driver.Options{Size: 1, Storage: storage},
		Links: dist.Options{Cookie: "secret", Listen: "127.0.0.1:0", EPMD: dist.EPMD{Off: true}}})
	require.NoError(t, err)
	defer s.Stop()
	for path, code := range map[string]int{"/livez?verbose": 200, "/readyz?verbose": 503, "/v1/kv/k": 503} {
		require.Equal(t, code, responses[path].Code, path)
		require.Contains(t, responses[path].Body.String(), "converting its data directory (42 % done)", path)
	}
}

func TestLoadingNodeIsLiveAndRefusesRequests(t *testing.T) {
	const name = "loading@127.0.0.1"
	address := fmt.Sprintf("localhost:%d", ports.One(t))
	mounted := httptest.NewServer(paxoskv.Default().Handler())
	defer mounted.Close()
	// The other routes of the node's own server would wait for a short start.
	urls := []string{"http://" + address + "/livez", mounted.URL + "/livez", mounted.URL + "/readyz",
		mounted.URL + "/metrics", mounted.URL + "/v1/kv/k"}
	codes := func() (all []int) {
		for _, url := range urls {
			got, err := (&http.Client{Timeout: expect.Timeout}).Get(url)
			if err != nil {
				return all
			}
			_ = got.Body.Close()
			all = append(all, got.StatusCode)
		}
		return all
	}
	var duringLoad []int
	storage := slowDisk{new(disktest.Memory).Open(name, 1), sync.OnceFunc(func() { duringLoad = codes() })}
	s, _, err := boot.Node(t.Context(), name, boot.Options{HTTP: address, Application: actors.Standalone(nil, nil),
		Store: driver.Options{Size: 1, Storage: storage},
		Links: dist.Options{Cookie: "secret", Listen: "127.0.0.1:0", EPMD: dist.EPMD{Off: true}}})
	require.NoError(t, err)
	defer s.Stop()
	require.Equal(t, []int{200, 200, 503, 503, 503}, duringLoad)
	urls = append(urls, "http://"+address+"/v1/kv/k")
	expect.Eventually(t, "both servers serve", func() bool { return fmt.Sprint(codes()) == "[200 200 200 200 401 401]" })
}
