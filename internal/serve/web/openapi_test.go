package web_test

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/santhosh-tekuri/jsonschema/v6"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/serve/web"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/internal/store/bucket/buckettest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

// object is a JSON object of the OpenAPI description.
type object = map[string]any

// description is the OpenAPI description with closed schemas.
var description = sync.OnceValue(func() object {
	document := readDescription()
	closeSchemas(document)
	return document
})

// closeSchemas forbids added fields, so that an undocumented field fails a test.
func closeSchemas(document any) {
	eachObject(document, func(o object) {
		if o["properties"] != nil {
			o["additionalProperties"] = false
		}
	})
}

func readDescription() (document object) {
	text, err := os.ReadFile("openapi.json")
	if err == nil {
		err = json.Unmarshal(text, &document)
	}
	if err != nil {
		panic(err)
	}
	return document
}

// eachObject visits the objects of a JSON value at any depth.
func eachObject(value any, visit func(object)) {
	switch value := value.(type) {
	case object:
		visit(value)
		for _, field := range value {
			eachObject(field, visit)
		}
	case []any:
		for _, item := range value {
			eachObject(item, visit)
		}
	}
}

// A client that validates responses must accept those of later versions.
func TestResponseSchemasAllowAddedFields(t *testing.T) {
	document := readDescription()
	delete(lookUp(document, "components", "schemas"), "Step") // a request
	eachObject(document, func(o object) {
		for _, keyword := range []string{"additionalProperties", "unevaluatedProperties"} {
			require.NotEqual(t, false, o[keyword], "the schema with the fields %v", o["required"])
		}
	})
}

// lookUp returns the object at a path below from, following references, or nil.
func lookUp(from object, path ...string) object {
	if ref, ok := from["$ref"].(string); ok {
		from = lookUp(description(), strings.Split(ref, "/")[1:]...)
	}
	if len(path) == 0 || from == nil {
		return from
	}
	next, _ := from[path[0]].(object)
	return lookUp(next, path[1:]...)
}

// compiledSchemas has the results of compile, by the text of the schema. A compilation takes much
// longer than a request.
var compiledSchemas sync.Map

func compile(t testing.TB, schema object) *jsonschema.Schema {
	t.Helper()
	text := fmt.Sprint(schema)
	if known, ok := compiledSchemas.Load(text); ok {
		return known.(*jsonschema.Schema)
	}
	c := jsonschema.NewCompiler()
	schema = maps.Clone(schema)
	schema["components"] = description()["components"] // for its references
	require.NoError(t, c.AddResource("schema.json", schema))
	compiled, err := c.Compile("schema.json")
	require.NoError(t, err)
	compiledSchemas.Store(text, compiled)
	return compiled
}

func requireFits(t testing.TB, schema object, text string) {
	t.Helper()
	value, err := jsonschema.UnmarshalJSON(strings.NewReader(text))
	require.NoError(t, err)
	require.NoError(t, compile(t, schema).Validate(value), text)
}

const writeToken = "wr1te"

// api sends requests to a handler with writes, and checks each response against the OpenAPI
// description.
type api struct {
	t *testing.T
	http.Handler
}

func newAPI(t *testing.T, s *bucket.Store) api {
	return api{t, web.Handler(s, web.Options{WriteToken: writeToken})}
}

// newSingleAPI returns the API of a cluster of one node, and its default bucket.
func newSingleAPI(t *testing.T, limits driver.Limits) (api, *bucket.Bucket) {
	parts.Long(t) // the bootstrap takes a quarter of a second
	host := buckettest.Alone(t, driver.Options{Limits: limits})
	return newAPI(t, host.Store), buckettest.Open(host.Store, bucket.DefaultBucket)
}

// response is a recorded response, with its JSON fields if it has any.
type response struct {
	*httptest.ResponseRecorder
	etag   string
	fields object
}

// tag returns the entity tag of the entry that a JSON response describes.
func (r response) tag() string { return fmt.Sprintf("%q", r.fields["rev"]) }

// newRequest returns a request such as "PUT /v1/key?key=a". It has the write token, unless the
// headers replace that.
func newRequest(line string, body io.Reader, headers ...string) *http.Request {
	method, target, _ := strings.Cut(line, " ")
	r := httptest.NewRequest(method, target, body)
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded") // the default of curl
	for _, h := range headers {
		name, value, _ := strings.Cut(h, ":")
		r.Header.Add(name, strings.TrimSpace(value))
	}
	if len(r.Header.Values("Authorization")) == 0 {
		r.Header.Set("Authorization", "Bearer "+writeToken)
	}
	return r
}

