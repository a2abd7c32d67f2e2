package web

import (
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
)

// readCondition parses the condition of a read. The conditions on dates are ignored, as RFC 9110
// requires of a resource without a modification date.
func readCondition(r *http.Request) (bucket.Condition, error) {
	c, _, err := conditionOf(r.Header)
	return c, err
}

// writeCondition parses the condition of a PUT or DELETE. Without one, a client would overwrite a
// lock by accident. It rejects a condition that is never true, which a client would retry forever,
// and one that protects less than its sender expects.
func writeCondition(r *http.Request) (bucket.Condition, error) {
	c, excluded, err := conditionOf(r.Header)
	switch {
	case err != nil:
		return c, err
	case c == bucket.Condition{}:
		return c, errUnconditional
	case c.NotIn != nil && !c.NotIn.All && len(c.NotIn.Revs) == 0:
		return c, noRev("If-None-Match", excluded[0])
	case isContradictory(c):
		return c, badRequest("If-None-Match excludes every entry that If-Match allows: send only one of them")
	case r.Method == http.MethodDelete && c.NotIn != nil && c.NotIn.All:
		return c, badRequest(`a DELETE with If-None-Match: * never erases a key: send If-Match: "REV", or If-Match: *`)
	case c.In != nil && !c.In.All, c.NotIn != nil && c.NotIn.All: // no other header can be more exact
		return c, nil
	}
	for _, name := range conditionalHeaders(r.Header) {
		if name != "If-Match" && name != "If-None-Match" && !isUnmodifiedSince(name) {
			return c, badRequest(`the condition %.40s is not supported: send If-Match: "REV"`, name)
		}
	}
	return c, nil
}

// isContradictory reports whether a condition excludes every entry that it requires.
func isContradictory(c bucket.Condition) bool {
	if c.In == nil || c.NotIn == nil {
		return false
	}
	return c.NotIn.All || !c.In.All && !slices.ContainsFunc(c.In.Revs, c.Holds)
}

// conditionalHeader matches the names of conditions, including misspelled ones.
var conditionalHeader = regexp.MustCompile(`(?i)^if($|[-_]|match|none)`)

// isUnmodifiedSince reports whether a header is the condition on a date that applies to writes.
// Keys have no date, so a write ignores it, provided that the write has another condition.
func isUnmodifiedSince(name string) bool { return name == "If-Unmodified-Since" }

// conditionalHeaders returns the sorted names of a write's conditions. It omits those that apply
// only to reads (RFC 9110, 13.1.3 and 13.1.5).
func conditionalHeaders(h http.Header) (names []string) {
	for name := range h {
		if conditionalHeader.MatchString(name) && name != "If-Modified-Since" && name != "If-Range" {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// conditionOf parses If-Match and If-None-Match, and also returns the tags of the latter. An
// If-Match that no entry can match is an error.
func conditionOf(h http.Header) (c bucket.Condition, excluded []entityTag, err error) {
	required, err := parseTags(h, "If-Match")
	if err != nil {
		return c, nil, err
	}
	excluded, err = parseTags(h, "If-None-Match")
	c = bucket.Condition{In: revsOf(required), NotIn: revsOf(excluded)}
	if c.In != nil && !c.In.All && len(c.In.Revs) == 0 {
		err = noRev("If-Match", required[0])
	}
	return c, excluded, err
}

// entityTag is an element of If-Match or If-None-Match.
type entityTag struct {
	// isAny is set for *, without quotes.
	isAny bool
	text  string
}

// firstTag matches the first entity tag of a list, and the commas around it. A tag may itself
// contain commas.
var firstTag = regexp.MustCompile(`^[ \t,]*(?:W/)?"([^"\x00-\x20\x7f]*)"[ \t]*(?:,[ \t,]*|$)`)

// maxTags is the number of entity tags that a header may list.
const maxTags = 1000

// parseTags returns the tags of a header, or nil if it is absent. An empty list is an error: it
// usually comes from an unset variable, and as If-None-Match it would allow every write.
func parseTags(h http.Header, name string) (tags []entityTag, err error) {
	lines := h.Values(name)
	if len(lines) == 0 {
		return nil, nil
	}
	rest := strings.Trim(strings.Join(lines, ","), " \t")
	if rest == "*" {
		return []entityTag{{isAny: true}}, nil
	}
	for len(tags) < maxTags {
		match := firstTag.FindStringSubmatch(rest)
		if match == nil {
			return nil, badRequest(`%s must be *, or a list of entity tags with their quotes, such as "REV"`, name)
		}
		tags = append(tags, entityTag{text: match[1]})
		rest = rest[len(match[0]):]
		if rest == "" {
			return tags, nil
		}
	}
	return nil, badRequest("%s has more than %d entity tags", name, maxTags)
}

// revsOf returns the entries that the tags match, or nil if there are no tags. A tag that is no rev
// matches nothing.
func revsOf(tags []entityTag) *bucket.RevSet {
	if len(tags) == 0 {
		return nil
	}
	set := &bucket.RevSet{All: tags[0].isAny}
	for _, tag := range tags {
		if rev, err := parseRev(tag.text); err == nil {
			set.Revs = append(set.Revs, rev)
		}
	}
	return set
}

// noRev returns the error for a header that names no entry. It gives the likely cause, judging by
// its first tag.
func noRev(name string, tag entityTag) error {
	if tag.text == "*" {
		return badRequest(`%s has "*", which matches no entry: send * without quotes`, name)
	}
	return badRequest(`%s has %.100q, which is no rev and matches no entry: send an ETag, or the field rev in quotes`, name, tag.text)
}

// checkRead sets the ETag of a read and evaluates its condition, If-Match first. rev is zero if the
// key has no entry. It reports false if it has responded with 304, or returns an error.
func checkRead(w http.ResponseWriter, c bucket.Condition, rev paxos.Rev) (proceed bool, err error) {
	if !rev.IsZero() {
		setETag(w, rev)
	}
	switch {
	case c.In != nil && !c.In.Contains(rev):
		return false, fmt.Errorf("%w: If-Match does not list the entry of the key", errPrecondition)
	case !c.Holds(rev):
		w.Header().Set("Cache-Control", "no-store")
		w.WriteHeader(http.StatusNotModified)
		return false, nil
	}
	return true, nil
}
