package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"

	"github.com/ergo-services/ergo/gen"

	"github.com/paxoskv/paxoskv/entity"
	"github.com/paxoskv/paxoskv/tests/chaos/planned"
)

// notes is a kind in a deploy: only some of its hosts have the handler of note.
var (
	notes = &entity.Type[struct{}]{Kind: entity.Kind{Name: "notes"}}
	note  = entity.Handle(notes, "note", func(_ *struct{}, c *entity.Context, m message) (bool, error) {
		journal.Add(planned.Received, c.ID, m.Number, m.Sender)
		return true, nil
	})
)

func notesHost() gen.SupervisorChildSpec {
	if os.Getenv(planned.LacksHandlerEnv) == "true" {
		return (&entity.Type[struct{}]{Kind: notes.Kind}).Host()
	}
	return notes.Host()
}

// castNote sends a cast that must be either handled or refused.
func (c *clients) castNote(ctx context.Context, s *sender) error {
	id := fmt.Sprint(notes.Name, "/", rand.N(idCount))
	err := s.send(id, message{}, func(m message) error { return note.Cast(ctx, c.node, id, m) })
	if errors.Is(err, entity.ErrUnknownRequest) {
		journal.Note(planned.Refused, id)
		return nil
	}
	return err
}
