package web

import (
	"net/http"
	"net/url"
	"path"
	"strings"
)

// maxLocationBytes bounds the header Location. A proxy fails a response whose header exceeds its
// buffer, which in nginx has 4 KiB. Without the header, a 201 refers to the URL of the request
// (RFC 9110, 15.3.2).
const maxLocationBytes = 1 << 10

// setLocation names the resource that the request has created, at an escaped path of the handler.
// It keeps the parameters that select the resource.
func (p *params) setLocation(w http.ResponseWriter, escapedPath string) {
	query := make(url.Values)
	for _, name := range []string{"bucket", "key", "raw"} {
		if p.Has(name) {
			query.Set(name, p.Get(name))
		}
	}
	location := path.Join("/", mountPath(p.request), escapedPath)
	if len(query) > 0 {
		location += "?" + strings.ReplaceAll(query.Encode(), "+", "%20") // see losesPlus
	}
	if len(location) <= maxLocationBytes {
		w.Header().Set("Location", location)
	}
}

// mountPath returns the escaped prefix that http.StripPrefix has removed from the request's path.
func mountPath(r *http.Request) string {
	sent, err := url.ParseRequestURI(r.RequestURI)
	if err != nil || !strings.HasSuffix(sent.Path, r.URL.Path) {
		return ""
	}
	mount := url.URL{Path: strings.TrimSuffix(sent.Path, r.URL.Path)}
	return mount.EscapedPath()
}
