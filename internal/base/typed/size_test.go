package typed

import (
	"math"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestSizeParsesBinaryUnitsAndFractions(t *testing.T) {
	for text, want := range map[string]int64{
		"4096": 4096, "4096B": 4096, "4096 b": 4096, "010": 10, "1.0": 1, "3221225472": 3 << 30,
		"1K": 1 << 10, "64k": 64 << 10, "1K ": 1 << 10, "1MB": 1 << 20, "1MiB": 1 << 20, "1Mi": 1 << 20, "8 mb": 8 << 20,
		"1G": 1 << 30, "1GIB": 1 << 30, "2000G": 2000 << 30, "1T": 1 << 40, "1 TiB": 1 << 40, "2Pi": 2 << 50, "7E": 7 << 60,
		"1.5Gi": 3 << 29, "1.50g": 3 << 29, ".5M": 1 << 19, "0.25K": 256, "1.1K": 1126,
		"9223372036854775807": math.MaxInt64, "7.99999999999999999999E": math.MaxInt64,
	} {
		n, err := sizeUpTo(text, math.MaxInt64)
		require.NoError(t, err, text)
		require.Equal(t, want, n, text)
	}
}

func TestSizeErrorNamesItsCause(t *testing.T) {
	for cause, texts := range map[string][]string{
		"not a size":         {"", "-1", "K", ".", "1.", "1 2", "1,000", "1.2.3G", "1e9", "0x10"},
		"unknown unit":       {"1MM", "1KM", "1i", "1iB", "1Z", "1 gigs"},
		"not a whole number": {"1.5", "0.5B"},
		"at least 1":         {"0", "0G", "0.0001K"},
		"below 8 EiB":        {"8E", "9223372036854775808", "18446744073709551617", "16777216T"},
	} {
		for _, text := range texts {
			_, err := Size(text)
			require.ErrorContains(t, err, cause, text)
		}
	}
}

func TestSizeFitsIntOf32Bits(t *testing.T) {
	n, err := sizeUpTo("2147483647", math.MaxInt32)
	require.NoError(t, err)
	require.EqualValues(t, math.MaxInt32, n)
	for _, text := range []string{"2147483648", "2G", "4G", "1T"} {
		_, err := sizeUpTo(text, math.MaxInt32)
		require.ErrorContains(t, err, "32-bit", text)
	}
}
