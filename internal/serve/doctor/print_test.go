package doctor_test

import (
	"bytes"
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/serve/doctor"
)

func TestPrintWritesSummaryAndTable(t *testing.T) {
	f := healthy(4, 3)
	another(f, doctor.Node{Name: "e@h", Reach: doctor.NoStore, OTP: "27"})
	another(f, doctor.Node{Name: name(9), Reach: doctor.Unregistered})
	node(f, 2).Ahead, node(f, 2).Report.Disk = -2*time.Second, true
	peer := &node(f, 1).Report.Peers
	*peer = append(*peer, status.Peer{Node: "e@h", Connected: true})
	var out bytes.Buffer
	require.NoError(t, doctor.Print(&out, *f, nil))
	var lines []string
	for line := range strings.Lines(out.String()) {
		lines = append(lines, strings.Join(strings.Fields(line), " "))
	}
	require.Equal(t, []string{
		"all is well: 4 nodes, a quorum of 3 seats, 1 spare",
		"",
		"NODE STATE EPOCH QUORUM LINKS RECORDS DISK UP CLOCK",
		"e@h runs no store (Erlang/OTP 27) - - - - - - -",
		"node1@h member 3 yes 3 0 no 0s 0",
		"node2@h member 3 yes 3 0 yes 0s -2.00s",
		"node3@h member 3 yes 3 0 no 0s 0",
		"node4@h spare 3 yes 3 0 no 0s 0",
	}, lines)
}

func TestPrintJSONWritesFindingsAndFacts(t *testing.T) {
	f := healthy(2, 3)
	var out bytes.Buffer
	require.NoError(t, doctor.PrintJSON(&out, *f, doctor.Diagnose(*f)))
	var got struct {
		Findings []struct{ Level, Text, Advice string }
		Nodes    []struct {
			Name   string
			Report *status.Report
		}
	}
	require.NoError(t, json.Unmarshal(out.Bytes(), &got))
	require.Len(t, got.Findings, 1)
	require.Equal(t, "warning", got.Findings[0].Level)
	require.Len(t, got.Nodes, 2)
	require.Equal(t, uint64(2), got.Nodes[1].Report.Incarnation)
	out.Reset()
	require.NoError(t, doctor.PrintJSON(&out, *healthy(1, 1), nil))
	require.Contains(t, out.String(), `"findings": []`)
}

func TestCompareSortsNamesNaturally(t *testing.T) {
	names := []string{"node10@a", "node2@b", "x@a", "node2@a", "node1@a"}
	slices.SortFunc(names, doctor.Compare)
	require.Equal(t, []string{"node1@a", "node2@a", "node10@a", "x@a", "node2@b"}, names)
	require.Equal(t, "h", doctor.Host("a@h"))
}

func TestNodeThatReturnsToVacatedSeatIsNotShownAsRestarted(t *testing.T) {
	f := healthy(3, 3)
	vacate(f, 3)
	node(f, 3).Report.Retains = true
	require.Equal(t, "retaining", doctor.State(node(f, 3).Report))
}
