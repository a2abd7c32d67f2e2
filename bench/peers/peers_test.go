package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/beam"
)

func TestMain(m *testing.M) {
	if r := os.Getenv(processEnv); r != "" {
		allContenders = append(allContenders, faulty)
		log.Fatal(serveOrders(r, os.Stdin, os.Stdout))
	}
	os.Exit(m.Run())
}

// docsDir returns a new directory with a copy of the repository's performance.md, below a copy of
// its README.md.
func docsDir(t *testing.T) string {
	dir := filepath.Join(t.TempDir(), "docs")
	for _, name := range []string{"internals", "images"} {
		require.NoError(t, os.MkdirAll(filepath.Join(dir, name), 0o755))
	}
	for _, name := range []string{"performance.md", "../README.md"} {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(readFile(t, "../../docs", name)), 0o644))
	}
	return dir
}

func readFile(t *testing.T, dir, name string) string {
	text, err := os.ReadFile(filepath.Join(dir, name))
	require.NoError(t, err)
	return string(text)
}

// targetsOf returns the table of targets that a finished run has printed.
func targetsOf(t *testing.T, o options) string {
	r, err := openResults(allContenders, o.results)
	require.NoError(t, err)
	return summary{results: r}.Targets()
}

// Every store still works, and appears in each table.
func TestSmallestRound(t *testing.T) {
	docs := docsDir(t)
	only := regexp.MustCompile(`^[a-z][\w ]+, |^.0000 (names|keys) [^,]+$|^HTTP`)
	o := options{rounds: 1, each: 10 * time.Millisecond, most: time.Second, listed: 100, memory: "/dev/shm", disk: "/var/tmp",
		docs: docs, only: only.String(), results: filepath.Join(t.TempDir(), "results")}
	// Starting a cluster takes longer than its scenarios, so these share one. The run adds the
	// others.
	shared := slices.Concat(scenarios(operations...), lockScenarios, httpScenarios())
	r, err := openResults(allContenders, o.results)
	require.NoError(t, err)
	for _, c := range allContenders {
		some := slices.DeleteFunc(slices.Clone(shared), func(s scenario) bool { return !c.does(s) || !only.MatchString(s.String()) })
		if len(some) > 0 {
			_, err := (&turn{options: o, store: c, results: r}).inCluster(t.Context(), some)
			require.NoError(t, err)
		}
	}
	require.Empty(t, summary{results: r}.Failures())
	require.NoError(t, o.run(t.Context()))
	page, overview := readFile(t, docs, benchmarksFile), readFile(t, docs, "performance.md")
	for _, c := range allContenders {
		want := slices.DeleteFunc(slices.Concat(shared, crowds), func(s scenario) bool { return !c.does(s) || !only.MatchString(s.String()) })
		rows := regexp.MustCompile(` \| ` + regexp.QuoteMeta(c.name) + `( \(.*stale.*?\))? \| (over )?\d`)
		require.Len(t, rows.FindAllString(page, -1), len(want), c.name)
		require.Equal(t, c.name != baselineName && c.start != nil, strings.Contains(overview, "\n| "+c.name+" | "), c.name)
	}
	targets := targetsOf(t, o)
	for _, b := range budgets {
		require.Equal(t, only.MatchString(b.of.String()), strings.Contains(targets, "\n| "+b.name+" | "), b.name)
	}
	require.NotContains(t, page+overview+readFile(t, docs, latencyFile)+readFile(t, docs, outageFile), "NaN")
}

// Each call of an Erlang node works.
func TestErlangCalls(t *testing.T) {
	if _, err := exec.LookPath("erlc"); err != nil {
		require.Empty(t, os.Getenv("PAXOSKV_REQUIRE"), "erlc is not on the PATH")
		t.Skip("skipped: needs Erlang")
	}
	o := options{rounds: 1, each: 20 * time.Millisecond, memory: t.TempDir(), stores: ours, docs: docsDir(t), only: "^Erlang",
		results: filepath.Join(t.TempDir(), "results")}
	require.NoError(t, o.run(t.Context()))
	page := readFile(t, o.docs, benchmarksFile)
	for _, s := range erlangCalls() {
		require.Contains(t, page, fmt.Sprintf("\n| %s | %d | ", s.operation, s.clients))
	}
}

