// Command tickets is an ergo application that reserves seats for Erlang processes. Run it on three
// nodes, each with its own name first, and with Erlang's cookie:
//
//	export PAXOSKV_COOKIE=$(cat ~/.erlang.cookie)
//	go run ./examples/tickets a@127.0.0.1 b@127.0.0.1 c@127.0.0.1
//
// Then call any of them from "erl -name shell@127.0.0.1":
//
//	gen_server:call({box_office, 'a@127.0.0.1'}, {reserve, 7}).  % {ok, Token} or {error, taken}
//	gen_server:call({board, 'b@127.0.0.1'}, reserved).           % [7]
//
// A seat stays reserved until the calling process exits.
package main

import (
	"context"
	"log"
	"os"

	"github.com/ergo-services/ergo/gen"
	"github.com/ergo-services/ergo/node"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/app"
	"github.com/paxoskv/paxoskv/dist"
)

func main() {
	if len(os.Args) < 2 {
		log.Fatal("usage: tickets NAME@HOST [PEER@HOST ...]")
	}
	_, n, err := dist.Start(context.Background(), os.Args[1], node.Options{
		Applications: []gen.ApplicationBehavior{app.New(app.Options{InMemory: true}), &tickets{}},
	}, dist.Options{Cookie: os.Getenv("PAXOSKV_COOKIE"), Connect: os.Args[2:], DropIn: true})
	if err != nil {
		log.Fatal(err)
	}
	kv, err := paxoskv.Of(n)
	if err != nil {
		log.Fatal(err)
	}
	<-kv.Done()
	log.Fatal(kv.Err())
}
