//go:build linux

package chaos

import (
	"fmt"
	"math"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/spawn"
)

const (
	// spareMegabytes is the size of a small disk without preloaded data.
	spareMegabytes = 16
	// minFillerBytes and maxFillerBytes bound the size of the filler's values.
	minFillerBytes, maxFillerBytes = 1 << 10, 128 << 10
	// refusalsPerCycle is how many refusals the filler awaits before it deletes keys.
	refusalsPerCycle = 20
	// drainBytes is how much it deletes then.
	drainBytes = 1 << 20
	// maxFillerKeys ends a cycle on disks that do not fill, and bounds the concurrent deletes.
	maxFillerKeys = 20
)

func (o *options) hasFiller() bool { return o.fill || o.evict }

// addDisk gives a host its data directory.
func (w *world) addDisk(h *host) {
	dir := w.t.TempDir()
	h.dataDir = filepath.Join(dir, "data")
	h.disk = h.dataDir
	megabytes := spareMegabytes + 2*w.o.data.Megabytes
	if w.o.phase != "" {
		megabytes = w.o.roomMegabytes
	} else if !w.o.fill {
		return
	}
	volume, err := spawn.On(w.Machine(h.index).In, func() (*os.File, error) {
		return mountVolume(dir, megabytes)
	})
	require.NoError(w.t, err)
	w.t.Cleanup(func() { _ = volume.Close() })
	h.disk = fmt.Sprintf("/proc/self/fd/%d/data", volume.Fd())
}

// mountVolume mounts a new file system that only the calling thread and its children see, and
// opens it.
func mountVolume(dir string, megabytes int) (*os.File, error) {
	if err := unix.Unshare(unix.CLONE_NEWNS); err != nil {
		return nil, err
	}
	if err := unix.Mount("", "/", "", unix.MS_REC|unix.MS_PRIVATE, ""); err != nil {
		return nil, err
	}
	if err := unix.Mount("tmpfs", dir, "tmpfs", 0, fmt.Sprintf("size=%dm,mode=700", megabytes)); err != nil {
		return nil, err
	}
	return os.Open(dir)
}

// filler is a client that puts long values until the cluster refuses them. It then verifies and
// deletes its oldest keys, and starts again.
type filler struct {
	*workload
	// keys are those that may exist, oldest first. It has yet to delete draining bytes of them.
	keys     []*fillerKey
	draining int
	// refused are the keys whose puts were refused.
	refused      []*fillerKey
	puts, cycles int
	verified     atomic.Int64
	// shift halves the values after each refusal, so that they fill the last bytes too.
	shift int
}

type fillerKey struct {
	number, bytes int
	// isCertain is set from a successful put until the first attempt to delete the key.
	isCertain bool
	isDeleted bool
}

func (k fillerKey) target() string { return fmt.Sprint("/v1/kv/filler/", k.number) }

func (k fillerKey) value() string { return strings.Repeat(fmt.Sprintf("%08d", k.number), k.bytes/8) }

// fillOnce runs the filler's first cycle, which faults could prevent. It leaves room for the start
// of the other clients. The cycle takes hundreds of puts, so it has no time limit while puts
// succeed or are refused. The disks bound the former, and refusalsPerCycle the latter.
func (w *world) fillOnce() {
	f, r := &w.filler, rand.New(rand.NewPCG(w.o.seed, 910))
	for deadline := time.Now().Add(expect.Timeout); f.cycles == 0; {
		require.True(w.t, time.Now().Before(deadline), "the puts neither succeed nor are refused; %d of %d were refused", len(f.refused), f.puts)
		if refusals := len(f.refused); w.putFiller(r) || len(f.refused) > refusals {
			deadline = time.Now().Add(expect.Timeout)
		}
	}
	w.awaitDrain(r)
	w.awaitPut(r)
}

func (f *filler) isDraining() bool { return f.draining > 0 && len(f.keys) > 0 }

func (w *world) awaitDrain(r *rand.Rand) {
	expect.Eventually(w.t, "the deletes succeed", func() bool { return w.drainFiller(r) })
}

func (w *world) awaitPut(r *rand.Rand) {
	expect.Eventually(w.t, "writes resume", func() bool { return w.putFiller(r) })
}

