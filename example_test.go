package paxoskv_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"testing"
	"time"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/dist/epmd"
	"github.com/paxoskv/paxoskv/tests/support/ports"
)

// TestMain gives the nodes of the examples an EPMD port of their own. Nothing listens there between
// examples, so an ephemeral port could be given to another program.
func TestMain(m *testing.M) { ports.RunWithPort(m, epmd.PortEnv) }

// start starts a one-node cluster, and returns it with a function that stops it.
func start(opts ...paxoskv.StartOption) (*paxoskv.Store, context.Context, func()) {
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	kv, err := paxoskv.Start(ctx, "example@127.0.0.1", append(opts, paxoskv.Size(1), paxoskv.InMemory(), paxoskv.Cookie("secret"))...)
	if err != nil {
		panic(err)
	}
	return kv, ctx, func() {
		kv.Close()
		cancel()
	}
}

func Example() {
	kv, ctx, stop := start()
	defer stop()

	first, err := kv.Put(ctx, "language", etf.Atom("ergo"))
	fmt.Println(first.Value, first.Created, err)
	second, err := kv.Put(ctx, "language", etf.Atom("erlang"))
	fmt.Println(second.Value, second.Created, err)
	got, err := kv.Get(ctx, "language")
	fmt.Println(got.Value, got.Rev == first.Rev, err)
	_, err = kv.Get(ctx, "editor")
	fmt.Println(err)
	// Output:
	// ergo true <nil>
	// ergo false <nil>
	// ergo true <nil>
	// not found: the key "editor" has no value
}

func ExampleUntil() {
	kv, ctx, stop := start()
	defer stop()

	key := etf.Tuple{etf.Atom("lease"), 1}
	_, err := kv.Put(ctx, key, "mine", paxoskv.Until(time.Now().Add(-time.Second)))
	fmt.Println(err != nil)
	e, err := kv.Put(ctx, key, "mine", paxoskv.Until(time.Now().Add(time.Hour)))
	fmt.Println(e.Created, err)
	// Output:
	// true
	// true <nil>
}

func ExampleStore_Watch() {
	kv, ctx, stop := start()
	defer stop()

	events, err := kv.Watch(ctx, "leader")
	if err != nil {
		panic(err)
	}
	for e := range events {
		switch e.Kind {
		case paxoskv.Chosen:
			fmt.Println(e.Value, "leads")
		case paxoskv.Erased:
			fmt.Println("nobody leads any more")
			return
		case paxoskv.Current: // all entries that existed when the watch started have been reported
			fmt.Println("watching")
			until := time.Now().Add(time.Second)
			if _, err := kv.Put(ctx, "leader", etf.Atom("me"), paxoskv.Until(until)); err != nil {
				panic(err)
			}
		}
	}
	// Output:
	// watching
	// me leads
	// nobody leads any more
}

// This keeps a copy of a bucket up to date.
func ExampleStore_WatchAll() {
	kv, ctx, stop := start()
	defer stop()

	events, err := kv.WatchAll(ctx)
	if err != nil {
		panic(err)
	}
	if _, err := kv.Put(ctx, "colour", "blue"); err != nil {
		panic(err)
	}
	view := make(map[any]any)
	for e := range events {
		switch {
		case e.Kind == paxoskv.Chosen:
			view[e.Key] = e.Value
		case e.Kind == paxoskv.Erased:
			delete(view, e.Key)
		case e.Kind == paxoskv.Missed && e.Key == nil:
			clear(view)
		}
		if len(view) == 1 {
			break
		}
	}
	fmt.Println(view)
	// Output: map[colour:blue]
}

// The holder of a key stops its work as soon as it may have lost the key.
func ExampleStore_While() {
	kv, ctx, stop := start()
	defer stop()

	until := time.Now().Add(time.Second)
	e, err := kv.Put(ctx, "leader", etf.Atom("me"), paxoskv.Until(until))
	if err != nil {
		panic(err)
	}
	leads, stop := kv.While(ctx, e)
	defer stop()
	<-leads.Done()
	fmt.Println(errors.Is(context.Cause(leads), paxoskv.ErrErased))
	// Output: true
}

// A leader finishes its work, and resigns by returning nil.
func ExampleStore_Campaign() {
	kv, ctx, stop := start()
	defer stop()

	var written uint64 // the highest token, which a database would store with its data
	err := kv.Campaign(ctx, "leader", func(ctx context.Context, token uint64) error {
		if token < written {
			return errors.New("another one leads")
		}
		written = token
		fmt.Println("written")
		return ctx.Err()
	})
	fmt.Println(err)
	// Output:
	// written
	// <nil>
}

func ExampleStore_Lock() {
	kv, ctx, stop := start()
	defer stop()

	l, err := kv.Lock(ctx, "printer")
	if err != nil {
		panic(err)
	}
	defer l.Unlock()
	fmt.Println(l.Token > 0, l.Context().Err())
	// Output: true <nil>
}

