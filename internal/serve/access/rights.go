// Package access reads the file that grants rights to HTTP tokens. docs/operating/http-access.md
// describes its format.
package access

import (
	"fmt"
	"net/url"
	"slices"
	"strings"
	"unicode/utf8"
)

// A Level is what a right allows. Write includes Read.
type Level uint8

// The levels.
const (
	Read Level = iota + 1
	Write
)

func (l Level) String() string { return [...]string{Read: "read", Write: "write"}[l] }

// A Scope is a set of keys. The zero Scope has all keys of all buckets.
type Scope struct {
	// Bucket is empty for every bucket.
	Bucket string
	// Prefix begins the text keys of the scope. If it is empty, the scope also has the keys that
	// are other terms.
	Prefix string
}

// A Right allows access to a scope.
type Right struct {
	Level Level
	Scope
}

// Rights are all rights of a client.
type Rights []Right

// Allow reports whether one of the rights includes the whole of needed.
func (rights Rights) Allow(needed Right) bool {
	return slices.ContainsFunc(rights, func(r Right) bool {
		return r.Level >= needed.Level && (r.Bucket == "" || r.Bucket == needed.Bucket) && strings.HasPrefix(needed.Prefix, r.Prefix)
	})
}

// AllowSome reports whether one of the rights has a level for at least one key of a bucket.
func (rights Rights) AllowSome(l Level, bucket string) bool {
	return slices.ContainsFunc(rights, func(r Right) bool { return r.Level >= l && (r.Bucket == "" || r.Bucket == bucket) })
}

// String returns the text that ParseRight reads.
func (r Right) String() string {
	bucket := "*"
	if r.Bucket != "" {
		bucket = url.PathEscape(r.Bucket)
	}
	return fmt.Sprintf("%s:%s/%s*", r.Level, bucket, strings.ReplaceAll(url.PathEscape(r.Prefix), "%2F", "/"))
}

// ParseRight reads LEVEL:BUCKET/PREFIX*. The final asterisk is required, because a truncated prefix
// would grant more.
func ParseRight(text string) (r Right, err error) {
	level, scope, _ := strings.Cut(text, ":")
	r.Level = map[string]Level{"read": Read, "write": Write}[level]
	scope, isComplete := strings.CutSuffix(scope, "*")
	bucket, prefix, hasPrefix := strings.Cut(scope, "/")
	if r.Level == 0 || !isComplete || !hasPrefix || bucket == "" {
		return Right{}, fmt.Errorf("%.80q is not a right: write read:BUCKET/PREFIX* or write:BUCKET/PREFIX*, with the final *", text)
	}
	if bucket != "*" {
		r.Bucket, err = unescape(bucket)
	}
	if err == nil {
		r.Prefix, err = unescape(prefix)
	}
	if err != nil {
		return Right{}, fmt.Errorf("the right %.80q %w", text, err)
	}
	return r, nil
}

func unescape(escaped string) (string, error) {
	text, err := url.PathUnescape(escaped)
	switch {
	case err != nil:
		return "", fmt.Errorf("has an invalid escape: write %% as %%25")
	case strings.Contains(escaped, "*"):
		return "", fmt.Errorf("has a * before its end: separate rights with spaces, and write a literal * as %%2A")
	case !utf8.ValidString(text):
		return "", fmt.Errorf("is not UTF-8: save the file as UTF-8")
	}
	return text, nil
}