// startFiller continues the cycles in the background.
func (w *world) startFiller() {
	f := &w.filler
	f.workload = newWorkload(w.o.seed)
	w.t.Cleanup(f.unload)
	f.every(911, 20*time.Millisecond, func(r *rand.Rand) {
		if f.isDraining() {
			w.drainFiller(r)
		} else {
			w.putFiller(r)
		}
	})
}

// putFiller puts a new key, and reports whether that has succeeded.
func (w *world) putFiller(r *rand.Rand) bool {
	f := &w.filler
	f.puts++
	k := &fillerKey{number: f.puts, bytes: max(maxFillerBytes>>f.shift, minFillerBytes)}
	got := w.request(w.anyMachine(r), changeTimeout, "PUT "+k.target(), k.value(), http.StatusCreated)
	k.isCertain = got.status == http.StatusCreated
	if got.status == http.StatusInsufficientStorage {
		f.refused, f.shift = append(f.refused, k), f.shift+1
	} else if k.isCertain || got.isIndeterminate() {
		f.keys = append(f.keys, k)
	}
	if f.shift == refusalsPerCycle || !w.o.fill && len(f.keys) >= maxFillerKeys {
		f.cycles, f.shift, f.draining = f.cycles+1, 0, drainBytes
	}
	return k.isCertain
}

// drainFiller verifies and deletes the oldest keys concurrently, and reports whether it has deleted
// enough.
func (w *world) drainFiller(r *rand.Rand) bool {
	f := &w.filler
	var requests sync.WaitGroup
	for i, left := 0, f.draining; i < min(len(f.keys), maxFillerKeys) && left > 0; i++ {
		k, machine := f.keys[i], w.anyMachine(r)
		left -= k.bytes
		requests.Go(func() { w.deleteFiller(machine, k) })
	}
	requests.Wait()
	f.keys = slices.DeleteFunc(f.keys, func(k *fillerKey) bool {
		if k.isDeleted {
			f.draining -= k.bytes
		}
		return k.isDeleted
	})
	return !f.isDraining()
}

func (w *world) deleteFiller(machine int, k *fillerKey) {
	if k.isCertain {
		got := w.request(machine, callTimeout, "GET "+k.target(), "", http.StatusOK)
		if got.status != http.StatusOK {
			return
		}
		assert.True(w.t, string(got.body) == k.value(), "%s has a wrong value: %.80q", k.target(), got.body)
		k.isCertain = false
		w.filler.verified.Add(1)
	}
	got := w.request(machine, callTimeout, "DELETE "+k.target(), "", http.StatusNoContent, http.StatusNotFound)
	k.isDeleted = got.status == http.StatusNoContent || got.status == http.StatusNotFound
}

// finishFiller deletes the filler's keys after the faults. No node may have exited, no refused put
// may have taken effect, and writes must resume.
func (w *world) finishFiller() {
	f, r := &w.filler, rand.New(rand.NewPCG(w.o.seed, 912))
	f.unload()
	for _, h := range w.hosts {
		require.True(w.t, h.node.Running(), "%s has exited: %s", h.node.Name, h.node.Logs.Excerpt())
	}
	f.draining = math.MaxInt
	w.awaitDrain(r)
	for _, k := range f.refused {
		w.request(w.anyMachine(r), changeTimeout, "GET "+k.target(), "", http.StatusNotFound)
	}
	w.awaitPut(r)
	w.t.Logf("the filler made %d puts in %d cycles: %d were refused, and %d verified", f.puts, f.cycles, len(f.refused), f.verified.Load())
	require.Positive(w.t, f.verified.Load())
}

var hasValueReads = regexp.MustCompile(`\npaxoskv_value_reads_total [1-9]`)

// requireValueReads requires that a quorum has read values from its disks in a run with -evict.
func (w *world) requireValueReads() {
	if !w.o.evict {
		return
	}
	readers := 0
	for _, n := range w.dataNodes {
		text, err := n.Send(expect.Timeout, "GET /metrics", "")
		require.NoError(w.t, err)
		if hasValueReads.MatchString(text) {
			readers++
		}
	}
	require.Greater(w.t, readers, w.o.size/2, "too few nodes have read values from their disks")
}
