package entities

import (
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/release"
	"github.com/paxoskv/paxoskv/tests/support/spawn"
)

// releasedDriver is a Go node of the last release, in a child process. That runs the goDriver and
// the counter or the ledger of the release, with the file in testdata.
type releasedDriver struct {
	// driver is nil. It stands for the methods that no scenario uses with an old node.
	driver
	t       *testing.T
	node    string
	process *spawn.Process
	client  spawn.Client
}

func startReleased(t *testing.T, r release.Release, c memberConfig, logs *spawn.Logs) *releasedDriver {
	program := r.BuildTests(t, "tests/entities", "testdata/serve_test.go")
	config, err := json.Marshal(c)
	require.NoError(t, err)
	p, err := spawn.Start(spawn.Main(), logs, program, []string{"-test.run=^TestServe$"}, []string{memberEnv + "=" + string(config)})
	require.NoError(t, err)
	t.Cleanup(p.Kill)
	return &releasedDriver{t: t, node: c.Name, process: p, client: spawn.NewClient(p)}
}

func (d *releasedDriver) do(method string, a Arguments) (r Results) {
	d.t.Helper()
	require.NoError(d.t, d.client.Call(method, a, &r, expect.Timeout), "%s on %s", method, d.node)
	return r
}

func (d *releasedDriver) name() string { return d.node }

func (d *releasedDriver) host(kind string, o options) {
	method := "Host"
	if o.actor == ledger {
		method = "HostLedgers"
	}
	d.do(method, Arguments{Kind: kind, Remember: o.remember, Alarms: o.alarms, Shutdown: o.shutdown})
}

func (d *releasedDriver) stop(name string) { d.do("Stop", Arguments{Kind: name}) }

func (d *releasedDriver) hosts(kind string) int { return d.do("Hosts", Arguments{Kind: kind}).Count }

func (d *releasedDriver) running(kind string) int {
	return d.do("Running", Arguments{Kind: kind}).Count
}

// send allows one request at a time for each id, and makes no pauses.
func (d *releasedDriver) send(r request) func() (string, int) {
	d.do("Send", Arguments{Op: r.op, Kind: r.kind, ID: r.id, Message: r.message, Timeout: r.timeout, Limit: r.limit})
	return func() (string, int) {
		results := d.do("Await", Arguments{ID: r.id})
		return results.Text, results.Count
	}
}

func (d *releasedDriver) set(p point, id string, on bool) {
	d.do("Set", Arguments{Point: p, ID: id, On: on})
}

func (d *releasedDriver) kill() { d.process.Kill() }

// close ends the node as a program that calls Store.Close and exits.
func (d *releasedDriver) close() {
	d.do("Close", Arguments{})
	d.kill()
}
