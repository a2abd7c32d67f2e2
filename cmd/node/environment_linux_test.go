package main

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

// with returns the cluster for commands that have further environment variables.
func (r *testCluster) with(variables ...string) *testCluster {
	other := *r
	other.env = slices.Concat(r.env, variables)
	return &other
}

func TestEnvironmentNeverChangesCommandsSilently(t *testing.T) {
	r := startCluster(t, "--nodes", "1", "--bucket", "jobs")
	for _, step := range []struct{ variable, line, notice string }{
		{"PAXOSKV_BUCKET=jobs", "put a 1", `PAXOSKV_BUCKET="jobs".*sets --bucket`},
		{"PAXOSKV_BUCKET=jobs", "lock l true", "sets --bucket"},
		{"PAXOSKV_NODE=node1@127.0.0.1", "put b 1", "sets --node"},
		{"PAXOSKV_KEY=ready", "put c 1", "sets --key"},
		{"PAXOSKV_UNTIL=+1h", "put d 1", "sets --until"},
		{"PAXOSKV_TEXT=yes", "put e 1", "sets --text"},
		{"PAXOSKV_DEFAULT=7", "get none", "sets --default"},
		{"PAXOSKV_BUCKET=jobs", "get a --bucket jobs", ""},
		{"PAXOSKV_AT=1", "get ready", ""},
		{"PAXOSKV_OUTPUT=json", "get ready", ""},
	} {
		_, errs, status := r.with(step.variable).run(t, step.line)
		require.Equal(t, statusOK, status, errs)
		require.Regexp(t, step.notice, errs, step)
		require.Equal(t, step.notice == "", errs == "", "%v: %s", step, errs)
	}

	saved, errs, status := r.with("PAXOSKV_BUCKET=jobs").run(t, "backup")
	require.Equal(t, statusOK, status, errs)
	require.Contains(t, saved, `"ready"`, "a key of the default bucket")
	require.Contains(t, errs, "backup ignores PAXOSKV_BUCKET")

	_, errs, _ = r.with("PAXOSKV_DELETE=yes").run(t, "entity accounts alice")
	require.Contains(t, errs, "entity ignores PAXOSKV_DELETE")
	require.Regexp(t, "unknown kind accounts", errs)
}
