package restore

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/cmd/node/internal/archive"
	"github.com/paxoskv/paxoskv/cmd/node/internal/remote"
	"github.com/paxoskv/paxoskv/cmd/node/internal/remote/remotetest"
	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/term"
)

const kb = 1 << 10

// reportsWith returns the reports of connected members, each with the given resources.
func reportsWith(resources ...[]status.Fill) (reports []status.Report) {
	var seats []status.Seat
	var peers []status.Peer
	for i := range resources {
		name := fmt.Sprintf("node%d@h", i+1)
		seats, peers = append(seats, status.Seat{Node: name}), append(peers, status.Peer{Node: name, Connected: true})
	}
	for i, fills := range resources {
		r := status.Report{Node: seats[i].Node, Size: len(seats), Seats: seats, Peers: peers, Voting: true, Now: time.Now().UnixMicro()}
		r.Room.Resources = fills
		if len(fills) > 0 {
			r.Room.Stored = fills[0].Used
		}
		reports = append(reports, r)
	}
	return reports
}

func quota(used, most int64) []status.Fill {
	return []status.Fill{{Name: "stored", Used: used * kb, Most: most * kb}}
}

func TestRestoreNeedsRoomOnAQuorum(t *testing.T) {
	t.Parallel()
	small, large := quota(0, 100), quota(0, 1000)
	fits := func(reports []status.Report) bool {
		return len(blockingShortages(reports, growth{stored: 500 * kb})) == 0
	}
	require.True(t, fits(reportsWith(small, large, large)), "one small member")
	require.False(t, fits(reportsWith(small, small, large)))
	require.True(t, fits(reportsWith(small, nil, nil)), "members without limits, or of release 0.5")
	require.True(t, fits(reportsWith(small, small, small)[:1]), "members that the command cannot reach")

	reports := reportsWith(small, large, large)[:2]
	reports[0].Peers[2].Connected = false
	require.False(t, fits(reports), "the small member is needed")
	reports[0].Peers[1].Connected = false
	require.True(t, fits(reports[:1]), "writes wait for other members")

	withSpares := append(reportsWith(large), status.Report{Node: "spare@h", Room: status.Room{Resources: small}})
	require.True(t, fits(withSpares))
}

func TestShortageNamesTheRoom(t *testing.T) {
	t.Parallel()
	g := growth{stored: 3000 * kb, payload: 2048 * kb}
	disk := []status.Fill{{Name: "disk", Most: 1024 * kb}}
	require.Regexp(t, `node1@h has a quota of 2.0 MiB, and needs at least 3.0 MiB; `+
		`node2@h has 1.0 MiB of disk space for data, and needs at least 2.0 MiB; .*stored=4M`,
		describeShortages(blockingShortages(reportsWith(quota(100, 2048), disk), g)))

	upkeep := growth{stored: 2304 * kb, upkeep: 2304 * kb}
	require.Contains(t, describeShortages(blockingShortages(reportsWith(quota(0, 1023)), upkeep)), "needs at least 1.0 MiB")
	require.Empty(t, blockingShortages(reportsWith(quota(0, 1024)), upkeep))
}

// lines returns count lines of a backup. key has a verb for the number of the line.
func lines(count int, key, value, ties string) (all []string) {
	for i := range count {
		all = append(all, fmt.Sprintf(`{"key":%q,"value":%q,"ties":[%s],"bucket":"PaxosKV"}`, fmt.Sprintf(key, i), value, ties))
	}
	return all
}

func text(bytes int) string { return `<<"` + strings.Repeat("x", bytes) + `">>` }