func TestElixirAgentsStart(t *testing.T) {
	beam.Need(t, beam.Elixir)
	stores, err := choose(ours)
	require.NoError(t, err)
	c, err := options{memory: t.TempDir()}.newCluster(t.Context(), stores[0], here)
	defer c.close()
	require.NoError(t, err)
	f, err := c.startAgents(20, patience)
	require.NoError(t, err)
	require.Positive(t, f[p50])
	require.Zero(t, f[failed])
}

// madeUp has a figure for each row of each round, but for one that failed.
func madeUp(t *testing.T) *results {
	r, err := openResults(allContenders, filepath.Join(t.TempDir(), "results"))
	require.NoError(t, err)
	for round := range 3 {
		for _, c := range allContenders {
			for _, s := range slices.Concat(clusters()...) {
				is := row{Round: round, Store: c.name, Scenario: s.String()}
				for metric := range is.Figures {
					is.Figures[metric] = float64(10 + round)
				}
				if s == cuts[0] && c.name != ours {
					is.Figures[byPlace+2] = ms(maxOutage) + 100
				}
				if s == farPuts && c.name == "hashicorp/raft" {
					is.Figures, is.Failed = figures{}, "node 1 does not answer: EOF"
				}
				if c.does(s) {
					require.NoError(t, r.add(is))
				}
			}
		}
	}
	return r
}

// All that can be measured is on the page, and what failed says so.
func TestPage(t *testing.T) {
	docs := docsDir(t)
	s := summary{Rounds: 3, most: time.Minute, results: madeUp(t)}
	require.NoError(t, s.write(docs))
	page := readFile(t, docs, benchmarksFile)
	targets := s.Targets()
	for _, b := range budgets {
		require.Contains(t, targets, "\n| "+b.name+" | ")
	}
	require.Contains(t, targets, "\n| put on disk, 1 client, median µs | 11.0, 1.00× etcd on disk | at most 1× | met |\n")
	require.Contains(t, targets, "\n| puts/s at 50 ms RTT, 1,000 clients | 11.0 | at least 20000 | **missed** |\n")
	require.Contains(t, targets, "\n| puts/s with five members, 64 clients | 11.0, 1.00× hashicorp/raft | at least 2× | **missed** |\n")
	require.Contains(t, targets, "five killed, ms | 11.0, 1.00× that of three members | at most 1.2× | met |\n")
	require.Contains(t, page, "\n| 1, leader | hashicorp/raft (stale map lookup) | 11.0 ")
	for _, line := range []string{
		"| 50 ms | 5, 2 down | put, 1 client | etcd on tmpfs | 11.0 | 0.011 | 11.0 |",
		"| 64, leader, 2 down | hashicorp/raft | 11.0 | 11.0 | 11.0 | 11.0 | 11.0 |  |",
		"| 1000, spread | hashicorp/raft | not supported |",
		"| killed | PaxosKV | 11.0 | 11.0 | 11.0 | 11.0 | 11.0 | killed |",
		"| 1000000 keys merged by a restarted node | PaxosKV | 11.0 | 11.0 | 11.0 | 11.0 | 11.0 |",
		"| 50 ms | 3 | put, all regions: the client in the third region | hashicorp/raft | 11.0 | 11.0 | 11.0 |",
		"| 1000000 | etcd on tmpfs | 11.0 | 11.0 |",
		"| 50 ms | 3 | put, 1000 clients | PaxosKV | 11.0 | 0.011 | 11.0 |",
		"| 50 ms | 3 | leader failover after its node is killed | PaxosKV | 11.0 | 0.011 | 11.0 |",
		"| 50ms RTT, 3 nodes: put, 1000 clients | hashicorp/raft | failed |",
		"- hashicorp/raft, 50ms RTT, 3 nodes: put, 1000 clients, round 2: node 1 does not answer: EOF",
		"| quorum loss | PaxosKV | 11.0 | 11.0 | 11.0 | 11.0 | 11.0 | 11.0 |",
		"| quorum loss | etcd on tmpfs | 11.0 | 11.0 | 11.0 | over 6000 | 11.0 | 11.0 |",
		"| killed | etcd on tmpfs | 11.0 | 11.0 | 11.0 | killed |",
		"| constrained election | PaxosKV | 11.0 | 11.0 | 11.0 | 11.0 | 11.0 | isolated |",
	} {
		require.Contains(t, page, "\n"+line+"\n")
	}
	require.NotContains(t, page+targets, "NaN")
	require.NotContains(t, page, "left out")

	s.Missing = "no root"
	require.NoError(t, s.write(docs))
	require.Contains(t, readFile(t, docs, benchmarksFile), "are left out**: no root.")
}

