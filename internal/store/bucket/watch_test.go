package bucket_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
	"github.com/paxoskv/paxoskv/internal/paxos/watch"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/internal/store/bucket/buckettest"
	"github.com/paxoskv/paxoskv/term"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

// follower takes the events of a subscription, and checks their order.
type follower struct {
	mu      sync.Mutex
	wrong   []string
	view    map[string]*paxos.Entry
	told    map[string]paxos.Rev
	current bool
	kinds   map[watch.Kind]int
}

func follow(ctx context.Context, s *bucket.Subscription, pause func()) *follower {
	f := &follower{view: make(map[string]*paxos.Entry), told: make(map[string]paxos.Rev), kinds: make(map[watch.Kind]int)}
	go func() {
		defer s.Close()
		for {
			c, err := s.Next(ctx)
			if err != nil {
				return
			}
			f.take(c)
			pause()
		}
	}()
	return f
}

func (f *follower) take(c watch.Event) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.kinds[c.Kind]++
	key := string(bucket.TermOf(c.Key))
	f.current = c.Kind == watch.Current || f.current && c.Kind != watch.Behind && (c.Kind != watch.Missed || key != "")
	switch c.Kind {
	case watch.Chosen:
		if again := f.view[key]; c.Rev.Less(f.told[key]) || c.Rev == f.told[key] && again == nil && f.kinds[watch.Missed] == 0 {
			f.wrong = append(f.wrong, fmt.Sprintf("%q chosen at %v after %v", key, c.Rev, f.told[key]))
		}
		f.view[key], f.told[key] = c.Entry, c.Rev
	case watch.Erased:
		if c.Rev.Less(f.told[key]) {
			f.wrong = append(f.wrong, fmt.Sprintf("%q erased at %v after %v", key, c.Rev, f.told[key]))
		}
		delete(f.view, key)
		f.told[key] = c.Rev
	case watch.Missed:
		if key == "" {
			clear(f.view)
		}
		delete(f.view, key)
	}
}

// agrees reports whether the follower is current and has the value of a key.
func (f *follower) agrees(t *testing.T, key int, a bucket.Answer, err error) bool {
	raw, encodeErr := term.Key(key)
	require.NoError(t, encodeErr)
	f.mu.Lock()
	defer f.mu.Unlock()
	e := f.view[string(raw)]
	if errors.Is(err, status.ErrNotFound) {
		return f.current && e == nil
	}
	require.NoError(t, err)
	return f.current && e != nil && e.Rev == a.Rev && term.Raw(e.Value) != nil
}

func getNow(t *testing.T, b *bucket.Bucket, key any) (bucket.Answer, error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), expect.Timeout)
	defer cancel()
	return bucket.Read(ctx, b, bucket.Query{Key: key})
}

func put(b *bucket.Bucket, q bucket.Query) (bucket.Answer, error) {
	ctx, cancel := context.WithTimeout(context.Background(), expect.Timeout)
	defer cancel()
	return buckettest.Put(ctx, b, q)
}

// countEvents returns how many events of each kind some followers have received.
func countEvents(followers []*follower) map[watch.Kind]int {
	kinds := make(map[watch.Kind]int)
	for _, f := range followers {
		f.mu.Lock()
		for k, n := range f.kinds {
			kinds[k] += n
		}
		f.mu.Unlock()
	}
	return kinds
}

// Members and a spare lose messages and are partitioned repeatedly. The watches deliver events in
// order, and eventually the last state of each key.
func TestWatchConvergesOnLossyNetwork(t *testing.T) {
	t.Parallel()
	const keys = 12
	net, bs := buckettest.NewNet(t, 3, 4, nil)
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	var all, one []*follower // one has, for each bucket, the followers of each key in turn
	for i, b := range bs {
		slow := func() {
			if rand.IntN(20) == 0 && i%2 == 0 {
				time.Sleep(time.Millisecond)
			}
		}
		all = append(all, follow(ctx, bucket.SubscribeAll(b), slow))
		for key := range keys {
			s, err := bucket.Subscribe(b, key)
			require.NoError(t, err)
			one = append(one, follow(ctx, s, slow))
		}
	}
	followers := slices.Concat(all, one)
	net.Loses.Store(true)
	var writers sync.WaitGroup
	stop := make(chan struct{})
	for w := range 4 {
		random := rand.New(rand.NewPCG(1, uint64(w)))
		writers.Go(func() {
			for n := 0; ; n++ {
				select {
				case <-stop:
					return
				default:
				}
				put, end := context.WithTimeout(ctx, time.Second)
				_, _ = buckettest.Put(put, bs[(w+n)%len(bs)], bucket.Query{Key: random.IntN(keys), Value: n,
					Ties: buckettest.Until(time.Now().Add(time.Duration(5+random.IntN(60)) * time.Millisecond))}) // it may fail
				end()
			}
		})
	}
	faults, random := 0, rand.New(rand.NewPCG(2, 0))
	expect.Eventually(t, "enough faults, and every kind of event", func() (bool, any) {
		a, b := bs[random.IntN(4)], bs[random.IntN(4)]
		net.Cut(a, b, a != b)
		time.Sleep(80 * time.Millisecond) // a fault lasts a while; nothing is expected by its end
		net.Cut(a, b, false)
		time.Sleep(50 * time.Millisecond)
		faults++
		kinds := countEvents(followers)
		return faults >= 12 && min(kinds[watch.Chosen], kinds[watch.Erased], kinds[watch.Current], kinds[watch.Behind]) > 0, kinds
	})
	close(stop)
	writers.Wait()
	net.Loses.Store(false)

	for key := range keys {
		require.Eventually(t, func() bool {
			a, err := getNow(t, bs[key%3], key)
			ok := true
			for i := range bs {
				ok = ok && all[i].agrees(t, key, a, err) && one[i*keys+key].agrees(t, key, a, err)
			}
			return ok
		}, expect.Timeout, 5*time.Millisecond, "key %d", key)
	}
	for _, f := range followers {
		f.mu.Lock()
		require.Empty(t, f.wrong)
		f.mu.Unlock()
	}
	cancel()
	for _, b := range bs {
		require.Eventually(t, func() bool { return !watches(b) }, expect.Timeout, time.Millisecond, "the last one who watched is gone")
	}
}

func next(t *testing.T, s *bucket.Subscription) watch.Event {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), expect.Timeout)
	defer cancel()
	c, err := s.Next(ctx)
	require.NoError(t, err)
	return c
}

// Watches of a key and of the bucket are notified when one of the bucket's actors exits. Closing
// the last one frees the feed.
func TestWatchIsInterruptedWhenActorExits(t *testing.T) {
	b := buckettest.Alone(t, driver.Options{}).Bucket
	one, err := bucket.Subscribe(b, "k")
	require.NoError(t, err)
	both := []*bucket.Subscription{one, bucket.SubscribeAll(b)}
	told := func(kind watch.Kind) {
		t.Helper()
		for _, s := range both {
			require.Equal(t, kind, next(t, s).Kind)
		}
	}
	told(watch.Current)
	b.Close(bucket.Learner)
	told(watch.Behind)
	b.Store().Open("B", bucket.Learner)
	told(watch.Current)
	for _, s := range both {
		s.Close()
		s.Close()
	}
	require.False(t, watches(b))
}

// watches reports whether a node has any watch.
func watches(b *bucket.Bucket) (yes bool) {
	b.Store().Driver.View(func(v machine.View) { yes = !v.WatchesIdle() })
	return yes
}
