package agent

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/internal/bucket"
	"github.com/paxoskv/paxoskv/internal/store"
)

// Flood is a request for many puts at once, of keys that begin with Prefix.
type Flood struct {
	Prefix   string
	Requests int
	// Value is the length of each value.
	Value   int
	Timeout time.Duration
}

// FloodResult says how the puts ended.
type FloodResult struct {
	OK, Busy int
	Others   map[string]int // errors, by text
	Took     time.Duration
}

// Flood starts all the puts of f without waiting for any of them, and returns when all
// have ended.
func (n *Node) Flood(f Flood, done *FloodResult) error {
	h := store.Any("")
	if h == nil {
		return errors.New("the store does not run")
	}
	b := h.Bucket(store.DefaultBucket)
	ctx, cancel := context.WithTimeout(context.Background(), f.Timeout)
	defer cancel()
	var mu sync.Mutex
	var ends sync.WaitGroup
	done.Others = make(map[string]int)
	began := time.Now()
	value := make([]byte, f.Value)
	for i := range f.Requests {
		ends.Add(1)
		put := bucket.BeginPut(ctx, b, store.Query{Key: fmt.Sprint(f.Prefix, i), Value: value}, bucket.Sender{})
		count := func() {
			_, err := put.Wait(ctx)
			mu.Lock()
			defer mu.Unlock()
			defer ends.Done()
			switch {
			case err == nil:
				done.OK++
			case errors.Is(err, paxoskv.ErrBusy):
				done.Busy++
			default:
				done.Others[err.Error()]++
			}
		}
		if put.Done() {
			count()
		} else {
			go count()
		}
	}
	ends.Wait()
	done.Took = time.Since(began)
	return nil
}
