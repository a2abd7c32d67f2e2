# The verbs of this project; `make` lists them.

GO ?= go
GOTEST ?= $(GO) test
SEED ?= $(shell date +%s)
BASE ?= main
COUNT ?= 30
ONLY ?=
SEEDS ?= 20000
SIMFLAGS ?=
MUTANTFLAGS ?=
CHAOSTIME ?= 3m
CHAOSFLAGS ?=
# The preloaded data and the bandwidth limit of "chaos" and "planned". DATA= runs without them.
DATA ?= -data 48 -bandwidth 16
SOAKTIME ?= 1h
SOAKFLAGS ?=
FULLSEEDS ?= 16
PLANNEDTIME ?= 0
PLANNEDFLAGS ?=
FUZZTIME ?= 60s
VERSION ?= $(shell git describe --tags --match "v*" --always --dirty)
PLATFORMS ?= linux/amd64 linux/arm64 darwin/amd64 darwin/arm64 windows/amd64 windows/arm64

# The parts of .ci/conditional-parts that a run omits. Only .ci/run sets it.
PAXOSKV_OMIT ?=
# The directories of a list that this run does not omit.
selected = $(filter-out $(PAXOSKV_OMIT:%=./%),$1)

# The tests on real nodes.
SUITES = ./tests/clients ./tests/nodes ./tests/command ./tests/releases ./tests/entities

.PHONY: help test test-rest test-packed test-build stress check check-timed check-busy check-waiting check-rest searches mutants-sample race race-build race-quick race-entities race-sim lint dialyzer nested ergosuite adapters adapters-update release api released vuln mutants sim chaos chaosfaults chaosstarts full soak planned plannedfaults explore fuzz bench bench-entities bench-typed bench-http bench-storage bench-scrub capacity bench-quick bench-erlang bench-parts million messages idle memory ci ci-full

help: ## this list
	@sed -n 's/^\([a-z-]*\):.*## /\1\t/p' $(MAKEFILE_LIST) | expand -t 17

# The core, the Go API, the disk and entities. Most of the time goes into compiling, and each package
# is one more program to link. Those that wait much come first: they wait while the others use the
# CPUs. With GOGC and one thread the compiler takes a quarter less CPU time, and up to half a
# gigabyte. go test -exec 'time -f "%U %S %C"' shows the CPU time of each package, and
# -debug-actiongraph=FILE what is built for it.
QUICK = ./tests/api ./entity . ./internal/node/disk ./internal/node/disk/seglog ./internal/paxos/...
test: ## the tests that take less than two minutes together; needs Go alone
	PAXOSKV_QUICK=1 GOGC=800 $(GOTEST) -count=1 -toolexec='env GOMAXPROCS=1' -vet=off -ldflags=-w -p 8 -parallel 8 -timeout 10m $(QUICK)
	@echo 'Left out: what takes long (make check), and what needs more than Go (.ci/run). See docs/internals/testing.md.'

# Only tests/support/parts leaves tests out, so "make test" runs all tests of a package that does
# not import it.
ALL_QUICK = $(shell for p in $(call directories,$(QUICK)); do $(GO) list -test -deps $$p | grep -q '/tests/support/parts\b' || echo $$p; done)
test-rest: # test, without what check-rest runs
	$(MAKE) test QUICK='$(ALL_QUICK)'

test-packed: ## the quick tests of internal/store/bucket, with every mutable record packed at once
	PAXOSKV_QUICK=1 GOGC=800 $(GOTEST) -count=1 -vet=off -ldflags=-w -parallel 8 -timeout 10m ./internal/store/bucket -packed

stress: ## the tests that were added or changed since BASE, COUNT times under CPU load; ONLY selects among them
	PAXOSKV_REQUIRE=$${PAXOSKV_REQUIRE-all} $(GO) run ./tests/internal/stress -base '$(BASE)' -count $(COUNT) -only '$(value ONLY)'

# The directories of the packages that match some patterns.
directories = $(patsubst github.com/paxoskv/paxoskv%,.%,$(shell $(GO) list -e $1))

