package watch

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// stored is an inventory with one key for each of the prefixes a and b.
var stored = []paxos.HeldRev{{Key: "a1", Rev: rev(5)}, {Key: "b1", Rev: rev(6)}}

// selects subscribes to the keys with a prefix.
func (b *bench) selects(prefix string) *Subscriber {
	has := func(k paxos.Key) bool { return strings.HasPrefix(string(k), prefix) }
	return b.f.add(NewSelectionSubscriber(nil, Selection{Path: paxos.PathOf(prefix).String(), Has: has}, 10))
}

// catchUp lists the stored keys as a member without a filter does, and returns those that the feed
// reads.
func (b *bench) catchUp() (read []paxos.Key) {
	b.poll(stored...)
	for range 2 {
		for _, g := range b.gets() {
			read = append(read, g.Key)
			for _, h := range stored {
				if h.Key == g.Key {
					b.found(g, live(h.Rev.Counter, 0))
				}
			}
		}
		b.poll()
	}
	return read
}

// tracked returns the keys whose state the feed stores.
func (b *bench) tracked() (keys []paxos.Key) {
	for _, known := range b.f.known {
		for key := range known {
			keys = append(keys, key)
		}
	}
	return keys
}

// recordRequests returns the list to which each later request is appended, as its kind and its
// paths.
func (b *bench) recordRequests() *[]string {
	var requests []string
	b.f.request = func(_ string, q paxos.InventoryRequest, paths paxos.Paths) paxos.Body {
		kind := "changes"
		if q.From.Slot < paxos.Slots {
			kind = "list"
		}
		requests = append(requests, fmt.Sprint(kind, paths))
		return q
	}
	return &requests
}

// request returns the latest request to a member, after a tick with all members up.
func (b *bench) request(to paxos.NodeID) paxos.InventoryRequest {
	b.f.Tick(b.now, b.f.cfg.Members(), &b.out)
	for _, m := range slices.Backward(b.out.Messages) {
		if m.To == to {
			return m.Body.(paxos.InventoryRequest)
		}
	}
	b.t.Fatal("no request")
	return paxos.InventoryRequest{}
}

// reply sends a member's reply to a request, which completes its listing or its changes.
func (b *bench) reply(from paxos.NodeID, q paxos.InventoryRequest, floor uint64, held ...paxos.HeldRev) {
	inv := paxos.Inventory{Round: q.Round, Prefix: q.Prefix, From: q.From, Next: q.From, Floor: rev(floor), Held: held}
	switch {
	case q.From.Log == 0:
		inv.Next = paxos.Cursor{Log: 1}
	case q.From.Slot < paxos.Slots:
		inv.Next.Slot = paxos.Slots
	default:
		inv.Next.Seq, inv.End = q.From.Seq+uint64(len(held)), true
	}
	b.f.OnInventory(b.now, paxos.Envelope{From: from, To: me, Cluster: b.f.cfg.Cluster, Epoch: b.f.cfg.Epoch, Body: inv}, &b.out)
}

// replyAll has members that store nothing reply until the feed has caught up.
func (b *bench) replyAll(members ...paxos.NodeID) {
	for range 5 {
		for _, m := range members {
			b.reply(m, b.request(m), 0)
		}
	}
}

func TestSelectionReadsAndStoresOnlyItsKeys(t *testing.T) {
	b := newBench(t)
	s := b.selects("a")
	require.Equal(t, []paxos.Key{"a1"}, b.catchUp())
	b.takes(s, "chosen a15", "current 0")

	b.learn("b2", live(7, 0))
	b.learn("a1", stone(8, 5))
	b.poll(paxos.HeldRev{Key: "b3", Rev: rev(9)})
	b.takes(s, "erased a15")
	require.Empty(t, b.gets())
	require.Equal(t, []paxos.Key{"a1"}, b.tracked())
}

func TestLaterSubscriberGetsKeysThatSelectionSkipped(t *testing.T) {
	for name, subscribe := range map[string]func(*bench) *Subscriber{
		"selection": func(b *bench) *Subscriber { return b.selects("b") },
		"one key":   func(b *bench) *Subscriber { return b.f.Subscribe("b1", 10) },
		"all keys":  func(b *bench) *Subscriber { return b.f.Subscribe("", 10) },
	} {
		t.Run(name, func(t *testing.T) {
			b := newBench(t)
			first := b.selects("a")
			b.catchUp()
			b.takes(first, "chosen a15", "current 0")

			later := subscribe(b)
			require.Contains(t, b.catchUp(), paxos.Key("b1"))
			events := b.f.Take(later, 10)
			require.Contains(t, events, EventOf("b1", live(6, 0)))
			require.Equal(t, Current, events[len(events)-1].Kind)

			b.learn("b1", stone(7, 6))
			b.f.Unsubscribe(later)
			require.Equal(t, []paxos.Key{"a1"}, b.tracked())
			b.learn("a1", stone(8, 5))
			b.takes(first, "erased a15")
		})
	}
}

