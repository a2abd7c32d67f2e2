package hosting

import (
	"sync"
	"time"
)

const (
	// maxReceipts is the number of unexpired receipts from which a host refuses new keys.
	maxReceipts = 250_000
	// receiptSweepInterval is how often expired receipts are uncounted below that limit.
	receiptSweepInterval = time.Minute
)

// receiptCount counts the unexpired receipts that a host has created.
type receiptCount struct {
	mu sync.Mutex
	// bySecond has their number for each Unix second of expiry.
	bySecond map[int64]int
	total    int
	sweptAt  time.Time
}

// add counts a receipt that expires at a time in Unix milliseconds.
func (c *receiptCount) add(expiresAt int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.bySecond == nil {
		c.bySecond = make(map[int64]int)
	}
	c.bySecond[time.UnixMilli(expiresAt).Unix()]++
	c.total++
}

// isFull reports whether the limit is reached at a time of the quorum.
func (c *receiptCount) isFull(now time.Time) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if age := now.Sub(c.sweptAt).Abs(); age >= receiptSweepInterval || age >= time.Second && c.total >= maxReceipts {
		c.sweptAt = now
		for second, count := range c.bySecond {
			if second < now.Unix() {
				c.total -= count
				delete(c.bySecond, second)
			}
		}
	}
	return c.total >= maxReceipts
}
