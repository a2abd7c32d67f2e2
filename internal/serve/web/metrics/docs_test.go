package metrics

import (
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/stretchr/testify/require"
	"go.yaml.in/yaml/v3"
)

const docs = "../../../../docs/monitoring"

// metric matches a metric name, with any histogram suffix.
var metric = regexp.MustCompile(`paxoskv_[a-z_]+`)

// The documentation names every metric. Neither it, the dashboard nor the alerts name an unknown
// one.
func TestDocsMatchMetricNames(t *testing.T) {
	descriptions := make(chan *prometheus.Desc, 1000)
	newCollector(Source{}).Describe(descriptions)
	close(descriptions)
	real := make(map[string]bool)
	for d := range descriptions {
		real[metric.FindString(d.String())] = true
	}
	named := func(path string) map[string]bool {
		text, err := os.ReadFile(path)
		require.NoError(t, err)
		names := make(map[string]bool)
		for _, name := range metric.FindAllString(string(text), -1) {
			names[strings.TrimSuffix(name, "_bucket")] = true
		}
		return names
	}
	require.Equal(t, real, named("../../../../docs/reference/metrics.md"))
	for _, file := range []string{"alerts.yml", "dashboard.json"} {
		names := named(filepath.Join(docs, file))
		require.NotEmpty(t, names)
		require.Subset(t, real, names, file)
	}
}

func TestAlertsAndDashboardParse(t *testing.T) {
	text, err := os.ReadFile(filepath.Join(docs, "alerts.yml"))
	require.NoError(t, err)
	var rules struct {
		Groups []struct {
			Rules []struct {
				Alert, Expr, For string
				Annotations      struct{ Summary, Description string }
			}
		}
	}
	require.NoError(t, yaml.Unmarshal(text, &rules))
	for _, r := range rules.Groups[0].Rules {
		require.NotContains(t, []string{r.Alert, r.Expr, r.For, r.Annotations.Summary, r.Annotations.Description}, "", r.Alert)
	}
	text, err = os.ReadFile(filepath.Join(docs, "dashboard.json"))
	require.NoError(t, err)
	var dashboard struct{ Panels []struct{ ID int } }
	require.NoError(t, json.Unmarshal(text, &dashboard))
	for i, p := range dashboard.Panels {
		require.Equal(t, i+1, p.ID, "Grafana needs a number of its own for each panel")
	}
}
