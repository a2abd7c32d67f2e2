package main

import (
	"embed"
	"errors"
	"fmt"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/paxoskv/paxoskv/tests/support/spawn"
)

//go:embed *.erl
var erlangModules embed.FS

// startErlang starts three Erlang nodes next to the store, or none if Erlang is not installed. The
// first one evaluates the expression that eval returns for the list of the others.
func (c *cluster) startErlang(eval func(others string) string) error {
	if _, err := exec.LookPath("erlc"); err != nil {
		log.Print("the Erlang rows are left out: ", err)
		return nil
	}
	code, err := c.compile()
	if err != nil {
		return err
	}
	stores, erlangs := make([]string, nodes), make([]string, nodes)
	for i := range nodes {
		stores[i], erlangs[i] = "'"+nodeName(seat{Hosts: hosts(nodes)}, i)+"'", fmt.Sprintf("'names@%s'", host(11+i))
	}
	list := func(of []string) string { return "[" + strings.Join(of, ",") + "]" }
	for i := range nodes {
		args := []string{"-noshell", "-name", strings.Trim(erlangs[i], "'"), "-setcookie", cookie, "-pa", code,
			"-start_epmd", "false", "-erl_epmd_port", strings.TrimPrefix(peerPort, ":"),
			"-kernel", "inet_dist_use_interface", "{" + strings.ReplaceAll(host(11+i), ".", ",") + "}",
			"logger", "[{handler,default,logger_std_h,#{config=>#{type=>standard_error}}}]",
			"-paxos_kv", "nodes", list(stores)}
		if i == 0 {
			args = append(args, "-eval", eval(list(erlangs[1:])))
		}
		p, err := spawn.Start(spawn.Main(), &c.logs, "erl", args, nil)
		if err != nil {
			return err
		}
		c.erlang = append(c.erlang, p)
	}
	return nil
}

// startAgents is registerNames for Elixir agents. It measures nothing if Elixir is not installed.
func (c *cluster) startAgents(count int, most time.Duration) (figures, error) {
	if _, err := exec.LookPath("elixir"); err != nil {
		log.Print("the Elixir row is left out: ", err)
		return figures{}, nil
	}
	modules, err := exec.Command("elixir", "-e", "IO.write(Path.dirname(:code.which(Agent)))").Output()
	if err != nil {
		return figures{}, fmt.Errorf("cannot find the modules of Elixir: %w", err)
	}
	return c.registerNames(fmt.Sprintf("true = code:add_pathz(%q), names:agents", modules), count, most)
}

// registerNames measures an Erlang node that registers many names concurrently, with a function of
// names.erl.
func (c *cluster) registerNames(function string, count int, most time.Duration) (f figures, err error) {
	err = c.startErlang(func(others string) string {
		return fmt.Sprintf("%s(%s, %d, %d, %s)", function, c.store.names, count, most.Microseconds(), others)
	})
	if err != nil || c.erlang == nil {
		return f, err
	}
	var result struct {
		Took   int
		Failed int
		Waits  []int
	}
	if err := c.readErlang(c.erlang[0], most, &result); err != nil {
		return f, err
	}
	times := make(histogram)
	for _, us := range result.Waits {
		times.add(time.Duration(us)*time.Microsecond, 1)
	}
	f = newFigures(measured{Times: times})
	f[seconds], f[failed] = float64(result.Took)/1e6, float64(result.Failed)
	return f, nil
}

// compile puts the compiled Erlang client and the modules of the benchmark into the cluster's
// directory, and returns it.
func (c *cluster) compile() (string, error) {
	files, err := compiledErlang()
	for name, content := range files {
		err = errors.Join(err, os.WriteFile(filepath.Join(c.dir, name), content, 0o600))
	}
	return c.dir, err
}

// compiledErlang returns the contents of those files by name. It compiles them once, because that
// takes seconds.
var compiledErlang = sync.OnceValues(func() (map[string][]byte, error) {
	const client = "../../clients/erlang/paxos_kv/src"
	sources, err := filepath.Glob(filepath.Join(client, "*.erl"))
	if err != nil {
		return nil, err
	}
	dir, err := os.MkdirTemp("", "paxoskv-peers-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	if err := os.CopyFS(dir, erlangModules); err != nil {
		return nil, err
	}
	sources = append(sources, filepath.Join(dir, "names.erl"), filepath.Join(dir, "calls.erl"))
	text, err := exec.Command("erlc", append([]string{"-o", dir}, sources...)...).CombinedOutput()
	if err != nil {
		return nil, fmt.Errorf("erlc: %w\n%s", err, text)
	}
	files := make(map[string][]byte)
	for _, source := range sources {
		beam := strings.TrimSuffix(filepath.Base(source), ".erl") + ".beam"
		files[beam], err = os.ReadFile(filepath.Join(dir, beam))
		if err != nil {
			return nil, err
		}
	}
	files["paxos_kv.app"], err = os.ReadFile(filepath.Join(client, "paxos_kv.app.src"))
	return files, err
})
