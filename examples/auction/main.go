// Command auction is a node of an auction service. It is a member of the store, hosts a share of
// the lots and the accounts, and reads commands from standard input. See README.md.
package main

import (
	"context"
	"log"
	"log/slog"
	"os"
	"os/signal"
	"syscall"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	"github.com/ergo-services/ergo/node"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/app"
	"github.com/paxoskv/paxoskv/dist"
)

const members = "a@127.0.0.1,b@127.0.0.1,c@127.0.0.1"

func main() {
	if len(os.Args) != 2 {
		log.Fatal("usage: auction NODE, which is one of ", members)
	}
	if err := run(os.Args[1]); err != nil {
		log.Fatal(err)
	}
}

func run(name string) error {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	n, err := dist.StartNode(name, "secret", node.Options{
		Applications: []gen.ApplicationBehavior{app.New(app.Options{Join: members, Logger: slog.Default()})},
		System:       node.System{DisableAnonMetrics: true},
	})
	if err != nil {
		return err
	}
	kv, err := paxoskv.Of(n)
	if err != nil {
		return err
	}
	if _, err := n.Spawn("auction_sup", gen.ProcessOptions{}, &supervisor{}); err != nil {
		return err
	}
	go runConsole(ctx, n)
	select {
	case <-ctx.Done():
		return kv.Close() // hands the entities over to the other nodes
	case <-kv.Done():
		return kv.Err()
	}
}

type supervisor struct{ gen.Supervisor }

func (*supervisor) Init(...etf.Term) (gen.SupervisorSpec, error) {
	return gen.SupervisorSpec{
		Strategy: gen.SupervisorStrategy{
			Type:      gen.SupervisorStrategyOneForOne,
			Restart:   gen.SupervisorStrategyRestartPermanent,
			Intensity: 5,
			Period:    10,
		},
		Children: []gen.SupervisorChildSpec{Accounts.Host(), Lots.Host()},
	}, nil
}
