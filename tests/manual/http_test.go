package manual_test

import (
	"encoding/json"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/markdown"
)

type jsonObject = map[string]any

// The HTTP reference has the routes, parameters and error statuses of the OpenAPI description, and
// its samples have only fields of that. Package web checks the description against the server.
func TestHTTPPageMatchesOpenAPI(t *testing.T) {
	api, page := readOpenAPI(t), markdown.Read(t, root+"/docs/reference/http.md")

	routes, statuses := map[string][]string{"GET /v1/openapi.json": nil}, make(map[string]bool)
	for path := range api.at(api, "paths") {
		for method := range api.at(api, "paths", path) {
			if operation := api.at(api, "paths", path, method); strings.HasPrefix(path, "/v1/") && operation != nil {
				routes[strings.ToUpper(method)+" "+path] = api.queryParameters(api.at(api, "paths", path), operation)
				for status := range api.at(operation, "responses") {
					statuses[status] = true
				}
			}
		}
	}
	rows := append(page.Table("Text routes"), page.Table("Term routes")...)
	require.Len(t, rows, len(routes))
	for _, row := range rows {
		route := markdown.Code(row["Route"])[0]
		require.Contains(t, routes, route)
		require.ElementsMatch(t, routes[route], markdown.Code(row["Parameters"]), route)
	}
	var documented []string
	for _, row := range page.Table("Status codes") {
		documented = append(documented, regexp.MustCompile(`\d+`).FindAllString(row["Status"], -1)...)
	}
	documented = slices.Compact(documented) // a status has one row for each reason
	require.ElementsMatch(t, slices.DeleteFunc(slices.Collect(maps.Keys(statuses)), func(s string) bool { return s < "400" || s == "default" }), documented)

	samples := strings.Split(page.Block("json"), "\n")
	for i, path := range []string{"/v1/key", "/v1/keys", "/v1/cluster"} {
		var sample any
		require.NoError(t, json.Unmarshal([]byte(samples[i]), &sample))
		api.requireFields(t, api.at(api, "paths", path, "get", "responses", "200", "content", "application/json", "schema"), sample)
	}
	for _, row := range page.Table("Responses") {
		var sample any
		require.NoError(t, json.Unmarshal([]byte(markdown.Code(row["Response"])[0]), &sample))
		method, path, _ := strings.Cut(markdown.Code(row["Request"])[0], " ")
		responses := api.at(api, "paths", path, strings.ToLower(method), "responses")
		success := slices.Min(slices.Collect(maps.Keys(responses)))
		api.requireFields(t, api.at(responses, success, "content", "application/json", "schema"), sample)
	}
}

type openAPI jsonObject

func readOpenAPI(t *testing.T) (api openAPI) {
	text, err := os.ReadFile(root + "/internal/serve/web/openapi.json")
	require.NoError(t, err)
	require.NoError(t, json.Unmarshal(text, &api))
	return api
}

// at returns the object at a path below from, following references, or nil.
func (api openAPI) at(from jsonObject, path ...string) jsonObject {
	if ref, ok := from["$ref"].(string); ok {
		from = api.at(api, strings.Split(ref, "/")[1:]...)
	}
	if len(path) == 0 {
		return from
	}
	next, _ := from[path[0]].(jsonObject)
	return api.at(next, path[1:]...)
}

// queryParameters returns the names of the query parameters of a path and its operation.
func (api openAPI) queryParameters(owners ...jsonObject) (names []string) {
	for _, owner := range owners {
		parameters, _ := owner["parameters"].([]any)
		for _, p := range parameters {
			if parameter := api.at(p.(jsonObject)); parameter["in"] == "query" {
				names = append(names, parameter["name"].(string))
			}
		}
	}
	return names
}

// requireFields requires that a schema has each field of a sample.
func (api openAPI) requireFields(t *testing.T, schema jsonObject, sample any) {
	switch sample := sample.(type) {
	case jsonObject:
		for name, value := range sample {
			field := api.at(schema, "properties", name)
			require.NotNil(t, field, "the API has no field %s", name)
			api.requireFields(t, field, value)
		}
	case []any:
		for _, item := range sample {
			api.requireFields(t, api.at(schema, "items"), item)
		}
	}
}
