// Command election elects one of three nodes as the leader, and another one when the leader fails.
// The arguments are the node's own name, then the names of its peers:
//
//	go run ./examples/election -http localhost:8080 a@127.0.0.1 b@127.0.0.1 c@127.0.0.1
//	go run ./examples/election b@127.0.0.1 c@127.0.0.1 a@127.0.0.1
//	go run ./examples/election c@127.0.0.1 a@127.0.0.1 b@127.0.0.1
package main

import (
	"context"
	"flag"
	"fmt"
	"os"

	"github.com/paxoskv/paxoskv"
)

func main() {
	page := flag.String("http", "", "serve the status page at this address, such as localhost:8080")
	flag.Parse()
	if flag.NArg() != 3 {
		fmt.Fprintln(os.Stderr, "usage: election [-http HOST:PORT] NAME@HOST OTHER@HOST OTHER@HOST")
		os.Exit(2)
	}
	err := run(context.Background(), *page, flag.Arg(0), flag.Args()[1:])
	fmt.Fprintln(os.Stderr, "election:", err)
	os.Exit(1)
}

func run(ctx context.Context, page, name string, others []string) error {
	kv, err := paxoskv.Start(ctx, name, paxoskv.Join(others...), paxoskv.InMemory(), paxoskv.HTTP(page))
	if err != nil {
		return err
	}
	defer kv.Close()
	return kv.Campaign(ctx, "leader", work)
}

// work runs only on the leader. Its context is canceled as soon as another node may lead. Pass the
// fencing token with every write, so that the recipient can reject previous leaders.
func work(ctx context.Context, token uint64) error {
	fmt.Println("leads with fencing token", token)
	<-ctx.Done()
	fmt.Println("stops leading:", context.Cause(ctx))
	return ctx.Err() // an error rejoins the election; nil would make Campaign return
}
