package web

import (
	"net/http"
	"regexp"
	"strings"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// setETag sets the entity tag of a response: the rev in quotes.
func setETag(w http.ResponseWriter, rev paxos.Rev) { w.Header().Set("ETag", `"`+rev.String()+`"`) }

// codingSuffix matches what proxies append to the ETag of a response that they compress, such as
// -gzip.
var codingSuffix = regexp.MustCompile(`[-;:+]+[a-z]+$`)

// parseRev parses a rev or an ETag, in a header or in a body. It accepts a tag that a compressing
// proxy has weakened or extended. RFC 9110 would let no such tag satisfy If-Match, but a rev names
// one entry in every encoding.
func parseRev(text string) (paxos.Rev, error) {
	const padding = "\uFEFF\" \t\r\n"
	text = strings.TrimPrefix(strings.Trim(text, padding), `W/"`)
	if rev, err := paxos.ParseRev(text); err == nil { // the expression is slow
		return rev, nil
	}
	return paxos.ParseRev(codingSuffix.ReplaceAllString(text, ""))
}
