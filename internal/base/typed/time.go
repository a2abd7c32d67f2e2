package typed

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"
)

var (
	number = regexp.MustCompile(`^[0-9]+$`)
	date   = regexp.MustCompile(`^[0-9]{4}-[0-9]`)
)

// Time parses a point in time: an offset from now, such as +5s or +1d, an ISO 8601 date with time
// and zone, or a Unix timestamp.
func Time(text string, now time.Time) (time.Time, error) {
	text = strings.TrimSpace(text)
	switch {
	case number.MatchString(text):
		return parseUnixTime(text)
	case date.MatchString(text):
		t, err := parseDate(text)
		if err == nil && t.IsZero() { // callers would take it for no time at all
			err = fmt.Errorf("%q is the zero time, which usually comes from an unset variable: give a later one", text)
		}
		return t, err
	}
	d, isOffset := Offset(text)
	if !isOffset {
		return time.Time{}, fmt.Errorf("%q is neither a distance from now, such as +60s or +1d, "+
			"nor a date, such as 2026-12-24T08:00Z, nor milliseconds since 1970", text)
	}
	return now.Add(d), nil
}

// Offset returns the duration of a text that Time would take as an offset from now, and reports
// whether it is one.
func Offset(text string) (time.Duration, bool) {
	d, err := Duration(strings.TrimPrefix(strings.TrimSpace(text), "+"))
	return d, err == nil
}

// parseUnixTime parses a Unix timestamp in milliseconds. A value below 1e11 is taken as seconds,
// because as milliseconds it would be before 1974. A value beyond the year 9999, such as a
// timestamp in microseconds, is rejected.
func parseUnixTime(text string) (time.Time, error) {
	n, err := strconv.ParseInt(text, 10, 64)
	if n < 1e9 { // probably a duration without its unit
		_, err = Duration(text)
		return time.Time{}, err
	}
	if t, err := time.Parse("20060102150405", text); err == nil && t.Year()/100 == 20 { // as milliseconds, this would be in the 27th century
		return time.Time{}, fmt.Errorf("%s looks like a date: write it with its zone, such as %s", text, t.Format(time.RFC3339))
	}
	t := time.UnixMilli(n)
	if n < 1e11 {
		t = time.Unix(n, 0)
	}
	if err != nil || t.Year() > 9999 {
		return time.Time{}, fmt.Errorf("%s is later than the year 9999: milliseconds since 1970 are expected", text)
	}
	return t, nil
}

// parseDate parses the common forms of an ISO 8601 date with time and zone.
func parseDate(text string) (time.Time, error) {
	spelt := strings.Replace(strings.ToUpper(text), " ", "T", 1)
	for _, utc := range []string{" UTC", " GMT", "UTC"} {
		spelt = strings.TrimSuffix(spelt, utc)
		if len(spelt) < len(text) {
			spelt += "Z"
			break
		}
	}
	for _, clock := range []string{"15:04:05", "15:04"} {
		for _, zone := range []string{"Z07:00", "Z0700", "Z07"} {
			if t, err := time.Parse("2006-01-02T"+clock+zone, strings.Replace(spelt, " ", "", 1)); err == nil {
				return t, nil
			}
		}
	}
	return time.Time{}, fmt.Errorf("%q is not a date with its time and zone, such as 2026-12-24T08:00Z (UTC) or 2026-12-24T08:00+01:00", text)
}
