package web

import (
	"maps"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"
)

var (
	// repeatable are the parameters that a query may have more than once.
	repeatable = []string{"tie", "name[]"}
	// emptiable are the parameters that need no value. Any other empty one usually comes from an
	// unset variable.
	emptiable = []string{"raw", "mutable", "verbose", "after", "sorted", "stale", "watch", "permanent", "terms",
		"values", "ties", "count", "keys", "force"}
)

// parseQuery returns the parameters of r, and rejects all but the accepted ones: a misspelled until
// would create a permanent key, and a misspelled prefix would list every key.
func parseQuery(r *http.Request, accepted []string) (url.Values, error) {
	query := withoutCacheBusters(r.URL.RawQuery)
	values, err := url.ParseQuery(query)
	if err != nil {
		return nil, badRequest("the query is invalid: %v; separate parameters with &, and write %% as %%25 and ; as %%3B", err)
	}
	for _, name := range slices.Sorted(maps.Keys(values)) {
		if err := checkParameter(name, values[name], accepted); err != nil {
			return nil, err
		}
	}
	for pair := range strings.SplitSeq(query, "&") {
		if strings.Contains(pair, "+") && plusInQuotes.MatchString(pair) { // the expression is slow
			return nil, badRequest("%.40q has a + in quotes, which a URL turns into a space: write a plus as %%2B, and a space as %%20", pair)
		}
	}
	return values, checkIgnoredBody(r, values, accepted)
}

// withoutCacheBusters removes the parameters whose names start with an underscore.
func withoutCacheBusters(query string) string {
	var kept strings.Builder
	for pair := range strings.SplitSeq(query, "&") {
		isBuster := strings.HasPrefix(pair, "_") && !strings.Contains(pair, ";") // a semicolon may hide a parameter
		if pair == "" || isBuster {
			continue
		}
		if kept.Len() > 0 {
			kept.WriteByte('&')
		}
		kept.WriteString(pair)
	}
	return kept.String()
}

// plusInQuotes matches a + between unescaped quotes. A form encoder, for which + is a space,
// escapes the quotes too.
var plusInQuotes = regexp.MustCompile(`^([^"']|"[^"+]*"|'[^'+]*')*("[^"+]*\+[^"]*"|'[^'+]*\+[^']*')`)

func checkParameter(name string, values, accepted []string) error {
	switch {
	case len(accepted) == 0:
		return badRequest("unknown parameter %.40q: this route has none", name)
	case !slices.Contains(accepted, name):
		return badRequest("unknown parameter %.40q: expected %s", name, strings.Join(accepted, ", "))
	case len(values) > 1 && !slices.Contains(repeatable, name):
		return badRequest("the parameter %s is given %d times", name, len(values))
	}
	for _, value := range values {
		switch {
		case value == "" && !slices.Contains(emptiable, name):
			return badRequest("the parameter %s is empty: give it a value, or omit it", name)
		case !utf8.ValidString(value):
			return badRequest("the parameter %s is not UTF-8: encode text as UTF-8, and write a %% as %%25", name)
		case name != "after" && strings.ContainsFunc(value, isControl): // after repeats a stored key
			return badRequest(`the parameter %s has a control character: write a %% as %%25, and a control character as in \x10`, name)
		}
	}
	return nil
}

// isControl reports whether r is a control character other than whitespace. In a URL it usually
// comes from an unescaped percent sign, as in sale%10.
func isControl(r rune) bool { return r < ' ' && r != '\t' && r != '\n' && r != '\r' }

// losesPlus reports whether a query has a term with an unescaped + at one end that its sender may
// not mean as a space: c++ would be the key c, and +49 the key 49.
func losesPlus(query, text string) bool {
	trimmed := strings.Trim(text, " ")
	if trimmed == text || trimmed == "" {
		return false
	}
	isNumber := trimmed[0] >= '0' && trimmed[0] <= '9'
	isDelimited := strings.ContainsAny(trimmed[len(trimmed)-1:], `"'}]>`)
	for pair := range strings.SplitSeq(query, "&") {
		_, sent, _ := strings.Cut(pair, "=")
		if decoded, _ := url.QueryUnescape(sent); decoded == text {
			return isNumber && strings.HasPrefix(sent, "+") || !isDelimited && strings.HasSuffix(sent, "+")
		}
	}
	return false
}

// accepting returns h for the requests that have only the named parameters.
func accepting(h http.Handler, names ...string) endpoint {
	return func(w http.ResponseWriter, r *http.Request) error {
		_, err := parseQuery(r, names)
		if err == nil {
			h.ServeHTTP(w, r)
		}
		return err
	}
}
