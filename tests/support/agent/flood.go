package agent

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
)

// Flood is a request for many concurrent puts of keys that start with Prefix.
type Flood struct {
	Prefix   string
	Requests int
	// Value is the length of each value.
	Value   int
	Timeout time.Duration
}

// FloodResult counts the outcomes of the puts.
type FloodResult struct {
	OK, Busy int
	Others   map[string]int // errors, by text
	Took     time.Duration
}

// Flood starts all puts concurrently and returns when the last one has returned.
func (n *Node) Flood(f Flood, done *FloodResult) error {
	h := bucket.Any("")
	if h == nil {
		return errors.New("the store does not run")
	}
	b := h.Bucket(bucket.DefaultBucket)
	ctx, cancel := context.WithTimeout(context.Background(), f.Timeout)
	defer cancel()
	var mu sync.Mutex
	var ends sync.WaitGroup
	done.Others = make(map[string]int)
	began := time.Now()
	value := make([]byte, f.Value)
	for i := range f.Requests {
		ends.Add(1)
		put := bucket.BeginPut(ctx, b, bucket.Query{Key: fmt.Sprint(f.Prefix, i), Value: value}, bucket.Sender{})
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
