package web

import (
	"fmt"
	"net/http"
	"regexp"
	"strings"

	"github.com/paxoskv/paxoskv/internal/bucket"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

// setETag sets the entity tag of a response: the rev in quotes.
func setETag(w http.ResponseWriter, rev paxos.Rev) { w.Header().Set("ETag", `"`+rev.String()+`"`) }

// conditionOf parses If-Match and If-None-Match. The conditions on dates are ignored, as RFC 9110 requires of a
// resource without a modification date.
func conditionOf(r *http.Request) (c bucket.Condition, err error) {
	if c.In, err = parseTags(r.Header, "If-Match", false); err == nil {
		c.NotIn, err = parseTags(r.Header, "If-None-Match", true)
	}
	return c, err
}

// firstTag matches the first entity tag of a list, and the commas around it. A tag may itself contain commas.
var firstTag = regexp.MustCompile(`^[ \t,]*(W/)?"([^"\x00-\x20\x7f]*)"[ \t]*(?:,[ \t,]*|$)`)

// parseTags returns the entries that a header matches, or nil if the header is absent. Weak tags match only with the
// weak comparison, and a tag that is no rev matches nothing. An empty list is an error: it usually comes from an unset
// variable, and as If-None-Match it would allow every write.
func parseTags(h http.Header, name string, weakComparison bool) (*bucket.RevSet, error) {
	lines := h.Values(name)
	if len(lines) == 0 {
		return nil, nil
	}
	rest := strings.Trim(strings.Join(lines, ","), " \t")
	if rest == "*" {
		return &bucket.RevSet{All: true}, nil
	}
	set := new(bucket.RevSet)
	for {
		match := firstTag.FindStringSubmatch(rest)
		if match == nil {
			return nil, badRequest(`%s must be *, or a list of entity tags with their quotes, such as "REV"`, name)
		}
		isWeak, tag := match[1] != "", match[2]
		if rev, err := paxos.ParseRev(tag); err == nil && rev.String() == tag && (weakComparison || !isWeak) {
			set.Revs = append(set.Revs, rev)
		}
		if rest = rest[len(match[0]):]; rest == "" {
			return set, nil
		}
	}
}

// checkRead sets the ETag of a read and evaluates its condition, If-Match first. rev is zero if the key has no entry.
// It reports false if it has responded with 412 or 304.
func checkRead(w http.ResponseWriter, c bucket.Condition, rev paxos.Rev) bool {
	if !rev.IsZero() {
		setETag(w, rev)
	}
	switch {
	case c.In != nil && !c.In.Contains(rev):
		writeError(w, fmt.Errorf("%w: If-Match does not list the entry of the key", errPrecondition))
	case !c.Holds(rev):
		w.Header().Set("Cache-Control", "no-store")
		w.WriteHeader(http.StatusNotModified)
	default:
		return true
	}
	return false
}
