//go:build linux

package planned

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/transfers"
)

const (
	// workloadBytes and workloadBytesPerSecond bound the data of the clients.
	workloadBytes, workloadBytesPerSecond = 2 << 20, 4 << 10
	// minFillerBytes and maxFillerBytes bound the values that fill the cluster.
	minFillerBytes, maxFillerBytes = 1 << 8, 1 << 19
	// minFullCalls is the number of keyed calls that a full cluster must refuse.
	minFullCalls = 6
)

// quota returns the limit stored of each node. The data stays below the 80 % from which the doctor
// warns.
func quota() int {
	preloaded := (dataOptions.Megabytes << 20) * 17 / 16 // with the overhead of each key
	return (preloaded + workloadBytes + workloadBytesPerSecond*int(runTime.Seconds())) * 5 / 4
}

// fillCluster keeps the cluster at its quota until it has refused keyed calls, and then deletes the
// filler. The messages from before and during that time must drain.
func (w *world) fillCluster() {
	w.data.LimitBandwidth(false) // it would only prolong the filling
	began := time.Now()
	w.write(FullFile, "")
	w.journal.Note(FullBegan, "")
	w.beginPeriod(fullPeriod)
	w.awaitProgress() // the instances have handled their last requests to exit

	keys, bytes := 0, maxFillerBytes
	w.await(func() string {
		for { // expiring keys make room again
			r, err := w.send(fmt.Sprint("PUT /v1/kv/filler/", keys), strings.Repeat("f", bytes), http.StatusInsufficientStorage)
			require.NoError(w.t, err)
			switch {
			case r.StatusCode != http.StatusInsufficientStorage:
				keys++
			case bytes > minFillerBytes:
				bytes /= 2
			default:
				return w.missingFullCalls(began)
			}
		}
	})
	backlog := w.transfers.Backlog()

	for i := range keys {
		_, err := w.send(fmt.Sprint("DELETE /v1/kv/filler/", i), "")
		require.NoError(w.t, err)
	}
	w.await(backlog)
	w.awaitProgress() // the rounds that began in the full cluster have reported their results
	w.endPeriod(fullPeriod)
	w.journal.Note(FullEnded, "")
	require.NoError(w.t, os.Remove(filepath.Join(w.dir, FullFile)))
}

func (w *world) missingFullCalls(since time.Time) string {
	refused := 0
	for _, c := range w.transfers.Calls() {
		if c.Outcome == transfers.Full && c.Begin.After(since) {
			refused++
		}
	}
	if refused < minFullCalls {
		return fmt.Sprintf("the full cluster has refused only %d keyed calls", refused)
	}
	return ""
}