func TestSummaryReplacesOnlyMarkedParts(t *testing.T) {
	docs := docsDir(t)
	before := readFile(t, docs, "performance.md")
	s := summary{Rounds: 3, most: time.Minute, Environment: environment{CPU: "Z80", Cores: 2}, results: madeUp(t)}
	require.NoError(t, s.write(docs))
	after := readFile(t, docs, "performance.md")
	require.Equal(t, generated.ReplaceAllString(before, ""), generated.ReplaceAllString(after, ""))
	spread := strings.NewReplacer("#", "11.0 (10.0–12.0)")
	for _, text := range []string{
		"\n| hashicorp/raft | # | # | # | – | # |\n",
		"\n| hashicorp/raft | # | # | # | # | # |\n",
		"\n| Lock and unlock | 1.00 | 1.00 | 1.00 | 1.00 |\n",
		"\n| 5 | # | # | # | # | # |\n", "Z80, 2 cores",
	} {
		require.Contains(t, after, spread.Replace(text))
	}
	_, inMemory, found := strings.Cut(readFile(t, docs, readmeFile),
		spread.Replace("--- |\n| PaxosKV on disk | # | # | # | # |\n| etcd on disk | # | # | # | # |\n\n"))
	require.True(t, found, "the README has no table of the persistent stores alone")
	require.Contains(t, inMemory, spread.Replace("\n| etcd on tmpfs | # | # | # | # |\n\n"))

	require.NoError(t, os.WriteFile(filepath.Join(docs, "performance.md"), []byte("<!--bench:misspelled-->\n<!--/bench-->"), 0o644))
	require.ErrorContains(t, s.write(docs), "misspelled")
}

// A run of some scenarios adds a section that the page lacks, once, and can rewrite the README.
func TestPartsAreAddedToThePages(t *testing.T) {
	docs := docsDir(t)
	const before = "# Benchmarks\n\n## Put\n\nold\n\n## Entities\n"
	require.NoError(t, os.WriteFile(filepath.Join(docs, benchmarksFile), []byte(before), 0o644))
	s := summary{Rounds: 3, results: madeUp(t)}
	for _, prefix := range []string{"Heap", "Heap", "readme"} {
		require.NoError(t, s.writeParts(docs, prefix))
	}
	page := readFile(t, docs, benchmarksFile)
	require.Equal(t, []string{"## Put", "## Heap of mutable keys", "## Entities"}, regexp.MustCompile(`## .*`).FindAllString(page, -1))
	require.Contains(t, page, "\nold\n")
	require.Contains(t, readFile(t, docs, "performance.md"), "\n| etcd on tmpfs | 11.0 (10.0–12.0) | 11.0 (10.0–12.0) |\n")
	require.Contains(t, readFile(t, docs, readmeFile), "\n| PaxosKV | 11.0 (10.0–12.0) |")
}

func TestRegionsStartWithTheLeaders(t *testing.T) {
	var all []answer
	for _, latency := range []time.Duration{120 * time.Millisecond, 50 * time.Millisecond, 100 * time.Millisecond} {
		times := make(histogram)
		times.add(latency, 1)
		all = append(all, answer{Measured: measured{Times: times}})
	}
	var f figures
	recordRegions(&f, 1, all)
	require.InEpsilonSlice(t, []float64{50, 100, 120}, f[byPlace:byPlace+nodes], 0.02)
	require.InEpsilon(t, 120, f[slowestRegion], 0.02)
}

// Each figure is at least the size of a key, which both stores have in their heaps.
func TestHeapOfMutableKeys(t *testing.T) {
	stores, err := choose(ours + "," + etcdName)
	require.NoError(t, err)
	for _, store := range stores {
		c, err := options{memory: t.TempDir()}.newCluster(t.Context(), store, here)
		t.Cleanup(c.close)
		require.NoError(t, err)
		f, err := c.weighKeys(5000, 10*time.Millisecond)
		require.NoError(t, err)
		require.Greater(t, min(f[newKeyBytes], f[changedKeyBytes]), float64(len(rewrite{}.key(0))), store.name)
		c.close()
	}
}

