package config

import (
	"errors"
	"fmt"
	"regexp"
	"strings"

	"github.com/paxoskv/paxoskv/internal/base/typed"
	"github.com/paxoskv/paxoskv/internal/node/driver"
)

// limitOf returns the field of l with the given command-line name, or nil.
func limitOf(l *driver.Limits, name string) *int {
	return map[string]*int{"key": &l.Key, "value": &l.Value, "ties": &l.Ties, "under-way": &l.UnderWay,
		"learned": &l.Learned, "outbox": &l.Outbox, "subscriptions": &l.Subscriptions, "cache": &l.Cache, "stored": &l.Stored}[name]
}

var limitNames = []string{"key", "value", "ties", "under-way", "learned", "outbox", "subscriptions", "cache", "stored"}

// These patterns match the spaces in "key = 1 MB", which do not separate list items.
var (
	spacedEquals = regexp.MustCompile(`\s*=\s*`)
	spacedUnit   = regexp.MustCompile(`(\d)\s+(\pL+(?:[\s,"']|$))`)
)

// setLimits parses a list such as key=1K,value=2M, and adds it to the limits that are set.
func (c *Config) setLimits(s string) error {
	limits := typed.List(spacedUnit.ReplaceAllString(spacedEquals.ReplaceAllString(s, "="), "$1$2"))
	for _, part := range limits {
		name, size, _ := strings.Cut(part, "=")
		limit := limitOf(&c.Limits, strings.ToLower(name))
		if limit == nil {
			return fmt.Errorf("%q is not NAME=SIZE, where NAME is one of %s", part, strings.Join(limitNames, ", "))
		}
		n, err := typed.Size(size)
		if err != nil {
			return fmt.Errorf("the limit %s: %w", name, err)
		}
		if *limit != 0 && *limit != n {
			return fmt.Errorf("the limit %s is set twice, to %d and to %d bytes; remove one of them", name, *limit, n)
		}
		*limit = n
	}
	return errors.Join(errorIf(len(limits) == 0, "it is empty"), c.Limits.Check())
}