func ExampleStore_Once() {
	kv, ctx, stop := start()
	defer stop()

	for range 2 {
		e, err := kv.Once(ctx, "schema 7", func(context.Context) (any, error) {
			fmt.Println("migrating")
			return "done", nil
		})
		fmt.Println(e.Value, err)
	}
	// Output:
	// migrating
	// done <nil>
	// done <nil>
}

// A Config moves to one mutable key. Stop its writers first. The put is safe to repeat: it does not
// undo later updates.
func ExampleConfig() {
	kv, ctx, stop := start()
	defer stop()

	old, err := kv.Config(ctx, "limits")
	if err != nil {
		panic(err)
	}
	if _, err := old.Set(ctx, 100); err != nil {
		panic(err)
	}

	for range 2 { // two starts of the upgraded program
		if latest, _ := old.Latest(); latest.Raw != nil {
			fmt.Println(paxoskv.As[int](kv.Put(ctx, "limits", latest.Raw, paxoskv.Mutable())))
		}
		_, err := kv.Update(ctx, "limits", func(e paxoskv.Entry) (any, error) {
			users, err := paxoskv.As[int](e, nil)
			return 2 * users, err
		})
		if err != nil {
			panic(err)
		}
	}

	events, err := kv.Watch(ctx, "limits")
	if err != nil {
		panic(err)
	}
	for e := range events {
		if e.Kind == paxoskv.Chosen {
			fmt.Println(paxoskv.As[int](e.Entry, nil))
			break
		}
	}
	// Output:
	// 100 <nil>
	// 200 <nil>
	// 400 <nil>
}

// A worker stays registered as long as it runs.
func ExampleStore_NewSession() {
	kv, ctx, stop := start()
	defer stop()

	session, err := kv.NewSession(ctx)
	if err != nil {
		panic(err)
	}
	defer session.Close()
	if _, err := kv.Put(ctx, "worker 7", "10.0.0.7:9000", paxoskv.TiedToPID(session.PID())); err != nil {
		panic(err)
	}
	for e, err := range kv.Keys(ctx) {
		fmt.Println(e.Key, e.Value, err)
	}
	// Output: worker 7 10.0.0.7:9000 <nil>
}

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

func ExampleStore_Swap() {
	kv, ctx, stop := start()
	defer stop()

	blue, err := kv.Put(ctx, "color", "blue", paxoskv.Mutable())
	if err != nil {
		panic(err)
	}
	green, err := kv.Swap(ctx, blue, "green")
	fmt.Println(green.Value, err)
	current, err := kv.Swap(ctx, blue, "red") // blue is outdated
	fmt.Println(current.Value, errors.Is(err, paxoskv.ErrChanged))
	fmt.Println(kv.Delete(ctx, current))
	// Output:
	// green <nil>
	// green true
	// <nil>
}

func ExampleStore_Update() {
	kv, ctx, stop := start()
	defer stop()

	for range 2 {
		e, err := kv.Update(ctx, "visits", func(e paxoskv.Entry) (any, error) {
			if e.Value == nil {
				return 1, nil
			}
			n, err := paxoskv.As[int](e, nil)
			return n + 1, err
		})
		fmt.Println(e.Value, err)
	}
	// Output:
	// 1 <nil>
	// 2 <nil>
}

func ExampleStore_Renew() {
	kv, ctx, stop := start()
	defer stop()

	lease, err := kv.Put(ctx, "lease", "me", paxoskv.Until(time.Now().Add(time.Minute)))
	if err != nil {
		panic(err)
	}
	renewed, err := kv.Renew(ctx, lease, time.Now().Add(time.Hour))
	fmt.Println(renewed.Since == lease.Since, renewed.Ties.Until.After(lease.Ties.Until), err)
	// Output: true true <nil>
}

func ExampleStore_RenewFor() {
	kv, ctx, stop := start()
	defer stop()

	lease, err := kv.Put(ctx, "lease", "me", paxoskv.TTL(time.Minute))
	if err != nil {
		panic(err)
	}
	renewed, err := kv.RenewFor(ctx, lease, time.Hour)
	fmt.Println(renewed.Since == lease.Since, renewed.Ties.Until.After(lease.Ties.Until), err)
	// Output: true true <nil>
}

func ExampleLock_Set() {
	kv, ctx, stop := start()
	defer stop()

	l, err := kv.WithValue("starting").Lock(ctx, "primary")
	if err != nil {
		panic(err)
	}
	defer l.Unlock()
	fmt.Println(l.Set(ctx, "10.0.0.1:9000"))
	fmt.Println(paxoskv.As[string](kv.Get(ctx, "primary")))
	// Output:
	// <nil>
	// 10.0.0.1:9000 <nil>
}
