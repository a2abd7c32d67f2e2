package writes

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"strings"
	"time"

	"github.com/paxoskv/paxoskv/entity"
	"github.com/paxoskv/paxoskv/entity/entitytest"
)

// The writes of entities.
const (
	// Save replaces the state of an entity, and SaveOnce does so in a keyed call.
	Save     Kind = "save"
	SaveOnce Kind = "keyed call"
	// SetAlarm sets an alarm, whose handler extends the state.
	SetAlarm Kind = "alarm"
	// Post sends a message to a new entity, which deletes itself.
	Post Kind = "message"
	// PostToBacklog is Post to the sink with the write's Key, which waits for StartSinks.
	PostToBacklog Kind = "message without a host"
	// SetTimers sets timers, whose handlers need more room than the timers free.
	SetTimers Kind = "timers"
	// SetFailingTimers sets timers, whose handlers return long errors.
	SetFailingTimers Kind = "failing timers"
	// DeleteEntity cancels the timers of an entity, and deletes it.
	DeleteEntity Kind = "delete entity"
)

// The checks of entities, which write nothing themselves.
const (
	// CheckState fails unless the entity has saved the write's Value.
	CheckState Kind = "check state"
	// CheckDelivered fails while a message to the sink with the write's Key is stored.
	CheckDelivered Kind = "check delivered"
)

// timersPerWrite is the number of timers that one write sets.
const timersPerWrite = 4

// senders is the number of entities that post the messages.
const senders = 8

// box is the state of an entity.
type box struct {
	Value, Notes string
	Timers       []entity.Ticket
}

type request struct {
	Value       string
	DelayMillis int64
}

func requestOf(w Write) request { return request{w.Value, w.Lifetime.Milliseconds()} }

func (r request) due(c *entity.Context) time.Time {
	return c.Now().Add(time.Duration(r.DelayMillis) * time.Millisecond)
}

// Idle entities stop soon, so that later calls must claim them again.
var (
	boxes = &entity.Type[box]{Kind: entity.Kind{Name: "boxes", Idle: 2 * time.Second}, Repeatable: true, Alarm: (*box).ring}
	sinks = &entity.Type[box]{Kind: entity.Kind{Name: "sinks", Idle: 2 * time.Second}, Repeatable: true}

	save             = entity.Handle(boxes, "save", (*box).save)
	read             = entity.HandleRead(boxes, "read", (*box).read)
	setAlarm         = entity.Handle(boxes, "set_alarm", (*box).setAlarm)
	post             = entity.Handle(boxes, "post", (*box).post)
	postToBacklog    = entity.Handle(boxes, "post_to_backlog", (*box).postToBacklog)
	setTimers        = entity.Handle(boxes, "set_timers", (*box).setTimers)
	setFailingTimers = entity.Handle(boxes, "set_failing_timers", (*box).setFailingTimers)
	grow             = entity.Handle(boxes, "grow", (*box).grow)
	fail             = entity.Handle(boxes, "fail", (*box).fail)
	remove           = entity.Handle(boxes, "remove", (*box).remove)
	removeSink       = entity.Handle(sinks, "remove", (*box).remove)
)

// StartBoxes starts the host of the entities that all writes call.
func (r *Writer) StartBoxes() error { return r.spawn(boxes.Host()) }

// StartSinks starts the host of the receivers of PostToBacklog.
func (r *Writer) StartSinks() error { return r.spawn(sinks.Host()) }

type entityCall func(context.Context, entity.Local, Write) error

var entityCalls = map[Kind]entityCall{Save: callOf(save), SaveOnce: saveOnce, SetAlarm: callOf(setAlarm),
	Post: postFromSender(post), PostToBacklog: postFromSender(postToBacklog), SetTimers: callOf(setTimers),
	SetFailingTimers: callOf(setFailingTimers), DeleteEntity: callOf(remove), CheckState: checkState, CheckDelivered: checkDelivered}

func callOf(method entity.Method[request, any]) entityCall {
	return func(ctx context.Context, on entity.Local, w Write) error {
		_, err := method(ctx, on, w.Key, requestOf(w))
		return err
	}
}

// letter is the request of a sender.
type letter struct{ To, Value string }

// postFromSender posts from one of a few entities, so that only the message needs room.
func postFromSender(method entity.Method[letter, any]) entityCall {
	return func(ctx context.Context, on entity.Local, w Write) error {
		_, err := method(ctx, on, "sender "+fmt.Sprint(crc32.ChecksumIEEE([]byte(w.Key))%senders), letter{w.Key, w.Value})
		return err
	}
}

// saveOnce takes the beginning of the value for the key of the call.
func saveOnce(ctx context.Context, on entity.Local, w Write) error {
	const maxKeyBytes = 64
	key := entity.Key{ID: w.Value[:min(len(w.Value), maxKeyBytes)], Retention: w.Lifetime}
	_, err := save.OnceAs(ctx, on, w.Key, requestOf(w), key)
	return err
}

func checkState(ctx context.Context, on entity.Local, w Write) error {
	value, err := read(ctx, on, w.Key, request{})
	if err == nil && value != w.Value {
		return fmt.Errorf("the state is %.40q instead of %.40q", value, w.Value)
	}
	return err
}

func checkDelivered(ctx context.Context, on entity.Local, w Write) error {
	pending, err := entitytest.Pending(ctx, on, sinks.Kind, w.Key)
	if len(pending) > 0 {
		return fmt.Errorf("the message is pending after %d failures: %s", pending[0].Failures, pending[0].Error)
	}
	return err
}

func (b *box) save(_ *entity.Context, r request) (any, error) {
	b.Value = r.Value
	return nil, nil
}

func (b *box) read(*entity.Context, request) (string, error) { return b.Value, nil }

func (b *box) setAlarm(c *entity.Context, r request) (any, error) {
	b.Value = r.Value
	c.SetAlarm(r.due(c))
	return nil, nil
}

func (b *box) ring(*entity.Context) error {
	b.Notes += "the alarm has fired"
	return nil
}

func (b *box) post(c *entity.Context, l letter) (any, error) {
	remove.Post(c, l.To, request{Value: l.Value})
	return nil, nil
}

func (b *box) postToBacklog(c *entity.Context, l letter) (any, error) {
	removeSink.Post(c, l.To, request{Value: l.Value})
	return nil, nil
}

func (b *box) setTimers(c *entity.Context, r request) (any, error) {
	b.schedule(c, grow, r)
	return nil, nil
}

func (b *box) setFailingTimers(c *entity.Context, r request) (any, error) {
	b.schedule(c, fail, r)
	return nil, nil
}

func (b *box) schedule(c *entity.Context, method entity.Method[request, any], r request) {
	b.Value = r.Value
	for range timersPerWrite {
		b.Timers = append(b.Timers, method.Post(c, c.ID, request{}, entity.At(r.due(c))))
	}
}

func (b *box) grow(*entity.Context, request) (any, error) {
	b.Notes += strings.Repeat("the timer has fired; ", 25)
	return nil, nil
}

func (b *box) fail(*entity.Context, request) (any, error) {
	return nil, errors.New(strings.Repeat("the timer fails on purpose; ", 20))
}

func (b *box) remove(c *entity.Context, _ request) (any, error) {
	for _, timer := range b.Timers {
		c.Cancel(timer)
	}
	c.Delete()
	return nil, nil
}
