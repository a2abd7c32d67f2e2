package typed_test

import (
	"errors"
	"io"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/base/typed"
)

func TestDurationParsesUnitsAndRejectsBadInput(t *testing.T) {
	for text, want := range map[string]time.Duration{
		"500ms": 500 * time.Millisecond, "5s": 5 * time.Second, "5S": 5 * time.Second, " 5 sec ": 5 * time.Second, "2.3s": 2300 * time.Millisecond,
		"1h30m": 90 * time.Minute, "1 hour 30 min": 90 * time.Minute, "1d": 24 * time.Hour, "1D12H": 36 * time.Hour, "2w": 14 * 24 * time.Hour, "7µs": 7 * time.Microsecond,
	} {
		d, err := typed.Duration(text)
		require.NoError(t, err, text)
		require.Equal(t, want, d, text)
	}
	for text, want := range map[string]string{
		"": "is not a duration", "0": "no unit", "0s": "longer than 0", "-5s": "is not a duration", "5": "5ms, 5s", "5M": "no unit", "5x": "no unit",
		"0.1ns": "longer than 0", "1,5h": "no unit", "1h 5": "no unit after 5", "h": "is not a duration", "300000w": "too long", "1h-5m": "is not a duration",
	} {
		_, err := typed.Duration(text)
		require.ErrorContains(t, err, want, text)
	}
}

func TestTimeParsesOffsetsDatesAndTimestamps(t *testing.T) {
	now := time.Date(2026, 12, 21, 12, 0, 0, 0, time.UTC)
	eight := time.Date(2026, 12, 24, 8, 0, 0, 0, time.UTC)
	for text, want := range map[string]time.Time{
		"+5s": now.Add(5 * time.Second), "+1d": now.AddDate(0, 0, 1), "1h": now.Add(time.Hour), "+1500ms": now.Add(1500 * time.Millisecond),
		"1798099200000": eight, "1798099200": eight,
		"2026-12-24T08:00Z": eight, "2026-12-24T08:00:00Z": eight, "2026-12-24t08:00:00z": eight, "2026-12-24 08:00 UTC": eight, "2026-12-24 08:00UTC": eight,
		"2026-12-24T09:00+01:00": eight, "2026-12-24 09:00:00 +0100": eight, "2026-12-24T03:00:00-05": eight, "2026-12-24T08:00:00.000Z": eight,
	} {
		got, err := typed.Time(text, now)
		require.NoError(t, err, text)
		require.WithinDuration(t, want, got, 0, text)
	}
	for text, want := range map[string]string{
		"": "neither a distance", "soon": "neither a distance", "+": "neither a distance", "-5s": "neither a distance", "+0s": "neither a distance", "+60": "neither a distance",
		"5": "5ms, 5s", "60000": "no unit",
		"2026-12-24": "time and zone", "2026-12-24T08:00": "time and zone", "2026-13-24T08:00Z": "time and zone",
		"0001-01-01T00:00:00Z": "is the zero time", // as a deadline it would mean none, and make a key permanent
		"20261224080000":       "looks like a date", "24.12.2026": "neither a distance", "12/24/2026": "neither a distance",
		"1798099200000000": "year 9999", "1798099200000000000": "year 9999", "99999999999999999999": "year 9999",
	} {
		_, err := typed.Time(text, now)
		require.ErrorContains(t, err, want, text)
	}
}

func TestListAndValueStripQuotesAndSpaces(t *testing.T) {
	for _, text := range []string{"a@h,b@h", "a@h, b@h", " a@h , b@h,", "a@h,,b@h\r\n", `"a@h,b@h"`, `"a@h","b@h"`, "'a@h' b@h", "a@h\nb@h"} {
		require.Equal(t, []string{"a@h", "b@h"}, typed.List(text), text)
	}
	require.Empty(t, typed.List(` ,"" `))
	for text, want := range map[string]string{"a": "a", " a b\r\n": "a b", `"a"`: "a", `' a '`: "a", `"a`: `"a`, `"`: `"`, `""`: "", `"a'`: `"a'`} {
		require.Equal(t, want, typed.Value(text), text)
	}
}

func TestTextDecodesEveryEncodingAlike(t *testing.T) {
	const text = "put café \U0001F600\r\n"
	little, big := "", ""
	for _, unit := range []uint16{'p', 'u', 't', ' ', 'c', 'a', 'f', 0xe9, ' ', 0xd83d, 0xde00, '\r', '\n'} {
		little += string([]byte{byte(unit), byte(unit >> 8)})
		big += string([]byte{byte(unit >> 8), byte(unit)})
	}
	for name, file := range map[string]string{"as it is": text, "with a mark": "\xef\xbb\xbf" + text,
		"UTF-16": "\xff\xfe" + little, "UTF-16 of the other kind": "\xfe\xff" + big, "without a mark": little, "the other kind without a mark": big} {
		require.Equal(t, text, string(typed.Text([]byte(file))), name)
		slow, err := io.ReadAll(typed.Reader(iotest.OneByteReader(strings.NewReader(file))))
		require.NoError(t, err)
		require.Equal(t, text, string(slow), name)
	}
	for _, other := range []string{"", "a", "\n", "\xef\xbb", "caf\xe9", "a\uFEFFb"} {
		require.Equal(t, other, string(typed.Text([]byte(other))), "not changed")
	}
	broken := errors.New("broken")
	_, err := io.ReadAll(typed.Reader(iotest.ErrReader(broken)))
	require.ErrorIs(t, err, broken)
}
