package web

import (
	"net/http"
	"net/url"
	"path"
	"strings"
	"unicode/utf8"
)

// keyPaths begin the paths whose rest is a text key.
var keyPaths = []string{"/v1/kv/", "/v1/locks/"}

var errNoKey = badRequest("the key is missing: append it to the path")

// withLiteralKey returns r with the key in its path escaped as one segment. http.ServeMux would
// otherwise redirect a//b and a/../b to other keys.
func withLiteralKey(r *http.Request) (*http.Request, error) {
	switch path := r.URL.Path; { // these usually come from an unset variable, and would be redirected too
	case path == "/v1/locks", path == "/v1/kv" && r.Method == http.MethodPut:
		return nil, errNoKey
	case path == "/v1/sessions/" && r.Method == http.MethodDelete, strings.HasPrefix(path, "/v1/sessions//"):
		return nil, badRequest("the ID of the session is missing: put it after /v1/sessions/")
	}
	for _, start := range keyPaths {
		if key, ok := strings.CutPrefix(r.URL.Path, start); ok {
			literal, target := *r, *r.URL
			target.RawPath = start + strings.ReplaceAll(url.PathEscape(key), ".", "%2E")
			literal.URL = &target
			return &literal, nil
		}
		if strings.HasPrefix(path.Clean("/"+r.URL.Path)+"/", start) && r.URL.Path+"/" != start {
			return nil, badRequest("the path must begin with %s: check the base URL for a final slash", start)
		}
	}
	return r, nil
}

// textKey returns the key in the path.
func (p *params) textKey() string {
	key := p.request.PathValue("key")
	switch {
	case p.err != nil:
	case key == "":
		p.err = errNoKey
	case !utf8.ValidString(key):
		p.err = badRequest("the key is not UTF-8: encode text as UTF-8, and write a %% as %%25")
	case strings.ContainsFunc(key, func(r rune) bool { return r < ' ' }):
		p.err = badRequest("the key has a control character: write a %% as %%25, or use /v1/key")
	}
	return key
}

// text returns an optional parameter that is a key or a prefix.
func (p *params) text(name string) string {
	text := p.Get(name)
	if p.err == nil && strings.HasSuffix(text, " ") && strings.Contains(p.request.URL.RawQuery+"&", "+&") { // c++ would be "c  "
		p.err = badRequest("%s ends with a +, which in a URL stands for a space: write a plus as %%2B, and a space as %%20", name)
	}
	return text
}
