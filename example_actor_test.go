package paxoskv_test

import (
	"context"
	"fmt"
	"log"
	"log/slog"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	"github.com/ergo-services/ergo/node"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/app"
	"github.com/paxoskv/paxoskv/dist"
)

// follower is an actor that watches a key from its start.
type follower struct {
	gen.Server
}

func (*follower) Init(p *gen.ServerProcess, _ ...etf.Term) error {
	_, err := paxoskv.Servers{}.Watch("leader").Call(p)
	return err
}

func (*follower) HandleInfo(p *gen.ServerProcess, message etf.Term) gen.ServerStatus {
	switch m := paxoskv.DecodeMessage(message).(type) {
	case paxoskv.MessageEvent:
		if m.Kind == paxoskv.Current { // there is no leader
			paxoskv.Servers{}.Put("leader", "me", paxoskv.TiedToPID(p.Self())).Send(p, "campaign")
		}
	case paxoskv.MessageReply[paxoskv.Entry]:
		fmt.Println(m.Tag, m.Value.Value, m.Value.HeldBy(p.Self()), m.Err)
		return gen.ServerStatusStop
	}
	return gen.ServerStatusOK
}

func ExampleServers() {
	_, n, err := dist.Start(context.Background(), "actors@127.0.0.1",
		node.Options{Applications: []gen.ApplicationBehavior{app.New(app.Options{Size: 1, InMemory: true})}, System: node.System{DisableAnonMetrics: true}},
		dist.Options{Cookie: "secret", Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		log.Fatal(err)
	}
	defer n.Stop()
	p, err := n.Spawn("", gen.ProcessOptions{}, &follower{})
	if err != nil {
		log.Fatal(err)
	}
	p.Wait()
	// Output: campaign me true <nil>
}
