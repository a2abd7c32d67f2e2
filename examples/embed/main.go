// Command embed runs the store in a program that has its own ergo node. Its supervision tree has
// the cluster service, a bucket, and a child that waits until the bucket is up. The program then
// puts a key that is tied to a process.
//
//	go run ./examples/embed
package main

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	"github.com/ergo-services/ergo/node"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/dist"
	"github.com/paxoskv/paxoskv/pauseuntil"
	"github.com/paxoskv/paxoskv/sup"
)

const bucket = "locks"

// tree is the program's supervisor. It embeds pauseuntil.Supervisor instead of gen.Supervisor, so
// that it exits immediately if the bucket does not start.
type tree struct{ pauseuntil.Supervisor }

// Init returns the children in start order.
func (*tree) Init(...etf.Term) (gen.SupervisorSpec, error) {
	return gen.SupervisorSpec{
		Strategy: gen.SupervisorStrategy{
			Type:      gen.SupervisorStrategyOneForOne,
			Restart:   gen.SupervisorStrategyRestartPermanent,
			Intensity: 5,
			Period:    10,
		},
		Children: []gen.SupervisorChildSpec{
			{Child: sup.Cluster(sup.Options{Size: 1, InMemory: true})},
			{Child: sup.Bucket(bucket)},
			pauseuntil.Child("", 10*time.Second, paxoskv.Default().Bucket(bucket).WaitForBucket),
		},
	}, nil
}

// worker is a process that does nothing.
type worker struct{ gen.Server }

func main() {
	if err := run(os.Stdout); err != nil {
		fmt.Fprintln(os.Stderr, "embed:", err)
		os.Exit(1)
	}
}

func run(out io.Writer) error {
	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	defer cancel()

	// A one-node cluster needs no EPMD. For three nodes, set Size to 3, share the cookie, configure
	// addresses or EPMD, and list the peers in Connect. The node stops when the context of
	// dist.Start is canceled, so do not pass ctx, which has a timeout.
	wire, n, err := dist.Start(context.Background(), "embed@127.0.0.1", node.Options{},
		dist.Options{Cookie: rand.Text(), EPMD: dist.EPMD{Off: true}})
	if err != nil {
		return err
	}
	defer wire.Stop()
	defer n.Stop()
	if _, err := n.Spawn("", gen.ProcessOptions{}, &tree{}); err != nil {
		return err
	}
	kv, err := paxoskv.Of(n)
	if err != nil {
		return err
	}
	if err := kv.WaitForQuorum(ctx); err != nil {
		return err
	}
	c := kv.Cluster()
	fmt.Fprintf(out, "a cluster of %d: %v\n", c.Size, c.Nodes)
	return lock(ctx, out, n, kv.Bucket(bucket))
}

// lock puts a key that is tied to a worker process, and shows that the key is erased when the
// worker exits.
func lock(ctx context.Context, out io.Writer, n node.Node, kv *paxoskv.Store) error {
	w, err := n.Spawn("worker", gen.ProcessOptions{}, &worker{})
	if err != nil {
		return err
	}
	const key = "printer"
	for _, who := range []string{"first", "second"} {
		e, err := kv.Put(ctx, key, etf.Atom(who), paxoskv.TiedToPID(w.Self()))
		if err != nil {
			return err
		}
		fmt.Fprintf(out, "put %s for the %s: %v has it, created: %v\n", key, who, e.Value, e.Created)
	}
	e, err := kv.Get(ctx, key)
	if err != nil {
		return err
	}
	fmt.Fprintf(out, "the worker holds it: %v\n", e.HeldBy(w.Self()))

	w.Kill()
	held, stop := kv.While(ctx, e)
	defer stop()
	<-held.Done()
	if err := context.Cause(held); !errors.Is(err, paxoskv.ErrErased) {
		return err
	}
	fmt.Fprintln(out, "the worker exited, and the key was erased")

	e, err = kv.Put(ctx, key, etf.Atom("third"))
	if err != nil {
		return err
	}
	fmt.Fprintf(out, "put %s for the third: %v has it, created: %v\n", key, e.Value, e.Created)
	return nil
}
