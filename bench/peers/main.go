package main

import (
	"context"
	"crypto/sha256"
	"flag"
	"fmt"
	"log"
	"os"
	"os/signal"
	"path/filepath"
	"regexp"
	"syscall"
	"time"
)

func main() {
	if r := os.Getenv(processEnv); r != "" {
		log.Fatal(serveOrders(r, os.Stdin, os.Stdout))
	}
	var o options
	flag.IntVar(&o.rounds, "rounds", 3, "number of rounds, each of which runs every store")
	flag.IntVar(&o.attempts, "attempts", 3, "maximum number of attempts at a scenario while the hypervisor takes CPU time")
	flag.DurationVar(&o.repeat, "repeat", 6*time.Second, "time for repeated attempts, per store and round")
	flag.IntVar(&o.listed, "listed", 100_000, "number of keys among which the listings find ten")
	flag.DurationVar(&o.each, "each", time.Second, "duration of most scenarios")
	flag.DurationVar(&o.most, "most", 20*time.Second, "timeout for registering many names, and for erasing a killed node's keys")
	flag.StringVar(&o.memory, "memory", "/dev/shm", "a directory in memory")
	flag.StringVar(&o.disk, "disk", "/var/tmp", "a directory on a disk")
	flag.StringVar(&o.docs, "docs", "", "write the tables and charts into the manual in this directory, and into the README.md above it")
	flag.StringVar(&o.parts, "parts", "", "with -docs, rewrite only the marked parts and the sections whose names start with this, such as entity or Erlang")
	flag.StringVar(&o.stores, "stores", "", "comma-separated stores to run, such as baseline,PaxosKV (default all)")
	flag.StringVar(&o.only, "only", "", "a regular expression for the scenarios to run, such as '^put, 64'")
	flag.StringVar(&o.results, "results", "", "keep what is measured in this file, and measure only what it lacks; "+
		"without it, only a run of the same program with the same flags goes on where it was interrupted")
	flag.StringVar(&o.profiles, "profiles", "", "write a CPU profile of each process and scenario into this directory; with -capacity-mb and for 'typed: memory', heap profiles")
	flag.IntVar(&o.largeMB, "large-mb", 500, "megabytes of large values in the membership scenarios")
	flag.IntVar(&o.smallKeys, "small-keys", 1_000_000, "number of small keys in the membership and storage scenarios")
	flag.UintVar(&o.mbit, "mbit", 0, "megabits per second that each node can send in the membership scenarios (default no limit)")
	flag.DurationVar(&o.stepTimeout, "step-timeout", 10*time.Minute, "timeout of each wait in the membership and storage scenarios, and of -capacity-mb")
	flag.StringVar(&o.program, "node", "", "build of cmd/node for the membership scenarios (default that of this source tree)")
	flag.IntVar(&o.storedMB, "stored-mb", 1000, "megabytes of values in the storage scenarios")
	flag.IntVar(&o.capacityMB, "capacity-mb", 0, "instead of the scenarios, verify so many megabytes of entities through a restart, a replacement and a backup")
	flag.Int64Var(&o.capacityLimitMiB, "capacity-limit-mib", 1024, "mebibytes of anonymous memory at which a process fails the run of -capacity-mb")
	flag.Parse()
	if o.largeMB < 1 || o.storedMB < 1 || o.smallKeys < 10 {
		log.Fatal("-large-mb and -stored-mb must be at least 1, and -small-keys at least 10")
	}
	if o.rounds < 1 || o.each < time.Millisecond || o.listed < instances {
		log.Fatalf("-rounds must be at least 1, -each at least 1ms, and -listed at least %d", instances)
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := o.run(ctx)
	stop()
	if err != nil {
		log.Fatal(err)
	}
}

type options struct {
	rounds, attempts, listed   int
	each, most, repeat         time.Duration
	memory, disk, docs, stores string
	only, profiles, results    string
	parts                      string

	// These apply to the membership scenarios.
	largeMB, smallKeys int
	mbit               uint
	stepTimeout        time.Duration
	program            string

	storedMB, capacityMB int
	capacityLimitMiB     int64
}

func (o options) run(ctx context.Context) error {
	if o.capacityMB > 0 {
		return o.runCapacity(ctx, os.Stdout)
	}
	s := summary{Rounds: o.rounds, most: o.most, Each: o.each.String(), Listed: o.listed, Mbit: o.mbit, Environment: readEnvironment(o.disk)}
	stores, err := choose(o.stores)
	if err != nil {
		return err
	}
	only, err := regexp.Compile(o.only)
	if err != nil {
		return err
	}
	file := o.results
	if file == "" {
		if file, err = o.resultsFile(); err != nil {
			return err
		}
	}
	s.results, err = openResults(stores, file)
	if err != nil {
		return err
	}
	log.Printf("what is measured is kept in %s; -results goes on from there", file)
	if err := s.readLoad(); err != nil {
		return err
	}
	s.Missing = missingNetwork()
	if s.Missing != "" {
		log.Printf("%s; so %s are left out", s.Missing, networked)
	}
	wanted := func(of scenario) bool { return only.MatchString(of.String()) && (s.Missing == "" || of.over.shared) }
	if err := o.measureAll(ctx, s.results, wanted); err != nil {
		return err
	}
	fmt.Print("\n", s.Tables(), s.EntityTables(), s.Targets(), s.Failures())
	switch {
	case o.docs == "":
	case o.parts != "":
		err = s.writeParts(o.docs, o.parts)
	default:
		err = s.write(o.docs)
	}
	if err != nil {
		return err
	}
	if s.Failures() != "" {
		return fmt.Errorf("some measurements failed: -results %s makes only these again", file)
	}
	switch {
	case o.results != "":
		return nil
	case o.docs == "":
		return os.Remove(file)
	}
	done := file + ".done" // so that the next run measures again
	fmt.Printf("\n-results %s writes this again without measuring it.\n", done)
	return os.Rename(file, done)
}

// measureAll runs the rounds, and then the scenarios that are measured once, whose results count as
// those of the first round. A run that is interrupted late thus has all figures of the summary that
// have a spread.
func (o options) measureAll(ctx context.Context, r *results, wanted func(scenario) bool) error {
	for pass := range o.rounds + 1 {
		once, name := pass == o.rounds, fmt.Sprintf("round %d of %d", pass+1, o.rounds)
		if once {
			name = "measured once"
		}
		for _, c := range r.stores {
			began, t := time.Now(), turn{options: o, store: c, round: pass % o.rounds, results: r}
			if err := t.run(ctx, func(of scenario) bool { return wanted(of) && c.doesOnce(of) == once }); err != nil {
				return err
			}
			fmt.Printf("%s, %s: %.0f s\n", name, c.name, time.Since(began).Seconds())
		}
	}
	return nil
}

// resultsFile returns the path of the run's results. The name depends on the binary and its flags,
// so that a run never resumes with the results of other code.
func (o options) resultsFile() (string, error) {
	self, err := os.Executable()
	if err != nil {
		return "", err
	}
	program, err := os.ReadFile(self)
	if err != nil {
		return "", err
	}
	name := sha256.Sum256(fmt.Append(program, o))
	return filepath.Join(os.TempDir(), fmt.Sprintf("paxoskv-peers-%x.jsonl", name[:8])), nil
}

// readLoad records the machine's CPU load before the stores run.
func (s *summary) readLoad() error {
	const noStore, load = "", "busy processors"
	r := s.results.find(0, noStore, load)
	if r == nil {
		began := time.Now()
		before, _ := cpuTimes()
		time.Sleep(time.Second)
		after, _ := cpuTimes()
		r = &row{Store: noStore, Scenario: load}
		r.Figures[seconds] = (after - before).Seconds() / time.Since(began).Seconds()
		if err := s.results.add(*r); err != nil {
			return err
		}
	}
	busy := r.Figures[seconds]
	s.Load, s.Busy = fmt.Sprintf("%.1f", busy), busy > float64(s.Environment.Cores)/10
	return nil
}
