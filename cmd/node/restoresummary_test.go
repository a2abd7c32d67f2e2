package main

import (
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/cmd/node/internal/restore"
)

func summaryOf(r restore.Result, overwrite bool) (out, notices string) {
	var o, n strings.Builder
	printRestoreSummary(&o, &n, r, overwrite)
	return o.String(), n.String()
}

func TestRestoreSummaryKeepsPositionsOfCounts(t *testing.T) {
	out, _ := summaryOf(restore.Result{Restored: 1, Taken: 2, Skipped: 3, Overwritten: 4, Derived: 5}, true)
	require.True(t, strings.HasPrefix(out, "restored: 1, "), out)
	require.Equal(t, ":1,:2,:3\n:4\n:5\n", regexp.MustCompile(`[a-z ]`).ReplaceAllString(out, ""))
}

func TestRestoreSummaryAdvisesOnlyForCountsAboveZero(t *testing.T) {
	_, notices := summaryOf(restore.Result{Restored: 1}, false)
	require.Empty(t, notices)

	_, notices = summaryOf(restore.Result{Taken: 1}, false)
	require.Regexp(t, `^.*conflict.*--overwrite.*\n$`, notices)
	_, notices = summaryOf(restore.Result{Taken: 1}, true)
	require.Contains(t, notices, "new cluster")
	require.NotContains(t, notices, "--overwrite")

	_, notices = summaryOf(restore.Result{Skipped: 1}, false)
	require.Regexp(t, `^.*skipped.*put them again.*\n$`, notices)
}
