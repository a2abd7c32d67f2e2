package api_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/app"
	"github.com/paxoskv/paxoskv/internal/serve/report"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/storetest"
)

func TestScrubIntervalRepeatsScrubs(t *testing.T) {
	const interval = 20 * time.Millisecond
	started, err := paxoskv.Start(apptest.Context(t), "scrub@127.0.0.1", paxoskv.Size(1), paxoskv.Cookie("secret"), paxoskv.NoEPMD(),
		storetest.ListenOnFreePort(t), paxoskv.DataDir(t.TempDir()), paxoskv.ScrubInterval(interval))
	require.NoError(t, err)
	defer started.Close()
	embedded := apptest.Handle(t, apptest.Node(t, app.New(app.Options{Size: 1, DataDir: t.TempDir(), ScrubInterval: interval})))
	require.NoError(t, embedded.WaitForBucket(apptest.Context(t)))
	for _, kv := range []*paxoskv.Store{started, embedded} {
		since := time.Now().UnixMilli()
		expect.Eventually(t, "another scrub", func() bool { return report.Of(storetest.Internals(kv)).Scrubs.Completed.Began > since })
	}
}
