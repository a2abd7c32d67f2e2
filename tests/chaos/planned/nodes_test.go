//go:build linux

package planned

import (
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/chaos/internal/preload"
	"github.com/paxoskv/paxoskv/tests/support/hooks"
	"github.com/paxoskv/paxoskv/tests/support/spawn"
	"github.com/paxoskv/paxoskv/tests/support/transfers"
)

// role is the program of a node, and the start of its name.
type role string

// The roles.
const (
	standalone role = "kv-node"
	embedded   role = "kv-app"
	erlang     role = "erlang"
)

// node is one process of a node. A restart creates another one with the same identity.
type node struct {
	identity
	// joins forbids a bootstrap. A late application hosts the jobs only after the command join.
	joins, late bool
	// standby makes a store node copy the data before it is ready.
	standby bool
	// crowded makes an Erlang node run planned_crowd, with the lowest process limit.
	crowded bool
	process *spawn.Process
	// clockOffset is how far its clock is ahead.
	clockOffset time.Duration
	// launchedAt is the position of the launch in the journal.
	launchedAt int
	signaled   bool
	// notified is set by READY=1, and wasReady once the operator has seen the node ready.
	notified, wasReady atomic.Bool
}

type identity struct {
	role role
	name string
	// httpPort is 0 for an Erlang node.
	httpPort int
}

func (n *node) httpAddress() string { return net.JoinHostPort(host, strconv.Itoa(n.httpPort)) }

// newNode returns a node with a new name, and so with an empty directory.
func (w *world) newNode(r role) *node {
	w.named++
	n := &node{identity: identity{role: r, name: fmt.Sprint(r, w.named, "@", host)}, joins: w.named > *size}
	if r != erlang {
		n.httpPort, w.freePorts = w.freePorts[0], w.freePorts[1:]
	}
	return n
}

// newStandby is newNode for a node that will replace another one.
func (w *world) newStandby(r role) *node {
	n := w.newNode(r)
	n.standby = true
	return n
}

// successor returns the node that a restart of n launches.
func (n *node) successor() *node {
	return &node{identity: n.identity, joins: n.joins, standby: n.standby}
}

// launch starts the process of a node, and returns the node.
func (w *world) launch(n *node) *node {
	program, args, env := w.programs.app, []string(nil), append(w.environment(), w.data.Environment()...)
	launch := w.launches[n.role]
	w.launches[n.role]++
	env = append(env, fmt.Sprint(LacksHandlerEnv, "=", launch%2 == 1))
	n.clockOffset = w.nextClockOffset(n.role)
	switch n.role {
	case standalone:
		program, args = w.programs.node, append(w.storeFlags(n), fmt.Sprint("--in-memory=", !*disk), "--no-shell", n.name)
		env = append(env, "NOTIFY_SOCKET="+w.listenForReadiness(n))
	case embedded:
		way := []string{"close", "hosts", "store"}[launch%3]
		args = append(w.storeFlags(n), "--run", w.dir, "--stop", way, fmt.Sprint("--late=", n.late), n.name)
		env = append(env, w.clockVariable(n), transfers.NodeEnv+"="+n.name)
	case erlang:
		program, args = "erl", append(w.programs.erlangClock.Flags(n.clockOffset), w.erlangFlags(n)...)
	}
	w.journal.Add(Launched, n.name, int(n.clockOffset.Seconds()), strings.Join(args, " "))
	n.launchedAt = w.checker.position()
	logs := &spawn.Logs{}
	var err error
	n.process, err = spawn.Start(spawn.Main(), logs, program, args, env)
	require.NoError(w.t, err)
	go func() { _, _ = io.Copy(logs, n.process.Out) }() // it ends with the process
	w.mu.Lock()
	defer w.mu.Unlock()
	w.nodes = append(w.nodes, n)
	return n
}

func (w *world) storeFlags(n *node) []string {
	flags := append(w.tlsFlags(), "--size", strconv.Itoa(w.size), "--discover", "epmd://kv-*@"+host,
		"--cookie", w.nodeCookie, "--http", n.httpAddress(), "--http-access-file", filepath.Join(w.dir, accessFile),
		"--limits", fmt.Sprint("stored=", quota()))
	if w.formerCookie != "" {
		flags = append(flags, "--former-cookie", w.formerCookie)
	}
	if n.joins {
		flags = append(flags, "--no-bootstrap")
	}
	if n.standby {
		flags = append(flags, "--standby")
	}
	if w.data.Exists() {
		flags = append(flags, "--bucket", preload.Bucket)
	}
	if *disk {
		flags = append(flags, "--data-dir", w.dataDir(n))
	}
	return flags
}

func (w *world) dataDir(n *node) string { return filepath.Join(w.dir, "data", n.name) }

