package parts

import (
	"hash/crc32"
	"os"
	"strconv"
	"testing"
)

// SampleEnv has the number of the sample. CI sets it to the number of commits.
const SampleEnv = "PAXOSKV_SAMPLE"

// A Sample selects a share of the long deterministic searches. Of n shares, n consecutive samples
// select each one. The zero Sample selects everything.
type Sample uint64

// CurrentSample returns the sample that SampleEnv names.
func CurrentSample(t testing.TB) Sample {
	t.Helper()
	text := os.Getenv(SampleEnv)
	if text == "" {
		return 0
	}
	number, err := strconv.ParseUint(text, 10, 64)
	if err != nil {
		t.Fatalf("%s is %q, which is not a number; unset it to run all searches", SampleEnv, text)
	}
	return Sample(number)
}

// Has reports whether the search of that name is in the selected share.
func (s Sample) Has(name string, shares uint64) bool {
	return s == 0 || uint64(crc32.ChecksumIEEE([]byte(name)))%shares == uint64(s)%shares
}

// Seeds returns the selected share of the seeds from 1 to total.
func (s Sample) Seeds(total, shares uint64) (first, count uint64) {
	if s == 0 {
		return 1, total
	}
	share := uint64(s) % shares
	skipped := total * share / shares
	return skipped + 1, total*(share+1)/shares - skipped
}
