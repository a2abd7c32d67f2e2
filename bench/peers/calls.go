package main

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"github.com/paxoskv/paxoskv/tests/support/spawn"
)

// The calls of an Erlang node. All run on the same three Erlang nodes beside one PaxosKV cluster,
// those of OTP's global too, so that their ratios compare like with like.

// fromErlang is the place of the clients in these scenarios.
const fromErlang = "Erlang"

// The operations of calls.erl.
const (
	callByPID        = "call by pid"
	callGlobal       = "call by name, global"
	callCached       = "call by name, cached"
	callLinearizable = "call by name, linearizable"
	erlangPut        = "put"
	lockGlobal       = "lock and unlock free keys, global"
	lockFree         = "lock and unlock free keys"
	lockOne          = "lock and unlock one key"
	registerName     = "register a name" // last, because its names stay
)

func erlangCall(operation string, clients int) scenario {
	return scenario{operation, clients, fromErlang, here}
}

func erlangCalls() (all []scenario) {
	for _, o := range []string{callByPID, callGlobal, callCached, callLinearizable, erlangPut, lockGlobal, lockFree, lockOne, registerName} {
		all = append(all, erlangCall(o, 1), erlangCall(o, 64))
	}
	return all
}

// callFromErlang measures one scenario. The first one starts the Erlang nodes.
func (c *cluster) callFromErlang(s scenario, each time.Duration) (f figures, err error) {
	if c.erlang == nil {
		if err := c.startErlang(func(others string) string { return "calls:serve(" + others + ")" }); err != nil || c.erlang == nil {
			return f, err
		}
	}
	if _, err := fmt.Fprintf(c.erlang[0].In, "{%q, %d, %d}.\n", s.operation, s.clients, each.Milliseconds()); err != nil {
		return f, err
	}
	var result struct {
		P50, P99, Rate float64
		Failed         int
	}
	if err := c.readErlang(c.erlang[0], each, &result); err != nil {
		return f, err
	} else if result.Failed > 0 {
		return f, fmt.Errorf("%d calls failed", result.Failed)
	}
	return figures{p50: result.P50, p99: result.P99, rate: result.Rate}, nil
}

// readErlang decodes the next result of an Erlang node, and kills the node if that takes much
// longer than expected.
func (c *cluster) readErlang(p *spawn.Process, expected time.Duration, result any) error {
	ctx, cancel := context.WithTimeout(c.ctx, expected+patience)
	defer cancel()
	defer context.AfterFunc(ctx, func() { _ = p.Cmd.Process.Kill() })()
	if err := json.NewDecoder(p.Out).Decode(result); err != nil {
		return fmt.Errorf("cannot read the result of the Erlang node: %w", err)
	}
	return nil
}

func (s summary) erlangRow(b *strings.Builder, of scenario, c contender) {
	if value := func(metric int) string { return short(s.results.value(c.name, of, metric)) }; len(s.results.of(c.name, of)) > 0 {
		fmt.Fprintf(b, "| %s | %d | %s | %s | %s |\n", of.operation, of.clients, value(p50), value(p99), value(rate))
	}
}
