// Command app is the Go application of the planned run. It embeds a store node, hosts entities and
// a singleton, and uses the store until SIGTERM has stopped it. It reads the commands of obey from
// standard input. ../testdata has the same application in Erlang.
package main

import (
	"bufio"
	"context"
	"flag"
	"log"
	"log/slog"
	"os"
	"os/signal"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	"github.com/ergo-services/ergo/node"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/actors"
	"github.com/paxoskv/paxoskv/discover"
	"github.com/paxoskv/paxoskv/dist"
	"github.com/paxoskv/paxoskv/dist/epmd"
	"github.com/paxoskv/paxoskv/entity"
	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/serve/boot"
	"github.com/paxoskv/paxoskv/sup"
	"github.com/paxoskv/paxoskv/tests/chaos/planned"
	"github.com/paxoskv/paxoskv/tests/support/alarms"
	"github.com/paxoskv/paxoskv/tests/support/batching"
	"github.com/paxoskv/paxoskv/tests/support/transfers"
)

// These flags have the meaning of those of cmd/node.
var (
	size         = flag.Int("size", 3, "")
	dataDir      = flag.String("data-dir", "", "")
	discovery    = flag.String("discover", "", "")
	noBootstrap  = flag.Bool("no-bootstrap", false, "")
	standby      = flag.Bool("standby", false, "")
	bucket       = flag.String("bucket", "", "")
	cookie       = flag.String("cookie", "", "")
	formerCookie = flag.String("former-cookie", "", "")
	tlsCert      = flag.String("tls-cert", "", "")
	tlsKey       = flag.String("tls-key", "", "")
	tlsCA        = flag.String("tls-ca", "", "")
	httpAddress  = flag.String("http", "", "")
	limits       = flag.String("limits", "", "")
	accessFile   = flag.String("http-access-file", "", "")
)

var (
	runDir  = flag.String("run", "", "the directory of the run")
	stopWay = flag.String("stop", "close", "what SIGTERM stops first: close, hosts or store")
	late    = flag.Bool("late", false, "host the jobs only after the command join")
)

var (
	journal planned.Journal
	// stopping is done before the node may refuse a call.
	stopping, beginStop = context.WithCancel(context.Background())
)

func isStopping() bool { return stopping.Err() != nil }

func main() {
	flag.Parse()
	signaled, cancel := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer cancel()
	var err error
	journal, err = planned.OpenJournal(*runDir, flag.Arg(0))
	must(err)
	n := startNode(flag.Arg(0))
	kv, err := paxoskv.Of(n)
	must(err)
	_, err = n.ApplicationLoad(&application{})
	must(err)
	_, err = n.ApplicationStart(applicationName)
	must(err)
	if !*late {
		hostJobs(n)
	}
	must(kv.WaitForQuorum(context.Background()))
	for _, kind := range []entity.Kind{left, right, notes.Kind, sleepers, alarms.Timers, alarms.RestoredTimers, batching.Counters.Kind,
		transfers.Accounts.Kind} {
		awaitHost(n, kind)
	}

	c := &clients{node: n, kv: kv.Text()}
	_, err = c.kv.Put(context.Background(), planned.TakenKey, "", paxoskv.TTL(240*time.Hour))
	must(err)
	c.start()
	go obey(c)
	<-signaled.Done()
	stop(n, kv)
	c.running.Wait()
}

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

// startNode is paxoskv.Start, but returns the node, which the hosts need.
func startNode(name string) node.Node {
	logger := slog.New(slog.NewTextHandler(os.Stderr, nil))
	links := dist.Options{Cookie: *cookie, EPMD: dist.EPMD{Port: epmd.Port()}, Log: logger}
	if *formerCookie != "" {
		links.FormerCookies = []string{*formerCookie}
	}
	var err error
	links.TLS, err = dist.LoadTLS(*tlsCert, *tlsKey, *tlsCA)
	must(err)
	peers, err := discover.Parse(*discovery)
	must(err)
	quota, err := strconv.Atoi(strings.TrimPrefix(*limits, "stored="))
	must(err)
	store, _, err := boot.Node(context.Background(), name, boot.Options{
		Application: actors.Standalone(strings.Fields(*bucket), nil), Links: links, Discover: peers, DataDir: *dataDir,
		Store: driver.Options{Size: *size, NoBootstrap: *noBootstrap, Standby: *standby, Logger: logger,
			Limits: driver.Limits{Stored: quota}},
		HTTP: *httpAddress, AccessFile: *accessFile,
	})
	must(err)
	return store.Node()
}

// stop stops the node in one of the ways that the manual calls clean. The clients continue.
func stop(n node.Node, kv *paxoskv.Store) {
	beginStop()
	switch *stopWay {
	case "hosts":
		must(n.ApplicationStop(applicationName))
	case "store":
		_ = n.ApplicationStop(actors.ApplicationName) // ergo gives up waiting after 5 s
		<-kv.Done()
		return
	}
	must(kv.Close())
}

// obey runs the commands on standard input.
func obey(c *clients) {
	journal.Note(planned.Completed, "start")
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		switch command, argument, _ := strings.Cut(lines.Text(), " "); command {
		case "join":
			hostJobs(c.node)
			awaitHost(c.node, jobs)
			journal.Note(planned.Completed, "join")
		case "burst":
			c.burst()
		case "endless":
			c.startEndlessChains()
			journal.Note(planned.Completed, command)
		case "sleepers":
			c.startSleepers()
			journal.Note(planned.Completed, command)
		case "timer":
			go c.callTimer(argument)
		case "transfer":
			go func() { must(transfers.Send(c.node, argument)) }()
		default:
			log.Fatalf("unknown command %q", lines.Text())
		}
	}
}

func hostJobs(n node.Node) {
	host := jobs.Host()
	_, err := n.Spawn(host.Name, host.Options, host.Child, host.Args...)
	must(err)
}

func awaitHost(n node.Node, kind entity.Kind) {
	for !slices.Contains(kind.Hosts(n), n.Name()) {
		time.Sleep(10 * time.Millisecond)
	}
}

const applicationName = "planned"

type application struct{ gen.Application }

func (*application) Load(...etf.Term) (gen.ApplicationSpec, error) {
	children := []gen.ApplicationChildSpec{{Child: &supervisor{}}}
	return gen.ApplicationSpec{Name: applicationName, Children: children}, nil
}

func (*application) Start(gen.Process, ...etf.Term) {}

type supervisor struct{ gen.Supervisor }

func (*supervisor) Init(...etf.Term) (gen.SupervisorSpec, error) {
	clock := sup.Singleton(etf.Atom(singletonName), func(uint64) gen.SupervisorChildSpec {
		return gen.SupervisorChildSpec{Child: &counter{}, Args: []etf.Term{singletonID}}
	})
	return gen.SupervisorSpec{
		Children: []gen.SupervisorChildSpec{left.Host(), right.Host(), clock, notesHost(), sleepers.Host(),
			alarms.Timers.Host(), alarms.RestoredTimers.Host(), batching.Counters.Host(), transfers.Accounts.Host()},
		Strategy: gen.SupervisorStrategy{Type: gen.SupervisorStrategyOneForOne,
			Intensity: 10, Period: 1, Restart: gen.SupervisorStrategyRestartTemporary},
	}, nil
}
