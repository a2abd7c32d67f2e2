package alarms

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// The histories are lists of events "TIME TYPE [NUMBER [AT]]" of one timer.
const (
	set          = "1 saving 1 50, 2 saved 1 50, "
	backUp       = "3 backing_up, 4 backed_up, "
	cancel       = "5 saving 2, 6 saved 2, "
	postpone     = "5 saving 2 80, 6 saved 2 80, "
	restore      = "7 restoring, 9 restored, "
	canceledLate = "55 saving 2, 56 saved 2, "
	restoredLate = "60 restoring, 61 restored, "
)

func historyOf(t *testing.T, events string) *history {
	h := newHistory()
	for text := range strings.SplitSeq(strings.TrimSuffix(events, ", "), ", ") {
		fields := append(strings.Fields(text), "0", "0")[:4]
		e, err := parseEvent(strings.Join(fields, " ") + " id Go node\n")
		require.NoError(t, err)
		h.add(e)
	}
	return h
}

func TestCheckerReportsEachViolation(t *testing.T) {
	for name, c := range map[string]struct{ events, want string }{
		"on time":    {set + "50 woke 1", ""},
		"twice":      {set + "50 fired 1, 60 woke 1", ""},
		"never":      {set, Lost},
		"early":      {set + "49 woke 1", Early},
		"never set":  {"50 woke 0", Canceled},
		"set again":  {set + "50 woke 1, 60 saving 2 80, 61 saved 2 80", Lost},
		"noted late": {"1 saving 1 50, " + cancel + "7 saved 1 50", ""},

		"canceled":                     {set + cancel, ""},
		"cancellation ignored":         {set + cancel + "50 woke 2", Canceled},
		"stale instance":               {set + cancel + "50 fired 1", Canceled},
		"stale instance, canceled due": {set + canceledLate + "57 fired 1", ""},
		"postponed":                    {set + postpone + "80 woke 2", ""},
		"postponed and lost":           {set + postpone, Lost},
		"postponement ignored":         {set + postpone + "50 woke 2", Early},
		"stale instance, postponed":    {set + postpone + "50 fired 1, 80 woke 2", Canceled},

		"unknown set, not applied":          {"1 saving 1 50", ""},
		"unknown set, applied":              {"1 saving 1 50, 50 woke 1", ""},
		"unknown set, early":                {"1 saving 1 50, 40 woke 1", Early},
		"unknown set, canceled":             {"1 saving 1 50, " + cancel + "50 woke 1", Canceled},
		"unknown cancellation, applied":     {set + "5 saving 2", ""},
		"unknown cancellation, not applied": {set + "5 saving 2, 50 woke 1", ""},
		"unknown cancellation, then set":    {"0 saving 9, " + set, Lost},
		"unknown postponement, applied":     {set + "5 saving 2 80, 80 woke 2", ""},
		"unknown postponement, not applied": {set + "5 saving 2 80, 50 woke 1", ""},
		"unknown postponement, lost":        {set + "5 saving 2 80", Lost},

		"restored":                 {set + backUp + cancel + restore + "50 woke 1", ""},
		"restored and lost":        {set + backUp + cancel + restore, Lost},
		"restored and early":       {set + backUp + cancel + restore + "40 woke 1", Early},
		"replaced by a restore":    {set + backUp + postpone + restore + "50 woke 1, 80 fired 2", Canceled},
		"canceled after a restore": {set + backUp + cancel + restore + "10 saving 3, 11 saved 3, 50 woke 1", Canceled},
		"canceled in a restore":    {set + backUp + cancel + "7 restoring, 8 saving 3, 8 saved 3, 9 restored", ""},
		"canceled in a backup":     {set + "3 backing_up, 3 saving 3, 3 saved 3, 4 backed_up, " + cancel + restore, ""},
		"fired in a backup":        {set + "3 backing_up, 50 woke 1, 51 backed_up, " + canceledLate + restoredLate, ""},
		"fired after a backup":     {set + backUp + "50 woke 1, " + canceledLate + restoredLate, Lost},
		"fired in a restore":       {set + backUp + cancel + "7 restoring, 50 woke 1, 51 restored", ""},
		"unfinished restore":       {set + backUp + cancel + "7 restoring", ""},
	} {
		t.Run(name, func(t *testing.T) {
			h := historyOf(t, c.events)
			findings := append(h.wrongFirings(NoLead), h.unfired()...)
			if c.want == "" {
				require.Empty(t, findings)
				return
			}
			require.Len(t, findings, 1)
			require.Contains(t, findings[0], c.want)
		})
	}
}

func TestAlarmMayBeEarlyByLeadOfQuorum(t *testing.T) {
	lead := func(_, _ time.Time) time.Duration { return 10 * time.Millisecond }
	require.Empty(t, historyOf(t, set+"40 woke 1").wrongFirings(lead))
	require.Len(t, historyOf(t, set+"39 woke 1").wrongFirings(lead), 1)
}

func TestCheckerReportsMissingWork(t *testing.T) {
	const changes = set + backUp + postpone + "6 saving 3, 6 saved 3, "
	for events, missing := range map[string]string{
		changes + restore + "50 fired 1":                                         wakeUps,
		changes + "10 saving 4 50, 50 woke 4":                                    restoredFirings,
		set + backUp + cancel + restore + "50 woke 1":                            postponements,
		set + backUp + postpone + restore + "50 woke 1, 51 saving 3, 52 saved 3": cancellations,
	} {
		findings := historyOf(t, events).missingWork(false)
		require.Len(t, findings, 1, events)
		require.Contains(t, findings[0], missing)
	}
	complete := historyOf(t, changes+restore+"50 woke 1")
	require.Empty(t, complete.missingWork(false))
	require.Len(t, complete.missingWork(true), 3)
}
