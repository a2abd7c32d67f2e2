package main

import (
	"context"
	_ "embed"
	"encoding/json"
	"fmt"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/paxoskv/paxoskv/tests/spawn"
)

//go:embed names.erl
var namesModule string

// registerNames starts three Erlang nodes next to the store, and measures one of them registering many names
// concurrently.
func (c *cluster) registerNames(count int, most time.Duration) (f figures, err error) {
	if _, err := exec.LookPath("erlc"); err != nil {
		log.Print("the names are left out: ", err)
		return f, nil
	}
	code, err := c.compile()
	if err != nil {
		return f, err
	}
	stores, erlangs := make([]string, nodes), make([]string, nodes)
	for i := range nodes {
		stores[i], erlangs[i] = "'"+nodeName(seat{Hosts: hosts(nodes)}, i)+"'", fmt.Sprintf("'names@%s'", host(11+i))
	}
	list := func(of []string) string { return "[" + strings.Join(of, ",") + "]" }
	var p *spawn.Process
	for i := nodes - 1; i >= 0; i-- {
		args := []string{"-noshell", "-name", strings.Trim(erlangs[i], "'"), "-setcookie", cookie, "-pa", code,
			"-start_epmd", "false", "-erl_epmd_port", strings.TrimPrefix(peerPort, ":"),
			"-kernel", "inet_dist_use_interface", "{" + strings.ReplaceAll(host(11+i), ".", ",") + "}",
			"logger", "[{handler,default,logger_std_h,#{config=>#{type=>standard_error}}}]",
			"-paxos_kv", "nodes", list(stores)}
		if i == 0 {
			args = append(args, "-eval", fmt.Sprintf("names:at_once(%s, %d, %d, %s)", c.store.names, count, most.Microseconds(), list(erlangs[1:])))
		}
		if p, err = spawn.Start(spawn.Main(), &c.logs, "erl", args, nil); err != nil {
			return f, err
		}
		defer p.Kill()
	}
	ctx, cancel := context.WithTimeout(c.ctx, most+patience)
	defer cancel()
	defer context.AfterFunc(ctx, func() { _ = p.Cmd.Process.Kill() })()
	var result struct {
		Took   int
		Failed int
		Waits  []int
	}
	if err := json.NewDecoder(p.Out).Decode(&result); err != nil {
		return f, fmt.Errorf("cannot read the result of the Erlang node: %w", err)
	}
	times := make(histogram)
	for _, us := range result.Waits {
		times.add(time.Duration(us)*time.Microsecond, 1)
	}
	f = newFigures(measured{Times: times})
	f[seconds], f[failed] = float64(result.Took)/1e6, float64(result.Failed)
	return f, nil
}

// compile compiles the Erlang client, and returns the directory.
func (c *cluster) compile() (string, error) {
	const client = "../../clients/erlang/paxos_kv/src"
	files, err := filepath.Glob(filepath.Join(client, "*.erl"))
	if err != nil {
		return "", err
	}
	module := filepath.Join(c.dir, "names.erl")
	if err := os.WriteFile(module, []byte(namesModule), 0o600); err != nil {
		return "", err
	}
	text, err := exec.Command("erlc", append([]string{"-o", c.dir, module}, files...)...).CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("erlc: %w\n%s", err, text)
	}
	app, err := os.ReadFile(filepath.Join(client, "paxos_kv.app.src"))
	if err != nil {
		return "", err
	}
	return c.dir, os.WriteFile(filepath.Join(c.dir, "paxos_kv.app"), app, 0o600)
}
