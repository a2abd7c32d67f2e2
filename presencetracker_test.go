package paxoskv

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"
)

// The Erlang client's test has the scenarios, and describes their format.
func TestPresenceTrackerFollowsScenarios(t *testing.T) {
	source, err := os.ReadFile("clients/erlang/paxos_kv/test/paxos_kv_presence_tracker_tests.erl")
	require.NoError(t, err)
	scenarios := regexp.MustCompile(`\{"([^"]+)",\s+\[([^\]]+)\]\}`).FindAllStringSubmatch(string(source), -1)
	require.NotEmpty(t, scenarios)
	for _, scenario := range scenarios {
		tracker := newPresenceTracker(new(view))
		for _, step := range regexp.MustCompile(`"(.*) -> ?(.*)"`).FindAllStringSubmatch(scenario[2], -1) {
			var reported []string
			for _, e := range tracker.apply(scenarioEvent(strings.Fields(step[1]))) {
				reported = append(reported, strings.TrimSpace(strings.ReplaceAll(fmt.Sprintln(e.Kind, e.Key, e.Value), "<nil>", "")))
			}
			require.Equal(t, step[2], strings.Join(reported, ", "), "%s: %s", scenario[1], step[1])
		}
	}
}

func TestResentPresenceEventIsDecodedOnce(t *testing.T) {
	d := &presenceDelivery{message: MessagePresence{Bucket: "b"}, watch: t.Context(), decoded: make(chan struct{})}
	first, second := &presenceNotice{d}, &presenceNotice{d}
	require.Equal(t, d.message, DecodeMessage(second))
	require.Same(t, first, DecodeMessage(first))
	require.Equal(t, d.message, DecodeMessage(second))
}

func scenarioEvent(words []string) (e Event) {
	for e.Kind.String() != words[0] {
		e.Kind++
	}
	if len(words) > 1 {
		e.Key = words[1]
	}
	if e.Kind == Chosen {
		e.Rev, e.Since = Rev{Node: words[2]}, Rev{Node: words[3]}
		e.Ties.PIDs = []etf.Pid{{Node: etf.Atom(words[4])}}
		e.Value, e.Raw = words[5], []byte(words[5])
	}
	return e
}
