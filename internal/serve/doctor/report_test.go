package doctor_test

import (
	"math"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/term"
)

func full() status.Report {
	return status.Report{
		Withheld: "c@h refuses", Loss: "2 of 3", Twins: []status.Twin{{Node: "b@h", Addresses: []string{"h:1", "h:2"}}},
		Certificates: []status.Certificate{{Name: "cert.pem", From: 1_600_000_000, Until: 1_800_000_000}},
		Node:         "node1@127.0.0.1", Incarnation: math.MaxUint64, Creation: math.MaxUint32, Version: "v1.2.3", Wire: 1,
		Now: 1_700_000_000_000_000, Up: -1, Port: 4000, Mapper: 4369, Disk: true, Failed: "full", Cluster: "a1", Former: "b2", Epoch: 7, Size: 3, Wished: 5,
		Target: 4, Seats: []status.Seat{{Node: "node1@127.0.0.1", Incarnation: 1 << 60}, {Node: "node2@127.0.0.1"}},
		Quorum: true, Voting: true, Merged: 3, ToMerge: 1024, Missing: []string{"node3@127.0.0.1"},
		Foreign: []string{"zz"}, DeclinesBootstrap: true, OlderSeeds: []string{"b@h"},
		WithheldAdvice: "Wait", WithoutState: []string{"c@h"}, NeedsDisk: true,
		Files: []status.File{{Kind: status.AllowFile, Rejected: "empty", Age: 5}},
		Peers: []status.Peer{{Node: "node2@127.0.0.1", Connected: true, Store: true, Address: "127.0.0.1:1",
			Trouble: "no", Cause: status.Silent, RoundTrip: 200, Ahead: -5, Doubt: 100}},
		Buckets: []string{"PaxosKV"}, Down: []string{"b"}, Settings: []status.Number{{Name: "round", Value: 200}},
		Counts: []status.Number{{Name: "records", Value: 1 << 40}},
		Keys:   []status.Number{{Name: "PaxosKV", Value: 9}}, Tied: []status.Number{{Name: "node2@127.0.0.1", Value: 3}}, Sync: 140,
		Fills:    []status.Fill{{Name: "mailbox", Used: 1, Most: 8192}},
		Budgets:  []status.Budget{{Name: "watches", Used: 9, Limit: 8, Token: "shop", TokenUsed: 7, Refusals: 6}},
		Sessions: []status.Number{{Name: "shop", Value: 2}}, UnknownBuckets: []status.UnknownBucket{{Bucket: "b", Token: "shop"}},
		Unhosted: []status.Number{{Name: "orders", Value: 27}},
		Backlogs: []status.Backlog{{Kind: "orders", Pending: 9, Due: 3, Failing: 2, DueAge: 70, FailingAge: 80}},
		Alarms: []status.Backlog{{Kind: "orders", Oldest: status.WorkItem{ID: `"ë"`},
			Failed: status.WorkItem{ID: `"ë"…`, Error: `"no"`, Failures: 3, Node: "b@h", FailedAt: 1 << 42}}},
		FailingSingletons: []status.FailingSingleton{{Name: "mailer", HasCrashed: true, Last: status.WorkItem{Error: "panic", Failures: 3}}},
		Singletons:        []status.Singleton{{Name: "clock", Node: "b@h"}}, MoreSingletons: 1, DescribesWork: true, Counting: true,
		Replacement: status.Replacement{Epoch: 7, Old: []string{"c@h"}, New: []string{"b@h"}, At: 1 << 42},

		EntityHosts: []status.EntityHost{{Kind: "accounts", Node: "node2@127.0.0.1", State: "draining"}}, MoreEntityHosts: 2,

		Scrubs: status.Scrubs{Interval: 7, Overdue: true, Requested: true, Error: "no", Running: status.Scrub{Began: 5, Remaining: 1 << 40},
			Completed: status.Scrub{Began: 1, Ended: 2, Verified: 1 << 40, Found: 3}},
		Damage: status.Damage{LostState: "gone", Incidents: 1, Repaired: 2, Unrepaired: 4, Lost: 3, LostKeys: []string{"Zoë"}},

		OwnSettings: []status.Number{{Name: "limit stored", Value: 1 << 40}},
		Room:        status.Room{Stored: 9, Resources: []status.Fill{{Name: "disk", Used: 8, Most: 7}}, Full: true, Cause: "disk"},
		Usage: status.Census{Counted: true, Age: 5, Rejected: []status.Group{{Name: "k", Keys: 1}}, Buckets: []status.Group{{Name: "b", Keys: 1, Bytes: 1 << 40}},
			Prefixes: []status.Group{{Bucket: "b", Name: "Zoë/"}}, Kinds: []status.Group{{Keys: 2}}},
	}
}

