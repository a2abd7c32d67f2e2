package typed

import (
	"fmt"
	"math"
	"regexp"
	"strconv"
	"strings"
	"time"
)

const day = 24 * time.Hour

// units maps every accepted unit name to its duration.
var units = func() map[string]time.Duration {
	all := make(map[string]time.Duration)
	for names, unit := range map[string]time.Duration{
		"ns": time.Nanosecond, "us µs μs": time.Microsecond, "ms msec": time.Millisecond, "s sec secs second seconds": time.Second,
		"m min mins minute minutes": time.Minute, "h hr hrs hour hours": time.Hour, "d day days": day, "w week weeks": 7 * day,
	} {
		for _, name := range strings.Fields(names) {
			all[name] = unit
		}
	}
	return all
}()

// durationPart matches a leading number with its unit.
var durationPart = regexp.MustCompile(`^([0-9]+(?:\.[0-9]+)?) *([\pL]*) *`)

// Duration parses a positive duration, such as 500ms, 5s, 1h30m or 1d (24 hours).
func Duration(text string) (time.Duration, error) {
	var sum float64
	rest := strings.TrimSpace(text)
	for rest != "" || sum < 1 {
		found := durationPart.FindStringSubmatch(rest)
		if found == nil {
			return 0, fmt.Errorf("%q is not a duration longer than 0, such as 500ms, 5s, 1h30m or 1d", text)
		}
		number, name := found[1], found[2]
		if name != "M" { // ambiguous, minutes or months, so it stays unknown
			name = strings.ToLower(name)
		}
		unit, known := units[name]
		if !known {
			return 0, fmt.Errorf("%q has no unit after %s: %[2]sms, %[2]ss, %[2]sm, %[2]sh or %[2]sd is expected", text, number)
		}
		n, _ := strconv.ParseFloat(number, 64) // the pattern has digits only
		sum += n * float64(unit)
		rest = rest[len(found[0]):]
	}
	if sum >= math.MaxInt64 {
		return 0, fmt.Errorf("%q is too long", text)
	}
	return time.Duration(math.Round(sum)), nil
}