func TestNewSelectionListsOnlyItsOwnPath(t *testing.T) {
	b := newBench(t)
	b.selects("a")
	b.catchUp()
	requests := b.recordRequests()
	b.selects("b")
	b.poll()
	require.Equal(t, []string{"list[=b]", "changes[=a =b]"}, *requests)

	*requests = nil
	nested := b.selects("a1")
	b.poll()
	require.Equal(t, []string{"changes[=a =b]"}, *requests)
	b.takes(nested, "chosen a15", "current 0")

	*requests = nil
	b.f.readers[me].cursor = paxos.Cursor{} // the member has restarted
	b.poll()
	require.Equal(t, []string{"list[]", "list[=a =b]", "changes[=a =b]"}, *requests, "the first request only gets a cursor")
}

func TestSelectionGetsMissedForSkippedEntry(t *testing.T) {
	b := newBench(t)
	s := b.selects("a")
	b.poll()
	b.takes(s, "current 0")
	b.learn("a1", live(9, 7))
	b.takes(s, "missed a10", "chosen a19")
}

func TestSelectionIsNotCurrentBeforeItsListing(t *testing.T) {
	b := newBench(t)
	b.selects("a")
	b.replyAll(me)
	first := b.selects("b")
	listing := b.request(me)
	second := b.selects("c")
	b.request(me)
	b.reply(me, listing, 0)
	b.reply(me, b.request(me), 0) // the changes, in the round that the second subscriber waits for
	b.takes(first, "current 0")
	b.takes(second)
	b.replyAll(me)
	b.takes(second, "current 0")
}

func TestLateReplyDoesNotCountForListingOfAnotherPath(t *testing.T) {
	b := newBench(t)
	b.selects("a")
	b.replyAll(me)
	b.selects("b")
	b.request(me)
	second := b.selects("c")
	b.now += pollTimeout
	repeated := b.request(me)
	b.reply(me, repeated, 0)
	b.reply(me, b.request(me), 0)
	b.reply(me, repeated, 0) // a duplicate
	b.reply(me, b.request(me), 0)
	b.takes(second)
}

// The entries were erased and collected before the subscription, and their notifications arrive
// late.
func TestSelectionReportsNoEntryBelowFloorOfItsListing(t *testing.T) {
	b := newBench(t)
	b.selects("a")
	b.replyAll(me)
	s := b.selects("b")
	b.learn("b1", live(5, 0))
	b.reply(me, b.request(me), 9)
	b.notFound(b.get("b1"), nil, 9)
	b.replyAll(me)
	b.takes(s, "current 0")
	b.learn("b2", live(6, 0))
	b.notFound(b.get("b2"), nil, 9)
	b.takes(s)
}

// A slow member's reply to a request without the new path could skip the only evidence of an entry.
func TestChangesWithoutPathOfCurrentSubscriberAreRequestedAgain(t *testing.T) {
	b := newBench(t)
	other, slow := paxos.NodeID{Name: "other"}, paxos.NodeID{Name: "slow"}
	b.f.Adopt(config(2, me, other, slow))
	b.selects("a")
	b.replyAll(me, other, slow)
	b.now += memberPollInterval
	delayed := b.request(slow)
	s := b.selects("b")
	b.replyAll(me, other)
	b.takes(s, "current 0")
	b.reply(slow, delayed, 0, paxos.HeldRev{Key: "a1"})
	require.Equal(t, delayed.From.Seq, b.request(slow).From.Seq)
}

func TestPathsOfDisconnectedMemberDoNotAccumulate(t *testing.T) {
	b := newBench(t)
	b.selects("a")
	b.poll()
	for i := range 2 * maxObsoletePaths {
		b.f.Unsubscribe(b.selects(fmt.Sprint("c", i)))
	}
	require.LessOrEqual(t, len(b.f.readers[me].unlisted), 1+maxObsoletePaths)
	s := b.selects("b")
	b.catchUp()
	b.takes(s, "chosen b16", "current 0")
}