func TestReportSurvivesTermRoundTrip(t *testing.T) {
	for _, want := range []status.Report{full(), {Node: "a@b"}} {
		raw, err := term.Encode(want)
		require.NoError(t, err)
		got, err := status.Parse(term.Raw(raw))
		require.NoError(t, err)
		require.Equal(t, normal(want), got)
	}
}

// normal replaces nil slices with empty ones, which encode identically.
func normal(r status.Report) status.Report {
	if r.Seats == nil {
		r.Seats, r.Peers, r.Fills = []status.Seat{}, []status.Peer{}, []status.Fill{}
		r.Missing, r.Foreign, r.Buckets, r.Down = []string{}, []string{}, []string{}, []string{}
		r.Settings, r.Counts = []status.Number{}, []status.Number{}
		r.Keys, r.Tied = []status.Number{}, []status.Number{}
		r.Twins, r.Certificates = []status.Twin{}, []status.Certificate{}
		r.OlderSeeds, r.OwnSettings, r.Room.Resources = []string{}, []status.Number{}, []status.Fill{}
		r.Usage = status.Census{Buckets: []status.Group{}, Prefixes: []status.Group{}, Kinds: []status.Group{}, Rejected: []status.Group{}}
		r.EntityHosts, r.Unhosted, r.Files = []status.EntityHost{}, []status.Number{}, []status.File{}
		r.WithoutState = []string{}
		r.Alarms, r.Singletons, r.FailingSingletons = []status.Backlog{}, []status.Singleton{}, []status.FailingSingleton{}
		r.Replacement = status.Replacement{Old: []string{}, New: []string{}}
		r.Backlogs, r.Damage.LostKeys = []status.Backlog{}, []string{}
		r.Budgets, r.Sessions, r.UnknownBuckets = []status.Budget{}, []status.Number{}, []status.UnknownBucket{}
	}
	return r
}

// Another version may send more fields, or fewer.
func TestParseToleratesUnknownAndMissingFields(t *testing.T) {
	got, err := status.Parse(term.Map{
		{Key: etf.Atom("node"), Value: etf.Atom("a@b")}, {Key: etf.Atom("mood"), Value: etf.Tuple{1}},
		{Key: 7, Value: 8}, {Key: etf.Atom("version"), Value: []byte("next")},
	})
	require.NoError(t, err)
	require.Equal(t, status.Report{Node: "a@b", Version: "next"}, got)
}

func TestParseRejectsInvalidReports(t *testing.T) {
	with := func(name etf.Atom, v any) term.Map {
		return term.Map{{Key: etf.Atom("node"), Value: etf.Atom("a@b")}, {Key: name, Value: v}}
	}
	for what, bad := range map[string]any{
		"an error": etf.Tuple{etf.Atom("error"), etf.Atom("bad_request")}, "no term": term.Raw("\x83x"),
		"nil": nil, "no node": term.Map{}, "size": with("size", "3"), "quorum": with("quorum", 1),
		"node": with("node", 7), "seats": with("seats", etf.Atom("none")), "a seat": with("seats", etf.List{1}),
		"creation": with("creation", int64(1)<<40), "epoch": with("epoch", int64(-1)), "peer": with("peers",
			etf.List{term.Map{{Key: etf.Atom("connected"), Value: 1}}}),
	} {
		_, err := status.Parse(bad)
		require.ErrorIs(t, err, status.ErrNotReport, what)
	}
}