// The quota is 100 KiB. The keys {old,N} exist, are mutable, and have values of 10 KiB.
func TestRoomCountsOnlyWhatTheRestoreAdds(t *testing.T) {
	t.Parallel()
	const mutable = `"{mutable,true}"`
	until := func(d time.Duration) string { return fmt.Sprintf(`"{until,%d}"`, time.Now().Add(d).UnixMilli()) }
	large := func(count int, key, ties string) []string { return lines(count, key, text(10*kb), ties) }
	owned := func(state string) string { return `{{` + text(1000) + `,1}` + state + `}` }
	c := clusterOfFakes(t, remotetest.SoleMember(t, false, func(r etf.Tuple) etf.Term {
		if !strings.HasPrefix(term.Format(r[1]), "{old,") {
			return remotetest.Error("not_found")
		}
		ties := etf.List{etf.Tuple{etf.Atom("mutable"), true}}
		return etf.Tuple{etf.Atom("ok"), make([]byte, 10*kb), remotetest.AnyRev, false, ties}
	}))
	buckets := map[string]remote.Bucket{bucket.DefaultBucket: {Nodes: c.Nodes()}}
	for name, x := range map[string]struct {
		usedKB          int64
		backup          [][]string
		overwrite, fits bool
	}{
		"a sixteenth beyond the quota": {backup: [][]string{large(10, "%d", "")}, fits: true},
		"more":                         {backup: [][]string{large(11, "%d", "")}},
		"beside other data":            {usedKB: 60, backup: [][]string{large(5, "%d", "")}},
		"repeated in a full cluster":   {usedKB: 150, backup: [][]string{large(14, "{old,%d}", "")}, fits: true},
		"continued":                    {usedKB: 61, backup: [][]string{large(6, "{old,%d}", ""), large(4, "%d", "")}, fits: true},
		"continued beyond the quota":   {usedKB: 61, backup: [][]string{large(6, "{old,%d}", ""), large(5, "%d", "")}},
		"concatenated":                 {backup: [][]string{large(10, "%d", ""), large(10, "%d", "")}, fits: true},
		"keys that expire meanwhile":   {backup: [][]string{large(20, "%d", until(time.Second))}, fits: true},
		"keys that expire later":       {backup: [][]string{large(20, "%d", until(time.Hour))}},
		"keys of holders":              {backup: [][]string{large(20, "%d", `"{node,n@h}"`)}, fits: true},
		"long tied keys":               {backup: [][]string{large(1, "%d", mutable), large(20, "{tied,%d}", `"{key,0}"`)}},
		"keys whose target may differ": {usedKB: 11, backup: [][]string{large(1, "{old,%d}", mutable), large(20, "%d", `"{key,{old,0}}"`)}, fits: true},
		"short tied keys":              {backup: [][]string{large(10, "%d", mutable), lines(100, "{tied,%d}", text(kb), `"{key,0}"`)}, fits: true},
		"too many short tied keys":     {backup: [][]string{large(10, "%d", mutable), lines(400, "{tied,%d}", text(kb), `"{key,0}"`)}},
		"owners of entities":           {backup: [][]string{lines(300, "{paxos_kv_entity,a,%d}", owned(",1"), mutable)}, fits: true},
		"states of entities":           {backup: [][]string{lines(100, "{paxos_kv_entity,a,%d}", owned(","+text(kb)), mutable)}},
		"entities without a state":     {backup: [][]string{large(10, "%d", ""), lines(200, "{paxos_kv_entity,a,%d}", owned(""), mutable)}, fits: true},
		"some messages":                {backup: [][]string{large(10, "%d", ""), lines(200, "{paxos_kv_entity_mail,a,%d}", text(kb), mutable)}, fits: true},
		"more messages":                {backup: [][]string{large(10, "%d", ""), lines(250, "{paxos_kv_entity_mail,a,%d}", text(kb), mutable)}},
		"longer values that are kept":  {usedKB: 100, backup: [][]string{lines(9, "{old,%d}", text(20*kb), mutable)}, fits: true},
		"longer values":                {usedKB: 100, backup: [][]string{lines(9, "{old,%d}", text(20*kb), mutable)}, overwrite: true},
		"shorter values make room":     {usedKB: 100, backup: [][]string{lines(9, "{old,%d}", "1", mutable), large(9, "%d", "")}, overwrite: true, fits: true},
	} {
		var input string
		count := 0
		for _, some := range x.backup {
			input, count = input+strings.Join(some, "\n")+"\n", count+len(some)
		}
		file, err := archive.Read(strings.NewReader(fmt.Sprintf(`%s{"keys":%d}`, input, count)))
		require.NoError(t, err, name)
		reports := reportsWith(quota(x.usedKB, 100))
		r := &restorer{Options: Options{Overwrite: x.overwrite}, cluster: c, file: file, reports: reports, maxBytes: maxRestoreBytes}
		err = r.checkRoom(t.Context(), buckets)
		file.Close()
		if x.fits {
			require.NoError(t, err, name)
		} else {
			require.True(t, isFull(err), "%s: %v", name, err)
		}
	}
}
