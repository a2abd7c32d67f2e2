package main

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"github.com/paxoskv/paxoskv/tests/support/repo"
	"github.com/paxoskv/paxoskv/tests/support/spawn"
)

// A paxosOperator follows the procedures in docs/operating. Its nodes run cmd/node, because
// readiness and the clean stop are part of what is measured.
type paxosOperator struct {
	*membership
	program string
}

func newPaxosOperator(m *membership) (operator, error) {
	if m.isEmbedded {
		return embeddedOperator{paxosOperator{membership: m}}, nil
	}
	program, err := m.nodeProgram()
	return paxosOperator{m, program}, err
}

// nodeProgram builds cmd/node, unless the flag -node names a build.
func (m *membership) nodeProgram() (string, error) {
	if m.options.program != "" {
		return m.options.program, nil
	}
	program := filepath.Join(m.cluster.dir, "node")
	output, err := exec.CommandContext(m.cluster.ctx, "go", "build", "-C", repo.Path("."), "-o", program, "./cmd/node").CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("building cmd/node: %w: %s", err, output)
	}
	return program, nil
}

func (p paxosOperator) name(node int) string { return nodeName(seat{Hosts: p.cluster.hosts}, node) }

func (p paxosOperator) start(node int) error { return p.startWith(node) }

func (p paxosOperator) join(node int, isStandby bool) error {
	if isStandby {
		return p.startWith(node, "--no-bootstrap", "--standby")
	}
	return p.startWith(node, "--no-bootstrap")
}

func (p paxosOperator) startWith(node int, flags ...string) (err error) {
	var peers []string
	for _, other := range without(p.running, node) {
		peers = append(peers, p.name(other))
	}
	c := p.cluster
	args := []string{p.name(node), "--no-shell", "--no-epmd", "--plaintext", "--listen", c.hosts[node] + peerPort, "--cookie", cookie,
		"--join", strings.Join(peers, ","), "--data-dir", c.dirOf(node), "--http", c.hosts[node] + requestPort,
		"--http-token", "the-read-token-of-the-benchmarks", "--http-write-token", writeToken}
	c.processes[node], err = spawn.Start(c.machines.Machine(node).In, &c.logs, p.program, append(args, flags...), nil)
	return err
}

func (p paxosOperator) get(node int, target string) (body []byte, err error) {
	err = p.withConnection(node, func(conn *httpConnection) (err error) {
		conn.header += authorization
		body, err = conn.request(http.MethodGet, target, nil)
		return err
	})
	return body, err
}

func (p paxosOperator) awaitReady(node int) error {
	return p.retry(func() error {
		_, err := p.get(node, "/readyz?verbose")
		return err
	})
}

func (p paxosOperator) stop(node int) error {
	process := p.cluster.processes[node]
	defer p.cluster.kill(node)
	if err := process.Signal(syscall.SIGTERM); err != nil {
		return err
	}
	return p.retry(func() error {
		if process.Running() {
			return fmt.Errorf("node %d still runs after SIGTERM", node)
		}
		return nil
	})
}

func (p paxosOperator) retire(node int) error { return p.stop(node) }

func (p paxosOperator) resize(size int) error {
	node := p.running[0]
	return p.run(node, p.program, "resize", strconv.Itoa(size), "--at", p.name(node)+peerPort, "--cookie", cookie)
}

func (p paxosOperator) awaitData() error { return p.retry(p.checkData) }

// checkData also compares the numbers of keys, so that it does not rely on a member's own report
// that it is up to date.
func (p paxosOperator) checkData() error {
	size := float64(len(p.running))
	want := map[string]float64{"is_voting": 1, "cluster_size": size, "members_connected": size, "merge_remaining_slots": 0, "slots_behind": 0}
	var keys []float64
	for _, node := range slices.Backward(p.running) {
		values, err := p.metrics(node)
		if err != nil {
			return err
		}
		for name, wanted := range want {
			if values[name] != wanted {
				return fmt.Errorf("node %d has paxoskv_%s %v instead of %v", node, name, values[name], wanted)
			}
		}
		keys = append(keys, values["keys"])
	}
	if slices.Min(keys) < max(slices.Max(keys), float64(p.data.keys)) {
		return fmt.Errorf("the members store %.0f keys; expected equal numbers of at least %d", keys, p.data.keys)
	}
	return nil
}

// metrics returns the metrics of a node, by their names without the common prefix.
func (p paxosOperator) metrics(node int) (map[string]float64, error) {
	text, err := p.get(node, "/metrics")
	values := make(map[string]float64)
	for line := range strings.Lines(string(text)) {
		var name string
		var value float64
		if _, err := fmt.Sscanf(line, "paxoskv_%s %g", &name, &value); err == nil {
			values[name] = value
		}
	}
	return values, err
}

func (p paxosOperator) follower() (int, error) { return p.running[len(p.running)-1], nil }

func (p paxosOperator) count(node int, prefix string) (int, error) {
	var page struct{ Count int }
	body, err := p.get(node, "/v1/kv?count&timeout=1m&prefix="+prefix)
	if err == nil {
		err = json.Unmarshal(body, &page)
	}
	return page.Count, err
}

// An embeddedOperator is a paxosOperator for nodes that take orders. It does not resize.
type embeddedOperator struct{ paxosOperator }

func (e embeddedOperator) start(node int) error { return e.startEmbedded(node) }

func (e embeddedOperator) join(node int, _ bool) error { return e.startEmbedded(node) }

func (e embeddedOperator) stop(node int) error {
	defer e.cluster.kill(node)
	_, err := e.cluster.ask(node, order{Entities: &entityOrder{Close: true}}, e.options.stepTimeout)
	return err
}

// retire also deletes the directory, so that a replacement needs no further disk space.
func (e embeddedOperator) retire(node int) error {
	if err := e.stop(node); err != nil {
		return err
	}
	return os.RemoveAll(e.cluster.dirOf(node))
}
