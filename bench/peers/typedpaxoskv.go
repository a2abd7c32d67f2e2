package main

import (
	"context"

	"github.com/ergo-services/ergo/gen"
	ergo "github.com/ergo-services/ergo/node"

	"github.com/paxoskv/paxoskv/entity"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
)

// An entityType is an entity.Type with any state, and its methods.
type entityType struct {
	kind    entity.Kind
	host    func() gen.SupervisorChildSpec
	methods [typedMethods]entity.Method[int64, int64]
}

var entityTypes = map[typedKind]entityType{
	smallKind:   newEntityType(smallKind, smallPayload),
	structsKind: newEntityType(structsKind, structsPayload),
	bytesKind:   newEntityType(bytesKind, bytesPayload),
	batchKind:   newEntityType(batchKind, smallPayload),
}

func newEntityType[P any](kind typedKind, payload func() P) entityType {
	t := &entity.Type[typedState[P]]{Kind: entity.Kind{Name: string(kind)}, Batch: kind == batchKind}
	fill := func(s *typedState[P], _ *entity.Context, count int64) (int64, error) {
		return s.fill(count, payload()), nil
	}
	read := func(s *typedState[P], _ *entity.Context, offset int64) (int64, error) { return s.read(offset), nil }
	add := func(s *typedState[P], _ *entity.Context, amount int64) (int64, error) { return s.add(amount), nil }
	return entityType{kind: t.Kind, host: t.Host, methods: [...]entity.Method[int64, int64]{
		fillMethod:    entity.Handle(t, "fill", fill),
		readMethod:    entity.HandleRead(t, "read", read),
		inspectMethod: entity.Handle(t, "inspect", read),
		addMethod:     entity.Handle(t, "add", add),
	}}
}

// typedEntities is the actorSystem of PaxosKV.
type typedEntities struct{ node ergo.Node }

func (e typedEntities) Join() error {
	for _, t := range entityTypes {
		spec := t.host()
		if _, err := e.node.Spawn(spec.Name, spec.Options, spec.Child); err != nil {
			return err
		}
	}
	for _, t := range entityTypes {
		for len(t.kind.Hosts(e.node)) < nodes {
			pause()
		}
	}
	return nil
}

func (e typedEntities) Method(kind typedKind, method typedMethod) typedCall {
	call := entityTypes[kind].methods[method]
	return func(id string, argument int64) (int64, error) {
		return call(context.Background(), e.node, id, argument)
	}
}

func (e typedEntities) Syncs() uint64 { return bucket.OfNode(e.node).Driver.Stats.Commits.Load() }