func TestOutageChartHasOneLinearScale(t *testing.T) {
	r := &results{stores: allContenders}
	for _, is := range []struct {
		store  string
		of     scenario
		outage float64
	}{{ours, losses[0], 200}, {"hashicorp/raft", losses[0], 1000}, {"hashicorp/raft", losses[1], 2000}} {
		r.rows = append(r.rows, row{Store: is.store, Scenario: is.of.String(), Figures: figures{longest: is.outage}})
	}
	var widths []string
	for _, m := range regexp.MustCompile(`<rect class="(ours|other)".* width="([\d.]+)"`).FindAllStringSubmatch(outageChart(r), -1) {
		widths = append(widths, m[1]+" "+m[2])
	}
	require.Equal(t, []string{"ours 60.0", "other 300.0", "other 600.0"}, widths)
}

// A row that fails does not end the run, and the next run measures only what the results lack.
func TestRunGoesOn(t *testing.T) {
	before := allContenders
	t.Cleanup(func() { allContenders = before })
	allContenders = append(slices.Clone(before), faulty)
	o := options{rounds: 2, each: 10 * time.Millisecond, most: time.Second, memory: t.TempDir(), stores: faulty.name,
		docs: docsDir(t), results: filepath.Join(t.TempDir(), "results"), only: "^(put|linearizable read|local read), 1 client, leader"}
	page := func() string { return readFile(t, o.docs, benchmarksFile) }
	require.ErrorContains(t, o.run(t.Context()), o.results)
	require.Contains(t, page(), "| linearizable read, 1 client, leader | faulty | failed |")
	require.Regexp(t, `\| 1, leader \| faulty \| \d`, page())
	first, err := openResults(allContenders, o.results)
	require.NoError(t, err)
	require.Len(t, first.rows, 1+2*2) // with that of the machine

	t.Setenv(repairedEnv, "1")
	require.NoError(t, o.run(t.Context()))
	require.NotContains(t, page(), "These measurements failed")
	require.NotContains(t, page(), "| faulty | failed |")
	second, err := openResults(allContenders, o.results)
	require.NoError(t, err)
	require.Len(t, second.rows, 1+2*3)
	require.Equal(t, first.rows, slices.DeleteFunc(second.rows, func(r row) bool { return strings.HasPrefix(r.Scenario, read) }))

	over, cancel := context.WithCancel(t.Context())
	cancel()
	o.results = filepath.Join(t.TempDir(), "results")
	require.ErrorContains(t, o.run(over), "interrupted")
	third, err := openResults(allContenders, o.results)
	require.NoError(t, err)
	require.Len(t, third.rows, 1, "what was interrupted has not failed")
}

// A long scenario is measured once, after the rounds.
func TestLongScenariosRunOnceAndLast(t *testing.T) {
	before := farExtras
	t.Cleanup(func() { farExtras = before })
	farExtras = []scenario{onePut}
	stores, err := choose(baselineName)
	require.NoError(t, err)
	r, err := openResults(stores, filepath.Join(t.TempDir(), "results"))
	require.NoError(t, err)
	o := options{rounds: 2, each: time.Millisecond, memory: t.TempDir()}
	for range 2 { // the second run has nothing to measure
		require.NoError(t, o.measureAll(t.Context(), r, func(s scenario) bool { return s == onePut || s == oneRead }))
	}
	var order []string
	for _, is := range r.rows {
		order = append(order, fmt.Sprint(is.Round, is.Scenario))
	}
	require.Equal(t, []string{"0" + oneRead.String(), "1" + oneRead.String(), "0" + onePut.String()}, order)
}

// The results are stored by the scenario's name.
func TestScenarioNamesAreUnique(t *testing.T) {
	seen := make(map[string]bool)
	for _, s := range slices.Concat(clusters()...) {
		require.False(t, seen[s.String()], s)
		seen[s.String()] = true
	}
}

