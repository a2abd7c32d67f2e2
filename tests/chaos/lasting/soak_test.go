//go:build linux

package lasting

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/writes"
)

var (
	soakTime      = flag.Duration("soak.time", 0, "how long the member of TestMemberStaysDown is down")
	soakRate      = flag.Int("soak.rate", 5, "its rounds per second, each with a lock, two sessions and a keyed call")
	soakMegabytes = flag.Int("soak.volume", 8, "the size of its volumes, in MiB")
	soakProfiles  = flag.String("soak.profiles", "", "a directory for a heap profile of each sample")
)

const (
	// samplesPerSoak is the number of times that a soak measures each member.
	samplesPerSoak = 120
	// soakNameBytes is the length of the names of locks and session keys.
	soakNameBytes = 100
	// receiptTime exceeds how long a receipt lasts. The live data is constant from then on.
	receiptTime = 40 * time.Second
)

var soakKinds = []writes.Kind{writes.Lock, writes.Session, writes.HTTPSession, writes.SaveOnce}

// One of three persistent members is down, while clients take locks on new names, open sessions and
// make keyed calls. Nothing may be refused, and the other members must not grow.
func TestMemberStaysDown(t *testing.T) {
	if *soakTime == 0 {
		t.Skip("skipped: slow; run it with make soak")
	}
	w := newWorld(t, *firstSeed, room{isPersistent: true, volumeMegabytes: *soakMegabytes})
	witnesses, absent := w.PutWitnesses(), w.anyNode()
	w.kill(absent)
	w.ChangeWitnesses(witnesses)
	samples := w.soak()
	t.Logf("accepted: %v; refused: %v; indeterminate: %v", w.Accepted, w.Refused, w.Indeterminate)
	assert.Empty(t, w.Refused, "writes were refused")
	for _, n := range w.Nodes {
		t.Logf("%s has used %v of CPU time", n.Name, cpuTime(t, n))
		verdicts, err := judgeFlatness(samples[n.Name])
		assert.NoError(t, err, n.Name)
		for _, v := range verdicts {
			t.Logf("%s: %s", n.Name, v)
			assert.True(t, v.isFlat(), "%s grows: %s", n.Name, v)
		}
	}

	began := time.Now()
	w.start(absent.Number)
	t.Logf("%s votes again after %v", absent.Name, time.Since(began).Round(time.Millisecond))
	w.requireSameKeys()
	w.kill(w.Nodes[0]) // each quorum now needs the member that has returned
	w.requireSameKeys()
	w.Require("writes work", w.drawRound()...)
}

func (w *world) requireSameKeys() {
	for _, n := range w.Nodes {
		w.Verify(n)
		w.AwaitNoTransientKeys(n)
	}
}

func (w *world) drawRound() (round []writes.Write) {
	for _, kind := range soakKinds {
		round = append(round, w.Churn(kind, soakNameBytes, 0))
	}
	return round
}

// soak runs the rounds, and returns the samples of each running member by its name.
func (w *world) soak() map[string][]sample {
	samples, began, taken := make(map[string][]sample), time.Now(), 0
	rounds := time.NewTicker(time.Second / time.Duration(*soakRate))
	defer rounds.Stop()
	for taken < samplesPerSoak {
		<-rounds.C
		w.Offer(w.drawRound()...)
		if elapsed := time.Since(began); elapsed >= *soakTime*time.Duration(taken+1)/samplesPerSoak {
			taken++
			for _, n := range w.Nodes {
				s := w.measure(n, elapsed)
				w.t.Logf("%s: %s; refusals: %v", n.Name, s, w.Refused)
				samples[n.Name] = append(samples[n.Name], s)
			}
		}
	}
	return samples
}

func (w *world) measure(n *cluster.Node, elapsed time.Duration) sample {
	var volume unix.Statfs_t
	require.NoError(w.t, w.machines[n.Number].Do(func() error { return unix.Statfs(w.cluster.Disk(n.Number), &volume) }))
	statm, err := os.ReadFile(fmt.Sprintf("/proc/%d/statm", n.Cmd.Process.Pid))
	require.NoError(w.t, err)
	var virtualPages, residentPages int
	_, err = fmt.Sscan(string(statm), &virtualPages, &residentPages)
	require.NoError(w.t, err)
	retained, profile := n.Retained(), ""
	if *soakProfiles != "" {
		profile = filepath.Join(*soakProfiles, fmt.Sprintf("node%d-%05.0fs.pprof", n.Number, elapsed.Seconds()))
	}
	return sample{at: elapsed, isVacated: n.Cluster().Vacated > 0, values: [quantities]int{
		diskBytes: int(volume.Blocks-volume.Bfree) * int(volume.Bsize), heapBytes: n.Usage(profile).Heap - retained.Changes,
		changeLogBytes: retained.Changes, residentBytes: residentPages * os.Getpagesize(),
		tombstones: retained.Tombstones, records: retained.Records + retained.Promises}}
}

// cpuTime returns the CPU time of a running node.
func cpuTime(t *testing.T, n *cluster.Node) time.Duration {
	const processClock = 2 // CPUCLOCK_SCHED, from which clock_getcpuclockid(3) derives the clock of a process
	var used unix.Timespec
	require.NoError(t, unix.ClockGettime(int32(^n.Cmd.Process.Pid<<3|processClock), &used))
	return time.Duration(used.Nano()).Round(time.Millisecond)
}
