package paxoskv_test

import (
	"fmt"
	"log"

	"github.com/ergo-services/ergo/etf"
)

func ExampleStore_Register() {
	kv, ctx, stop := start()
	defer stop()
	process, err := kv.NewSession(ctx) // an actor passes its own pid instead
	if err != nil {
		log.Fatal(err)
	}

	fmt.Println(kv.Register(ctx, etf.Atom("cache"), process.PID()))
	pid, err := kv.Whereis(ctx, etf.Atom("cache"))
	fmt.Println(pid == process.PID(), err)
	// Output:
	// <nil>
	// true <nil>
}