// expect sends a request and requires the status code.
func (a api) expect(code int, line, body string, headers ...string) response {
	a.t.Helper()
	got := a.send(newRequest(line, strings.NewReader(body), headers...))
	require.Equal(a.t, code, got.Code, "%s %q: %s", line, headers, got.Body)
	return got
}

func (a api) send(r *http.Request) response {
	a.t.Helper()
	got := response{ResponseRecorder: httptest.NewRecorder()}
	ctx, cancel := context.WithTimeout(r.Context(), expect.Timeout) // ends a watch that was expected to fail
	defer cancel()
	a.ServeHTTP(got, r.WithContext(ctx))
	got.etag = got.Header().Get("ETag")
	described := lookUp(description(), "paths", describedPath(r.URL.Path), strings.ToLower(r.Method), "responses", fmt.Sprint(got.Code))
	require.NotNil(a.t, described, "%s %s: status %d is not described: %s", r.Method, r.URL, got.Code, got.Body)
	require.True(a.t, got.etag == "" || lookUp(described, "headers", "ETag") != nil, "the ETag is not described")
	require.Empty(a.t, got.Header().Get("Access-Control-Allow-Origin"))
	if described["content"] == nil {
		require.Empty(a.t, got.Body.String())
		return got
	}
	content := lookUp(described, "content", got.Header().Get("Content-Type"))
	require.NotNil(a.t, content, "the type %q is not described", got.Header().Get("Content-Type"))
	if schema := lookUp(content, "schema"); schema != nil && schema["format"] != "binary" {
		requireFits(a.t, schema, got.Body.String())
		require.NoError(a.t, json.Unmarshal(got.Body.Bytes(), &got.fields))
	}
	return got
}

var (
	keyInPath     = regexp.MustCompile(`(?s)^(/v1/(?:kv|locks))/.*`)
	sessionInPath = regexp.MustCompile(`^/v1/sessions/[^/]+`)
)

// describedPath returns the template of a path.
func describedPath(path string) string {
	return sessionInPath.ReplaceAllString(keyInPath.ReplaceAllString(path, "$1/{key}"), "/v1/sessions/{id}")
}

// The routes that exist are the described ones, need the described token, and accept the described
// parameters.
func TestOpenAPIDescribesRoutesAndReasons(t *testing.T) {
	t.Parallel()
	a, b := newSingleAPI(t, driver.Limits{})
	paths := lookUp(description(), "paths")
	for _, pattern := range web.Patterns(b.Store()) {
		method, path, _ := strings.Cut(strings.Replace(pattern, "...", "", 1), " ")
		if strings.HasPrefix(path, "/v1/") && path != "/v1/openapi.json" {
			require.NotEmpty(t, lookUp(paths, path, strings.ToLower(method))["operationId"], pattern)
		}
	}
	for path := range paths {
		for _, method := range []string{"GET", "PUT", "POST", "DELETE", "PATCH", "OPTIONS"} {
			operation, line := lookUp(paths, path, strings.ToLower(method)), method+" "+path
			if line == "PUT /v1/kv" {
				continue // it lacks its key
			}
			w := httptest.NewRecorder()
			a.ServeHTTP(w, newRequest(line+"?unknown", nil, "Authorization:"))
			require.Equal(t, operation != nil, w.Code == http.StatusBadRequest || w.Code == http.StatusUnauthorized, line)
			require.Equal(t, strings.Contains(fmt.Sprint(operation["security"]), "write"), w.Code == http.StatusUnauthorized, line)
			if operation["parameters"] == nil {
				continue
			}
			var described []string
			for _, p := range operation["parameters"].([]any) {
				if p := lookUp(p.(object)); p["in"] == "query" {
					described = append(described, p["name"].(string))
				}
			}
			_, accepted, _ := strings.Cut(a.expect(http.StatusBadRequest, line+"?unknown", "").fields["error"].(string), "expected ")
			require.ElementsMatch(t, described, regexp.MustCompile(`\w+`).FindAllString(accepted, -1), line)
		}
	}
	security := description()["security"].([]any)
	place := func(scheme string) int {
		return slices.IndexFunc(security, func(s any) bool { return s.(object)[scheme] != nil })
	}
	require.Greater(t, place("read"), place("readPassword"), "a generated client with one secret sends it by the last scheme")
	reasons := lookUp(description(), "components", "schemas", "Error", "properties", "reason")["enum"]
	require.ElementsMatch(t, reasons, slices.Compact(slices.Sorted(slices.Values(web.Reasons()))))
}