# Tests named TestBuild... mostly compile, and fill the caches with what other tests run.
BUILDERS = $(sort $(dir $(shell grep -ls '^func TestBuild' $(addsuffix /*_test.go,$(call directories,./...)))))
test-build: # compiles the tests, and what they run
	$(GO) list -test -export ./... >/dev/null
	$(GOTEST) -count=1 -vet=off -ldflags=-w -timeout 30m -run '^TestBuild' $(BUILDERS)

check: ## every test, also those that take long; PAXOSKV_REQUIRE=all for those that need more than Go
	$(MAKE) --keep-going test-build check-timed searches mutants

# The searches use all the CPU time that they get, so they do not run beside tests with timeouts.
# Their results do not depend on how long they take.
SEARCHES = ./tests/sim ./tests/explore ./internal/node/disk/seglog ./tests/entitymodel ./internal/node/disk/tree ./internal/paxos/acceptor
searches: ## the tests that only compute: the simulator, the model checkers and the storage
	$(if $(call selected,$(SEARCHES)),$(GOTEST) -count=1 -vet=off -ldflags=-w -timeout 90m $(call selected,$(SEARCHES)))

# The tests that run in real time. EXCEPT lists directories to leave out, and SKIP matches tests.
check-timed: check-waiting check-busy
SKIP = ^TestBuild

# These start many processes. Eight such tests keep two CPUs busy, and more would only starve each
# other. What takes longest begins first.
BUSY = ./tests/clients ./tests/nodes ./tests/releases ./tests/entities ./tests/chaos ./tests/chaos/damaged ./tests/chaos/lasting ./tests/manual ./dist ./tests/command ./tests/idioms
check-busy:
	$(GOTEST) -count=1 -vet=off -ldflags=-w -p 2 -parallel 4 -timeout 30m -skip '$(SKIP)' $(call selected,$(BUSY))

# Each package may have two busy threads. With more packages at once, a call can exceed its default
# timeout on a slow machine.
WAITING = $(filter-out $(BUSY) $(SEARCHES) ./tests/mutants $(EXCEPT),$(call directories,./cmd/node ./tests/api ./internal/serve/web ./tests/stock ./...))
check-waiting:
	@test -n '$(firstword $(WAITING))' || { echo 'go list found no packages'; exit 1; }
	$(GOTEST) -count=1 -vet=off -ldflags=-w -p 3 -parallel 6 -timeout 30m -skip '$(SKIP)' $(WAITING)

check-rest: # check-timed, without what the steps vet, test and chaos-short of CI run
	$(MAKE) check-timed SKIP='$(SKIP)|^TestPersistentClusterIsCorrectUnderFaults' EXCEPT='./tests/layout $(ALL_QUICK)'

# The packages whose goroutines share memory.
SHARING = ./cmd/node ./internal/store/bucket ./internal/node/disk ./internal/node/disk/seglog ./paxoskvtest ./tests/nodes ./dist ./internal/node/driver ./internal/serve/cleanstop ./internal/store/txn ./internal/store/coord ./internal/node/clocks ./internal/node/peers ./internal/serve/report ./tests/api . ./app ./sup ./entity ./pauseuntil \
	./actors/... ./internal/entities/hosting ./internal/entities/hosting/fenced ./dist/epmd ./discover ./cmd/node/... ./internal/serve/web/...
# ergo's package node clears an exiting process while its other goroutines read it: see "Known races
# in ergo" in docs/internals/testing.md. The flag is in GOFLAGS so that the programs that tests
# build share the compiled packages.
ERGO_RACES = -gcflags=github.com/ergo-services/ergo/node=-race=false
race-%: export GOFLAGS := $(GOFLAGS) $(ERGO_RACES)
race-%: export CGO_ENABLED := 1
race: race-build race-quick race-entities $(if $(call selected,./tests/sim),race-sim) ## the quick tests under the race detector

race-build:
	$(GO) list -race -test -export $(SHARING) ./tests/entities $(call selected,./tests/sim) >/dev/null

race-quick:
	PAXOSKV_QUICK=race $(GOTEST) -count=1 -race -vet=off -ldflags=-w -p 3 -parallel 4 -timeout 20m $(SHARING)

race-entities:
	$(GOTEST) -count=1 -race -vet=off -ldflags=-w -timeout 20m -parallel 6 ./tests/entities -run 'TestScenarios/^Go$$'

race-sim:
	$(GOTEST) -count=1 -race -vet=off -timeout 20m ./tests/sim -run 'TestSeeds$$' -sim.seeds=100

lint: ## gofmt, go vet, staticcheck and the rules of tests/layout, on the code and the tests of all modules
	./.ci/lint

dialyzer: ## dialyzer on the Erlang and Elixir clients; installs what is missing
	./.ci/dialyzer

nested: ## the tests of the adapters, of bench/peers and in the browser, which are modules of their own
	./.ci/nested --except '$(PAXOSKV_OMIT)' $(GOTEST) -count=1 ./...

adapters: ## whether the adapters build with the version of the store that "go get" fetches
	./.ci/adapters check

adapters-update: ## makes the adapters require COMMIT (default main); run it after a release, or when one needs a newer store
	./.ci/adapters update $(COMMIT)

release: ## archives for PLATFORMS, with checksums, in bin/release
	./.ci/release '$(VERSION)' $(PLATFORMS)

ergosuite: ## ergo's own multi-node tests with each start function; needs network namespaces
	$(GO) run -ldflags=-w ./tests/ergosuite

released: api ## whether what used the last release works with this tree; needs the history of the repository, and Elixir
	PAXOSKV_REQUIRE=history,erlang,elixir $(GOTEST) -count=1 -timeout 20m $(SUITES) -run 'Release|Upgrade'

api: ## the first part of that: whether the changelog names each break of the Go API
	./.ci/api

vuln: ## known vulnerabilities; needs the vulnerability database
	$(GO) tool -modfile=.ci/linters/go.mod govulncheck ./...

mutants: ## all mutants of the core, of which CI runs a sample
	PAXOSKV_SAMPLE= $(MAKE) mutants-sample

mutants-sample: # the mutants that PAXOSKV_SAMPLE selects; MUTANTFLAGS selects among the tests
	$(GOTEST) -count=1 -vet=off -timeout 60m ./tests/mutants $(MUTANTFLAGS)

sim: ## the simulator, over SEEDS seeds
	$(GOTEST) -count=1 -timeout 0 -v ./tests/sim -run 'TestSeeds$$' -sim.seeds=$(SEEDS) $(SIMFLAGS)

chaos: ## real nodes under faults for CHAOSTIME; needs root, CHAOSFLAGS=-help lists the options
	PAXOSKV_REQUIRE=netns,$$PAXOSKV_REQUIRE $(GOTEST) -count=1 -timeout 0 -v ./tests/chaos -run 'TestClusterIsCorrectUnderFaults$$' -args -time $(CHAOSTIME) -seed $(SEED) $(DATA) $(CHAOSFLAGS)

chaosfaults: ## mutants of real nodes, each of which a chaos run must detect; needs root
	PAXOSKV_REQUIRE=netns $(GOTEST) -count=1 ./tests/chaos -run TestChaosDetectsMutants -planted.seeds 5 -timeout 60m -v

planned: ## real nodes through each planned operation, repeated for PLANNEDTIME; needs Erlang, PLANNEDFLAGS=-help lists the options
	PAXOSKV_REQUIRE=erlang $(GOTEST) -count=1 -timeout 0 -v ./tests/chaos/planned -run 'TestPlannedOperationsFailNoCall$$' -args -time $(PLANNEDTIME) -seed $(SEED) $(DATA) $(PLANNEDFLAGS)

plannedfaults: ## mutants of clean stops and moves, each of which a planned run must detect; needs Erlang
	PAXOSKV_REQUIRE=erlang $(GOTEST) -count=1 ./tests/chaos/planned -run TestPlannedRunDetectsMutants -planted.seeds 25 -timeout 120m -v

chaosstarts: ## 1,000 starts of three real nodes: each has to be one cluster within 10 s
	$(GOTEST) -count=1 ./tests/chaos -run TestConcurrentStartsFormOneCluster -starts.count 1000 -timeout 0 -v

full: ## real nodes that FULLSEEDS random mixes of all writes have filled; needs root
	PAXOSKV_REQUIRE=netns $(GOTEST) -count=1 -timeout 0 -v ./tests/chaos/lasting -run TestMoreSeeds -args -seed $(SEED) -seeds $(FULLSEEDS)

soak: ## locks, sessions and keyed calls for SOAKTIME with a member down, on flat disk and memory; needs root, SOAKFLAGS=-help lists the options
	PAXOSKV_REQUIRE=netns $(GOTEST) -count=1 -timeout 0 -v ./tests/chaos/lasting -run TestMemberStaysDown -args -seed $(SEED) -soak.time $(SOAKTIME) $(SOAKFLAGS)

explore: ## the model checker, with larger bounds than CI's
	$(GOTEST) -count=1 -timeout 0 -v ./tests/explore -run TestSearch -explore.ballots=6

fuzz: ## every fuzz target for FUZZTIME
	./.ci/fuzz $(FUZZTIME)

bench: ## compares the store with hashicorp/raft, etcd and Proto.Actor; writes docs/internals/benchmarks.md, the charts and the tables of docs/performance.md and README.md; 80 to 115 minutes, as root
	cd bench/peers && $(GO) run . -docs ../../docs

bench-entities: ## the entities only; rewrites their tables, and keeps the other results; 11 minutes, 10 GB of memory
	cd bench/peers && $(GO) run . -stores PaxosKV -only '^entities' -docs ../../docs -parts entity

bench-typed: ## typed entities beside Proto.Actor; rewrites their tables, and keeps the other results; 6 minutes
	cd bench/peers && $(GO) run . -stores 'PaxosKV,Proto.Actor,PaxosKV on disk' -only '^typed' -rounds 7 -each 1s -docs ../../docs -parts Typed

bench-http: ## the requests over HTTP beside etcd's JSON gateway; rewrites their tables, and keeps the other results; 3 minutes
	cd bench/peers && $(GO) run . -only '^HTTP' -rounds 7 -repeat 1s -docs ../../docs -parts HTTP

bench-storage: ## 1 GB of values on disk beside etcd; rewrites that table, and keeps the other results; 10 minutes, as root
	cd bench/peers && $(GO) run . -stores 'PaxosKV on disk,etcd on disk' -only '^storage' -docs ../../docs -parts Values

MB ?= 10000
capacity: ## MB (default 10000) of idle entities on members below 1 GiB, through a restart, a replacement and a backup; needs 6 times MB on disk
	cd bench/peers && $(GO) run . -capacity-mb $(MB) -step-timeout 2h

bench-scrub: ## what a running scrub costs the clients, printed only; 3 minutes
	$(GO) test -run '^$$' -bench Scrub -benchtime 1x ./bench

bench-quick: ## one short round of the loopback scenarios, printed only
	cd bench/peers && $(GO) run . -rounds 1 -each 600ms -most 3s -only '^[a-z][\w ]+, |^.0000 '

bench-erlang: ## the calls of an Erlang node beside global, in 30 seconds, printed only
	cd bench/peers && $(GO) run . -rounds 1 -stores PaxosKV -only '^Erlang'

bench-parts: ## erasure latency; PAXOSKV_REQUIRE=netns adds an unresponsive node
	$(GO) test -run '^$$' -bench . -benchtime 5x ./bench/erasure

million: ## a million keys: put latency, merge time and startup time
	cd bench/peers && $(GO) run . -rounds 1 -stores PaxosKV -only '^1000000 '
	$(GO) test -run '^$$' -bench Million -benchtime 1x ./bench

messages: ## the syncs of a keyed call, the keys that remain after a million messages, and the reads beside 100,000 waiting ones; 20 minutes
	$(GOTEST) -count=1 -timeout 0 -v ./entity -run TestMessageCostsTheSameBesideWaitingOnes -waiting 100000 -chain 8000
	$(GOTEST) -count=1 -timeout 0 -v ./entity -parallel 1 -run TestKeyedCallsShareTheirSyncs
	$(GOTEST) -count=1 -timeout 0 -v ./entity -run TestMessagesLeaveOnlyStates -senders 1000000

idle: ## CPU, memory and traffic of idle clusters of up to 300 nodes
	$(GO) test -run '^$$' -bench 'Idle|News' -benchtime 1x ./bench

memory: ## the memory of three nodes after each of 20 equal periods of work
	$(GOTEST) -count=1 -timeout 0 -v ./tests/nodes -run 'TestMemoryDoesNotGrowWithWork$$' -memory.stretches 20 -memory.rounds 50 -memory.each

ci: ## what CI runs, or only STEPS; .ci/run --list names them
	./.ci/run $(STEPS)

ci-full: ## the same with every part, also those that the change does not touch
	CI_FULL=true ./.ci/run $(STEPS)
