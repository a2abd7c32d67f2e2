package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/paxoskv/paxoskv/cmd/node/config"
	"github.com/paxoskv/paxoskv/dist/epmd"
	"github.com/paxoskv/paxoskv/internal/base/progname"
)

// nameReserver returns a function that registers the name of node n with EPMD until ctx is
// canceled, whether or not the node is running. EPMD grants each name once, so of two launchers
// that start together, one gets node1 and the other starts nothing.
func nameReserver(ctx context.Context, cfg config.Config, log *slog.Logger) func(n int) error {
	reserved := make(map[int]bool)
	return func(n int) error {
		if reserved[n] {
			return nil
		}
		name := cfg.NameOf(n)
		keeper, err := epmd.NewKeeper(name, net.JoinHostPort(cfg.Host, strconv.Itoa(cfg.Ports[name])), epmd.Port())
		if err != nil {
			return err
		}
		keeper.Log = log
		err = keeper.Start(ctx)
		if errors.Is(err, epmd.ErrNameTaken) {
			return nameTakenError(ctx, name)
		}
		reserved[n] = err == nil
		return err
	}
}

// nameTakenError returns the error for a name that is already registered. It lists all running
// nodes, because a whole local cluster is usually running.
func nameTakenError(ctx context.Context, name string) error {
	epmdPort := epmd.Port()
	running, _ := epmd.Names(ctx, net.JoinHostPort("127.0.0.1", strconv.Itoa(int(epmdPort))))
	var names []string
	for _, e := range running {
		names = append(names, fmt.Sprintf("%s (port %d)", e.Name, e.Port))
	}
	slices.Sort(names)
	return fmt.Errorf("%w: %s. Running on this machine: %s. "+
		"Use those nodes (\"%s doctor\" checks them), stop them, or start a separate cluster "+
		"with its own EPMD: %s=%d %s local",
		errNameTaken, name, strings.Join(names, ", "), progname.Name, epmd.PortEnv, epmdPort+1, progname.Name)
}
