package entitytest_test

import (
	"testing"
	"time"

	"github.com/paxoskv/paxoskv/entity"
	"github.com/paxoskv/paxoskv/entity/entitytest"
)

// The rest of this file is an example in docs/guides/alarms.md.

type offer struct{ IsOpen bool }

var (
	offers = &entity.Type[offer]{Kind: entity.Kind{Name: "offers"}, Alarm: (*offer).expire}
	open   = entity.Handle(offers, "open", (*offer).open)
)

func (o *offer) open(c *entity.Context, period time.Duration) (any, error) {
	o.IsOpen = true
	c.SetAlarm(c.Now().Add(period))
	return nil, nil
}

func (o *offer) expire(*entity.Context) error {
	o.IsOpen = false
	return nil
}

func TestOfferExpires(t *testing.T) {
	w := entitytest.New(t)
	if _, err := open(t.Context(), w, "lamp", time.Hour); err != nil {
		t.Fatal(err)
	}
	if err := w.Advance(time.Hour); err != nil || entitytest.State(w, offers, "lamp").IsOpen {
		t.Fatal("the offer has not expired:", err)
	}
}
