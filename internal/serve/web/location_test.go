package web_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/store/bucket/buckettest"
)

func TestLocationNamesWhatWasCreated(t *testing.T) {
	t.Parallel()
	a, b := newSingleAPI(t, driver.Limits{})
	buckettest.Open(b.Store(), "jobs")
	for _, mount := range []string{"", "/store"} {
		send := func(method, target string, headers ...string) *httptest.ResponseRecorder {
			w := httptest.NewRecorder()
			http.StripPrefix(mount, a).ServeHTTP(w, newRequest(method+" "+target, nil, headers...))
			return w
		}
		for line, want := range map[string]string{
			"POST /v1/sessions?ttl=1h":             `/v1/sessions/[\w-]+`,
			"POST /v1/sessions?ttl=1h&bucket=jobs": `/v1/sessions/[\w-]+\?bucket=jobs`,
			"PUT /v1/kv/k?ttl=1h&bucket=jobs":      `/v1/kv/k\?bucket=jobs`,
			"PUT /v1/kv/a/../b%3F":                 `/v1/kv/a%2F%2E%2E%2Fb%3F`,
			"PUT /v1/key?key={a,1}&mutable&raw":    `/v1/key\?key=%7Ba%2C1%7D&raw=`,
		} {
			method, target, _ := strings.Cut(line, " ")
			var ifAbsent, ifPresent []string
			if method == http.MethodPut {
				ifAbsent, ifPresent = []string{create}, []string{anyEntry}
			}
			created := send(method, mount+target, ifAbsent...)
			require.Equal(t, http.StatusCreated, created.Code, created.Body)
			location := created.Header().Get("Location")
			require.Regexp(t, fmt.Sprintf("^%s%s$", mount, want), location)
			require.Equal(t, http.StatusNoContent, send(http.MethodDelete, location, ifPresent...).Code, location)
		}
	}
}

func TestLocationIsOmittedForLongKeyAndReplacement(t *testing.T) {
	t.Parallel()
	a, _ := newSingleAPI(t, driver.Limits{})
	require.Empty(t, a.expect(201, "PUT /v1/kv/"+strings.Repeat("a/", 400), "1").Header().Get("Location"))
	require.NotEmpty(t, a.expect(201, "PUT /v1/kv/k", "1").Header().Get("Location"))
	require.Empty(t, a.expect(200, "PUT /v1/kv/k", "2").Header().Get("Location"))
}

func TestEveryDescribedCreationHasLocation(t *testing.T) {
	eachObject(description(), func(o object) {
		if created := lookUp(o, "responses", "201"); created != nil {
			require.NotNil(t, lookUp(created, "headers", "Location"), o["operationId"])
		}
	})
}
