package main

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// printedEntry is a line of the format json.
type printedEntry struct {
	Key, Value, Rev, Since string
	Ties                   []string
}

// expectEntry runs a command that prints an entry, and requires its exit status.
func (r *testCluster) expectEntry(t *testing.T, want int, format string, args ...any) (e printedEntry) {
	t.Helper()
	line := fmt.Sprintf(format, args...)
	out, errs, status := r.run(t, line+" -o json")
	require.Equal(t, want, status, "%s: %s", line, errs)
	if out != "" {
		first, _, _ := strings.Cut(out, "\n")
		require.NoError(t, json.Unmarshal([]byte(first), &e), out)
	}
	return e
}

func TestKeysAreSwappedRenewedAndDeleted(t *testing.T) {
	r := startCluster(t)
	first := r.expectEntry(t, statusOK, "put a 1 --mutable")
	second := r.expectEntry(t, statusOK, "swap a 2 --rev %s --at 2", first.Rev)
	require.Equal(t, []string{"2", first.Rev}, []string{second.Value, second.Since})
	require.Equal(t, second, r.expectEntry(t, statusChanged, "swap a 3 --rev %s", first.Rev))
	require.Equal(t, second, r.expectEntry(t, statusChanged, "delete a --rev %s", first.Rev))

	watch := r.command(t, "watch a -o json")
	events := lines(t, watch, watch.StdoutPipe)
	defer func() { _ = watch.Process.Kill(); _ = watch.Wait() }()
	require.True(t, events.Scan())
	var watched printedEntry
	require.NoError(t, json.Unmarshal(events.Bytes(), &watched))
	for _, shown := range []printedEntry{watched, r.expectEntry(t, statusOK, "get a"), r.expectEntry(t, statusOK, "keys")} {
		require.Equal(t, []string{second.Rev, first.Rev}, []string{shown.Rev, shown.Since})
		require.Contains(t, shown.Ties, "{mutable,true}")
	}

	r.shell(t, "swap a {3, x} rev "+first.Rev, "{error,{changed,2}}")
	r.shell(t, "swap a {3, x} --rev "+second.Rev, "{ok,{3,x}}")
	out, _, _ := r.run(t, "keys -o json")
	_, asTerm, _ := strings.Cut(strings.ReplaceAll(out, `\"`, `"`), "{since,")
	r.shell(t, "delete a rev "+asTerm[:strings.Index(asTerm, "}")+1], "{error,{changed,{3,x}}}")
	r.shell(t, "delete a", "ok")
	r.shell(t, "delete a", "{error,not_found}")
	r.expectEntry(t, statusNotFound, "swap a 4 --rev %s", second.Rev)

	lease := r.expectEntry(t, statusOK, "put lease me --until +1h")
	renewed := r.expectEntry(t, statusOK, "renew lease --rev %s --until 2999-01-01T00:00Z", lease.Rev)
	require.Equal(t, lease.Rev, renewed.Since)
	require.Contains(t, r.expectEntry(t, statusOK, "get lease").Ties, "{until,32472144000000}")
	require.Equal(t, renewed, r.expectEntry(t, statusOK, "renew lease --rev %s --until +1s", lease.Rev), "it never shortens")
	shortened := r.expectEntry(t, statusOK, "swap lease you --rev %s --until +1h", renewed.Rev)
	require.Equal(t, shortened.Rev, shortened.Since, "a new tenure")
	r.expectEntry(t, statusNotFound, "renew lease --rev %s --until +2h", lease.Rev)
	r.expectEntry(t, statusOK, "delete lease --rev %s", shortened.Rev)

	permanent := r.expectEntry(t, statusOK, "get ready")
	require.Empty(t, permanent.Since)
	r.expectEntry(t, statusFailed, "swap ready no --rev %s", permanent.Rev)
	r.expectEntry(t, statusFailed, "renew ready --rev %s --until +1h", permanent.Rev)
}

func TestDeleteBreaksLockAndKillsItsJob(t *testing.T) {
	r := startCluster(t)
	holder, out := r.under(t, "job", "1m", "trap 'echo stops; exit' TERM; sleep 600 &", "wait")
	r.shell(t, "delete job", "ok")
	require.False(t, out.Scan(), "the job has had time to print %q", out.Text())
	require.Error(t, wait(t, holder))
	require.Equal(t, statusFailed, holder.ProcessState.ExitCode())
	_, errs, status := r.run(t, "lock job --try -- true")
	require.Equal(t, statusOK, status, errs)
}
