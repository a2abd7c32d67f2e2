package main

import (
	"fmt"

	"github.com/asynkron/protoactor-go/actor"
	grains "github.com/asynkron/protoactor-go/cluster"
	"github.com/asynkron/protoactor-go/cluster/identitylookup/disthash"
	"github.com/asynkron/protoactor-go/remote"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/wrapperspb"
)

// protoPort is the port of Proto.Actor's only listener.
const protoPort = 7101

// A protoNode is a member of a Proto.Actor cluster with the default options. Its grains and its
// calls exchange the same messages as the code that protoc-gen-go-grain generates.
type protoNode struct {
	cluster *grains.Cluster
	seat    seat
}

func startProtoActor(s seat) actorSystem {
	system := actor.NewActorSystem()
	system.ID = nodeName(s, s.Number) // the other members must know it
	c := grains.New(system, grains.Configure("peers", fixedMembers{}, disthash.New(), remote.Configure(s.Hosts[s.Number], protoPort),
		grains.WithKinds(newGrainKind(smallKind, smallPayload), newGrainKind(structsKind, structsPayload))))
	c.StartMember()
	return protoNode{c, s}
}

// fixedMembers is a cluster provider that leaves the member list to Join. Those of Proto.Actor need
// another service, or listen on all interfaces. No provider takes part in a call.
type fixedMembers struct{}

func (fixedMembers) StartMember(*grains.Cluster) error { return nil }
func (fixedMembers) StartClient(*grains.Cluster) error { return nil }
func (fixedMembers) Shutdown(bool) error               { return nil }

func (n protoNode) Join() error {
	var members grains.Members
	for i, host := range n.seat.Hosts {
		members = append(members, &grains.Member{Id: nodeName(n.seat, i), Host: host, Port: protoPort, Kinds: n.cluster.GetClusterKinds()})
	}
	n.cluster.MemberList.UpdateClusterTopology(members)
	return nil
}

func (n protoNode) Method(kind typedKind, method typedMethod) typedCall {
	return func(id string, argument int64) (int64, error) {
		data, err := proto.Marshal(wrapperspb.Int64(argument))
		if err != nil {
			return 0, err
		}
		reply, err := n.cluster.Request(id, string(kind), &grains.GrainRequest{MethodIndex: int32(method), MessageData: data})
		if err != nil {
			return 0, err
		}
		result, ok := reply.(*wrapperspb.Int64Value)
		if !ok {
			return 0, fmt.Errorf("the grain %s has replied %v", id, reply)
		}
		return result.Value, nil
	}
}

// Syncs returns 0, because a grain keeps its state only in memory.
func (protoNode) Syncs() uint64 { return 0 }

type grain[P any] struct {
	state   typedState[P]
	payload func() P
}

func newGrainKind[P any](kind typedKind, payload func() P) *grains.Kind {
	return grains.NewKind(string(kind), actor.PropsFromProducer(func() actor.Actor { return &grain[P]{payload: payload} }))
}

func (g *grain[P]) Receive(ctx actor.Context) {
	request, ok := ctx.Message().(*grains.GrainRequest)
	if !ok {
		return
	}
	result, err := g.handle(request)
	if err != nil {
		ctx.Respond(grains.FromError(err))
		return
	}
	ctx.Respond(wrapperspb.Int64(result))
}

func (g *grain[P]) handle(request *grains.GrainRequest) (int64, error) {
	var argument wrapperspb.Int64Value
	if err := proto.Unmarshal(request.MessageData, &argument); err != nil {
		return 0, err
	}
	switch typedMethod(request.MethodIndex) {
	case fillMethod:
		return g.state.fill(argument.Value, g.payload()), nil
	case readMethod:
		return g.state.read(argument.Value), nil
	}
	return 0, fmt.Errorf("a grain has no method %d", request.MethodIndex)
}