// A resumed run can start with a scenario that has members down.
func TestPutsWithTwoOfFiveDown(t *testing.T) {
	stores, err := choose(ours)
	require.NoError(t, err)
	s := scenario{put, 1, atLeader, fiveHere.without(2)}
	brief := turn{options: options{each: 10 * time.Millisecond, memory: t.TempDir()}}
	c, err := brief.newCluster(t.Context(), stores[0], s.over)
	defer c.close()
	require.NoError(t, err)
	for range 2 {
		f, err := brief.measure(c, s)
		require.NoError(t, err)
		require.Positive(t, f[rate])
		require.Equal(t, 3, slices.Index(c.processes, nil))
		require.Nil(t, c.processes[4])
	}
}

// faulty is a store that cannot read, until it is repaired.
var faulty = contender{name: "faulty", unchecked: true, untied: "–", start: func(ctx context.Context, s seat) (node, error) {
	n, err := startBaseline(ctx, s)
	return faultyNode{n}, err
}}

const repairedEnv = "PEERS_REPAIRED"

type faultyNode struct{ node }

func (n faultyNode) Get(ctx context.Context, key string) (string, error) {
	if os.Getenv(repairedEnv) == "" {
		return "", errors.New("made up")
	}
	return n.node.Get(ctx, key)
}

// Figures are medians over the rounds, and multiples those of the same round.
func TestMedians(t *testing.T) {
	r, err := openResults(allContenders, filepath.Join(t.TempDir(), "results"))
	require.NoError(t, err)
	for round, us := range []float64{30, 10, 20} {
		require.NoError(t, r.add(row{Round: round, Store: baselineName, Scenario: onePut.String(), Figures: figures{us}}))
		require.NoError(t, r.add(row{Round: round, Store: ours, Scenario: onePut.String(), Figures: figures{60}}))
	}
	require.Equal(t, 20.0, r.value(baselineName, onePut, p50))
	require.Equal(t, 3.0, r.multiple(ours, onePut, baselineName, onePut, p50))
}

// The gap of a cut begins with the last put before it.
func TestGap(t *testing.T) {
	cut := time.Now()
	at := func(ms ...time.Duration) (all []time.Time) {
		for _, after := range ms {
			all = append(all, cut.Add(after*time.Millisecond))
		}
		return all
	}
	require.Equal(t, 30*time.Millisecond, gap(at(-90, -10, 20, 25, 70), cut, cut.Add(50*time.Millisecond)))
	require.Equal(t, beforeCut+50*time.Millisecond, gap(nil, cut, cut.Add(50*time.Millisecond)))
}

// A histogram has a precision of 2%.
func TestHistogram(t *testing.T) {
	for d := time.Duration(1); d < time.Hour; d = d*3 + 1 {
		h := make(histogram)
		h.add(d, 99)
		h.add(2*time.Hour, 1)
		require.InEpsilon(t, d, h.quantile(0.5), 0.02)
		require.InEpsilon(t, 2*time.Hour, h.quantile(0.99), 0.02)
	}
}

// Every client is on some node, and a contended put has the same number on each.
func TestClientsOf(t *testing.T) {
	for _, s := range scenarios(operations...) {
		for leader := range nodes {
			on := [nodes]int{s.clientsOf(0, leader), s.clientsOf(1, leader), s.clientsOf(2, leader)}
			require.Equal(t, s.clients, on[0]+on[1]+on[2])
			if s.operation == contended {
				require.Equal(t, [nodes]int{s.clients / nodes, s.clients / nodes, s.clients / nodes}, on)
			}
		}
	}
}

// With its default batch size and pipeline, hashicorp/raft commits only 128 puts per round trip.
func TestPeersAreTunedForTheNetwork(t *testing.T) {
	local, remote := seat{Hosts: hosts(nodes)}, seat{Hosts: hosts(nodes), RTT: far.trip}
	config, network := raftSettings(remote)
	require.NoError(t, raft.ValidateConfig(config))
	require.GreaterOrEqual(t, config.MaxAppendEntries, farPuts.clients)
	require.Greater(t, network.MaxRPCsInFlight, raft.DefaultMaxRPCsInFlight)
	_, network = raftSettings(local)
	require.Zero(t, network.MaxRPCsInFlight)

	require.EqualValues(t, 500, etcdSettings(remote).ElectionMs)
	require.EqualValues(t, 1000, etcdSettings(local).ElectionMs)
}
