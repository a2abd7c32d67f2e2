package web

import (
	"encoding/json"
	"io"
	"net/http"
	"net/url"
	"regexp"

	"github.com/paxoskv/paxoskv/internal/store/bucket"
)

// ignoredBodyBytes is how much of a body checkIgnoredBody reads.
const ignoredBodyBytes = 4 << 10

// checkIgnoredBody rejects a GET or DELETE whose body has an accepted parameter that its query
// lacks, as curl -d sends it. Without that parameter the request would apply to other keys. Any
// other body is ignored.
func checkIgnoredBody(r *http.Request, query url.Values, accepted []string) error {
	if r.ContentLength == 0 || r.Body == nil || r.Method != http.MethodGet && r.Method != http.MethodDelete {
		return nil
	}
	start, _ := io.ReadAll(io.LimitReader(r.Body, ignoredBodyBytes)) // a broken body is ignored too
	fields := fieldsOf(start)
	for _, name := range accepted {
		value, isInBody := fields[name]
		hasSameResult := name == "timeout" || name == "bucket" && value == bucket.DefaultBucket
		if isInBody && !query.Has(name) && !hasSameResult {
			return badRequest("the body of a %s has the parameter %s: put it in the query of the URL", r.Method, name)
		}
	}
	return nil
}

// formField matches the name of a part of a multipart form, or a name and its value in a form or in
// malformed JSON.
var formField = regexp.MustCompile(`; name="(\w+)"|(\w+)["']?\s*[=:]\s*["']?([^"'&,;}\s]*)`)

// fieldsOf returns the fields of a JSON object or a form.
func fieldsOf(body []byte) map[string]any {
	fields := make(map[string]any)
	if json.Unmarshal(body, &fields) == nil {
		return fields
	}
	for _, match := range formField.FindAllStringSubmatch(string(body), -1) {
		fields[match[1]+match[2]] = match[3]
	}
	return fields
}
