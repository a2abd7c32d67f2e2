package nodes

import (
	"fmt"
	"os"
	"regexp"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/agent"
	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

// writtenBy returns the bytes that some nodes have written, apart from their messages. The field
// write_bytes would count a whole folio of the page cache for each write.
func writtenBy(t *testing.T, nodes ...*cluster.Node) (sum float64) {
	for _, n := range nodes {
		sent := n.SentBytes()
		counters, err := os.ReadFile(fmt.Sprintf("/proc/%d/io", n.Cmd.Process.Pid))
		require.NoError(t, err)
		written, err := strconv.ParseFloat(string(regexp.MustCompile(`wchar: (\d+)`).FindSubmatch(counters)[1]), 64)
		require.NoError(t, err)
		sum += written - float64(sent)
	}
	return sum
}

// The limits are multiples of the keys and values of one copy.
func TestLoadAndReplacementWriteDataAboutOnce(t *testing.T) {
	parts.Long(t)
	const keyBytes, putsInFlight = 16, 250
	for name, test := range map[string]struct {
		keys, valueBytes      int
		ofLoad, ofReplacement float64
	}{
		"4 KiB": {keys: 5000, valueBytes: 4096, ofLoad: 4.5, ofReplacement: 1.5},
		"small": {keys: 20_000, valueBytes: 16, ofLoad: 100, ofReplacement: 8},
	} {
		t.Run(name, func(t *testing.T) {
			c, members := cluster.Start(t, 3, cluster.Setup{Disk: t.TempDir()})
			data, before := float64(test.keys*(keyBytes+test.valueBytes)), writtenBy(t, members...)
			for i := range test.keys / putsInFlight {
				flood := agent.Flood{Prefix: fmt.Sprintf("data/%07d/", i), Requests: putsInFlight, Value: test.valueBytes, Timeout: expect.Timeout}
				require.Equal(t, putsInFlight, members[0].Flood(flood).OK)
			}
			load := (writtenBy(t, members...) - before) / data
			require.Less(t, load, test.ofLoad)

			members[2].Kill()
			require.NoError(t, os.RemoveAll(c.Disk(3)))
			members[2] = members[2].Restart()
			c.WaitSeatsOnAll(3, 3, members...)
			require.GreaterOrEqual(t, members[2].Retained().Records, test.keys)
			replacement := writtenBy(t, members[2]) / data
			t.Logf("written per byte: %.2f by the load, %.2f by the replacement", load, replacement)
			require.Less(t, replacement, test.ofReplacement)
		})
	}
}
