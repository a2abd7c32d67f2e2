//go:build linux

package lasting

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// quantity is something that a soak measures on a member.
type quantity int

const (
	diskBytes quantity = iota
	// heapBytes is the live heap without the acceptor's log of recent changes, which grows for many
	// minutes until it reaches its fixed capacity.
	heapBytes
	changeLogBytes
	residentBytes
	tombstones
	records
	quantities
)

var quantityNames = [quantities]string{"disk bytes", "other heap bytes", "change log bytes", "resident bytes", "tombstones", "records"}

// slack is by how much a quantity may rise without a trend, in addition to a tenth. The log's
// cleaner and Go's scavenger work in steps, and tombstones are collected in batches. The change log
// may reach its capacity, and Go's heap grows by twice that.
var slack = [quantities]int{diskBytes: 512 << 10, heapBytes: 256 << 10, changeLogBytes: changeLogCapacity,
	residentBytes: 2 * changeLogCapacity, tombstones: 200, records: 200}

// changeLogCapacity is maxChangeLogBytes of package acceptor, with the segment that exceeds it.
const changeLogCapacity = 4<<20 + 128<<10

// minSteadySamples is the number of samples that a verdict needs.
const minSteadySamples = 30

type sample struct {
	at        time.Duration
	isVacated bool
	values    [quantities]int
}

func (s sample) String() string {
	text := fmt.Sprintf("after %v, vacated %v", s.at.Round(time.Second), s.isVacated)
	for q, value := range s.values {
		text += fmt.Sprintf(", %d %s", value, quantityNames[q])
	}
	return text
}

// verdict compares the medians of a quantity in the first and the last third of the steady samples.
type verdict struct {
	quantity
	first, last int
	// peak is the maximum of all samples.
	peak int
}

func (v verdict) limit() int   { return v.first + v.first/10 + slack[v.quantity] }
func (v verdict) isFlat() bool { return v.last <= v.limit() }

func (v verdict) String() string {
	return fmt.Sprintf("%s: median %d in the first third and %d in the last, limit %d, peak %d",
		quantityNames[v.quantity], v.first, v.last, v.limit(), v.peak)
}

// judgeFlatness returns a verdict for each quantity. The steady samples are those from receiptTime
// after the seat was vacated, because tombstones accumulate until then by design.
func judgeFlatness(samples []sample) (verdicts []verdict, _ error) {
	i := slices.IndexFunc(samples, func(s sample) bool { return s.isVacated })
	if i < 0 {
		return nil, fmt.Errorf("the seat was not vacated in %d samples; raise -soak.time or -soak.rate", len(samples))
	}
	steady := slices.DeleteFunc(slices.Clone(samples), func(s sample) bool { return s.at < samples[i].at+receiptTime })
	if len(steady) < minSteadySamples {
		return nil, fmt.Errorf("only %d samples are steady, and %d must be; raise -soak.time or -soak.rate", len(steady), minSteadySamples)
	}
	third := len(steady) / 3
	for q := range quantities {
		first, last, all := sortedValues(steady[:third], q), sortedValues(steady[len(steady)-third:], q), sortedValues(samples, q)
		verdicts = append(verdicts, verdict{quantity: q, first: first[third/2], last: last[third/2], peak: slices.Max(all)})
	}
	return verdicts, nil
}

func sortedValues(samples []sample, q quantity) (values []int) {
	for _, s := range samples {
		values = append(values, s.values[q])
	}
	slices.Sort(values)
	return values
}

func TestFlatnessToleratesStepsButNoTrend(t *testing.T) {
	var samples []sample
	for i := range samplesPerSoak {
		s := sample{at: time.Duration(i) * 30 * time.Second, isVacated: i >= 10}
		s.values[diskBytes] = 2<<20 + i%7*(300<<10)
		s.values[heapBytes] = 5<<20 + i*(20<<10)
		if !s.isVacated {
			s.values[tombstones] = 1000 * i
		}
		samples = append(samples, s)
	}
	verdicts, err := judgeFlatness(samples)
	require.NoError(t, err)
	for _, v := range verdicts {
		require.Equal(t, v.quantity != heapBytes, v.isFlat(), v)
	}
	_, err = judgeFlatness(samples[:10])
	require.ErrorContains(t, err, "not vacated")
	_, err = judgeFlatness(samples[:30])
	require.ErrorContains(t, err, "steady")
}
