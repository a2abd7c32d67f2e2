package planned

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// Each history is a list of events "NODE TYPE SUBJECT NUMBER DETAIL".
func TestHistoryReportsEachViolation(t *testing.T) {
	const served = "a started e 0 -, c acknowledged e 1 s, a handled e 1 s"
	const added = "a called h 0 x, a called h 0 y, a added h 1 x"
	for events, want := range map[string]string{
		served + ", a stopped e 0 -, b started e 1 -":                  "",
		served + ", a stopped e 0 -, b started e 0 -":                  "state is lost",
		served + ", o exited a 0 -":                                    "state is lost",
		served + ", b started e 1 -":                                   "two instances overlap",
		served + ", a handled e 1 s":                                   "duplicated or reordered",
		served + ", c acknowledged e 2 s":                              "a cast is lost",
		served + ", c acknowledged e 2 s, a handled e 3 s":             "a cast is lost",
		served + ", a handled e 2 s, c acknowledged e 2 s":             "",
		"c acknowledged e 1 s, a received e 1 s, c refused e 0 -":      "",
		"c acknowledged e 1 s, a received e 2 s":                       "a cast is lost",
		"a entered e 0 -, a returned e 0 -, b entered e 0 -":           "",
		"a entered e 0 -, b entered e 0 -":                             "a callback was interrupted",
		"a entered e 0 -, o exited a 0 -":                              "a callback was interrupted",
		"c armed e 0 -":                                                "has not fired",
		"c armed e 0 -, a fired e 0 -":                                 "",
		"a failed locks 0 x":                                           "a call has failed",
		"o outage_began - 0 -, a failed locks 0 x":                     "",
		"o outage_began - 0 -, a wrote k 1 -, a read k 0 -":            "a write is lost",
		"o full_began - 0 -, a failed locks 0 full":                    "",
		"o full_began - 0 -, a failed locks 0 indeterminate":           "a call has failed",
		"o full_began - 0 -, o full_ended - 0 -, a failed k 0 full":    "a call has failed",
		"a wrote k 1 -, a read k 3 -":                                  "a write is duplicated",
		"a locked k 1 -, b locked k 2 -":                               "two holders overlap",
		"a locked k 1 -, o signaled a 0 -, b locked k 2 -":             "",
		"a locked k 2 -, a unlocking k 2 -, b locked k 1 -":            "the fencing token",
		"a started singleton/clock 0 -, a stopped singleton/clock 0 -": "a holder was notified",

		added + ", a added h 2 y":                                        "",
		added + ", a confirmed h 0 y":                                    "",
		added + ", a called h 0 z, a added h 3 z, a added h 2 y":         "",
		added + ", a indeterminate h 0 y, a called h 0 z, a added h 3 z": "",
		added + ", a added h 1 y":                                        "an increment is lost",
		added + ", a undone h 0 y, a called h 0 z, a added h 1 z":        "an increment is lost",
		added + ", a added h 3 y":                                        "applied twice",
		added + ", a undone h 0 y, a called h 0 z, a confirmed h 2 z":    "although it has failed",
		added + ", a called h 0 z, a confirmed h 0 z":                    "a confirmed read is stale",
	} {
		h := newHistory()
		for text := range strings.SplitSeq(events, ", ") {
			e, err := ParseEvent("time\t" + strings.ReplaceAll(text, " ", "\t"))
			require.NoError(t, err)
			h.add(e)
		}
		found := strings.Join(h.violations, "") + h.missingMessage(h.position) + h.missingAlarm()
		require.Contains(t, found, want, events)
		require.Equal(t, want == "", found == "", "%s: %s", events, found)
	}
}

func TestHotEntityMustMoveAndShareSaves(t *testing.T) {
	h := newHistory()
	for _, e := range []Event{{Type: Added, Number: 1, Detail: "x a"}, {Type: Undone}, {Type: Confirmed}} {
		h.add(e)
	}
	require.Contains(t, h.missingHotWork("", "a", 0), Shared)
	h.add(Event{Type: Shared})
	require.Empty(t, h.missingHotWork("", "a", 0))
	require.Contains(t, h.missingHotWork("", "a", h.position), "no progress")
	require.Contains(t, h.missingHotWork("", "b", 0), "does not move")
}