func (w *world) erlangFlags(n *node) []string {
	var seeds []string
	for _, store := range w.stores() {
		seeds = append(seeds, "'"+store.name+"'")
	}
	flags := []string{"+S", "2", "+sbwt", "none", "+sbwtdcpu", "none", "+sbwtdio", "none", "-noshell",
		"-name", n.name, "-setcookie", w.clientCookie, "-start_epmd", "false",
		"-proto_dist", "inet_tls", "-ssl_dist_optfile", filepath.Join(w.dir, erlangTLSFile),
		"-kernel", "inet_dist_use_interface", "{127,0,0,1}",
		"-pa", w.programs.ebin, "-paxos_kv", "nodes", "[" + strings.Join(seeds, ",") + "]"}
	if *silence > 0 {
		flags = append(flags, "-paxos_kv", "silence", fmt.Sprint(silence.Milliseconds()))
	}
	if n.crowded {
		return append(flags, "+P", "1024", "-s", "planned_crowd", "main")
	}
	flags = append(flags, "-s", "planned_app", "main")
	if n.late {
		flags = append(flags, "-late")
	}
	return flags
}

// listenForReadiness does what systemd does for Type=notify, and returns the socket's address.
func (w *world) listenForReadiness(n *node) string {
	address := fmt.Sprintf("@paxoskv-planned-%d-%d", os.Getpid(), w.checker.position())
	socket, err := net.ListenPacket("unixgram", address+n.name)
	require.NoError(w.t, err)
	w.t.Cleanup(func() { _ = socket.Close() })
	go func() {
		for buffer := make([]byte, 4096); ; {
			length, _, err := socket.ReadFrom(buffer)
			if err != nil {
				return
			}
			if slices.Contains(strings.Split(string(buffer[:length]), "\n"), "READY=1") {
				n.notified.Store(true)
			}
		}
	}()
	return address + n.name
}

// awaitReady returns as soon as systemd or a readiness probe would consider the nodes ready.
func (w *world) awaitReady(nodes ...*node) {
	for _, n := range nodes {
		if n.wasReady.Load() {
			continue
		}
		w.await(func() string {
			switch {
			case n.role == standalone && !n.notified.Load():
				return n.name + " has not sent READY=1"
			case n.role == embedded && !w.passesReadyz(n):
				return n.name + " does not pass /readyz"
			case n.role == erlang && !w.checker.hasCompleted(n.name, "start", n.launchedAt):
				return n.name + " has not started its application"
			}
			return ""
		})
		n.wasReady.Store(true)
		if n.role != erlang {
			w.openStreams(n)
		}
	}
}

// awaitStep waits until an application has completed a step since a position of the journal.
func (w *world) awaitStep(n *node, step string, since int) {
	w.await(func() string {
		if w.checker.hasCompleted(n.name, step, since) {
			return ""
		}
		return n.name + " has not completed " + step
	})
}

// tell has applications run a command, and waits for them.
func (w *world) tell(nodes []*node, command string, arguments ...any) {
	since := w.checker.position()
	for _, n := range nodes {
		_, err := fmt.Fprintln(n.process.In, append([]any{command}, arguments...)...)
		require.NoError(w.t, err)
	}
	for _, n := range nodes {
		w.awaitStep(n, command, since)
	}
}

// stop sends SIGTERM to the nodes at once, and waits until they have exited.
func (w *world) stop(nodes ...*node) {
	for _, n := range nodes {
		if n.role != erlang && w.outages.Load()%2 == 0 {
			w.keepCommitsInFlight(n)
		}
	}
	for _, n := range nodes {
		w.journal.Note(Signaled, n.name)
		n.signaled = true
		w.beginPeriod(n.name)
		require.NoError(w.t, n.process.Signal(syscall.SIGTERM))
	}
	for _, n := range nodes {
		w.await(func() string {
			if n.process.Running() {
				return n.name + " has not exited"
			}
			return ""
		})
		w.reap(n)
	}
}

// What a node logs when a stop or a move has not been clean.
var (
	lostWork = regexp.MustCompile(`.*(handover timed out|drain timed out|casts are lost|` +
		`did not stop in time|another node may start them).*`)
	failedCalls = regexp.MustCompile(`.*requests are still running.*`)
)

// reap checks how a node has exited, and forgets it.
func (w *world) reap(n *node) {
	w.journal.Note(Exited, n.name)
	w.endPeriod(n.name)
	require.True(w.t, n.process.Cmd.ProcessState.Success(), "%s: %v", n.name, n.process.Cmd.ProcessState)
	require.Empty(w.t, n.process.Logs.Fault(), "in the log of %s", n.name)
	require.Empty(w.t, lostWork.FindString(n.process.Log()), "in the log of %s", n.name)
	if w.outages.Load()%2 == 0 {
		require.Empty(w.t, failedCalls.FindString(n.process.Log()), "in the log of %s", n.name)
	}
	n.process.Kill() // closes the pipes
	w.saveLog(n)
	if *disk && n.role != erlang {
		w.cleanedSegments = max(w.cleanedSegments, hooks.CleanedSegments(w.t, w.dataDir(n)))
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.nodes = slices.DeleteFunc(w.nodes, func(other *node) bool { return other == n })
}

// retire stops nodes at once, and permanently.
func (w *world) retire(nodes ...*node) {
	w.stop(nodes...)
	for _, n := range nodes {
		require.NoError(w.t, os.RemoveAll(w.dataDir(n)))
		if n.role != erlang {
			w.freePorts = append(w.freePorts, n.httpPort)
		}
	}
}

func (w *world) saveLog(n *node) {
	file := filepath.Join(w.dir, fmt.Sprint(n.name, "-", n.launchedAt, ".log"))
	require.NoError(w.t, os.WriteFile(file, []byte(n.process.Log()), 0o644))
}
