package main

import (
	"time"
)

// The failover scenarios, which measure the time until the next leader is elected.
const (
	ended = "leader failover after its process exits"
	lost  = "leader failover after its node is killed"
)

var (
	far     = network{members: nodes, trip: 50 * time.Millisecond}
	farFive = network{members: 5, trip: far.trip}

	farPut   = scenario{put, 1, atLeader, far}
	farPuts  = scenario{put, 1000, atLeader, far}
	farEnded = scenario{ended, 1, atLeader, far}
	farLost  = scenario{lost, 1, atLeader, far}

	putOfFive  = scenario{put, 1, atLeader, farFive}
	putsOfFive = scenario{put, 1000, atLeader, farFive}
	putOneDown = scenario{put, 1, atLeader, farFive.without(1)}
	putTwoDown = scenario{put, 1, atLeader, farFive.without(2)}

	farCrowd     = scenario{put, 2000, atLeader, far}
	farthestPuts = scenario{put, 1000, atLeader, network{members: nodes, trip: 200 * time.Millisecond}}
)

// farExtras are the high-latency scenarios that are measured once.
var farExtras = []scenario{farCrowd, farthestPuts}

// distant lists the high-latency scenarios, grouped by cluster.
var distant = [][]scenario{
	{farPut, regionalPut, regionalRead, farPuts, farCrowd, {tied, 10, atLeader, far}, {again, 10, atLeader, far}},
	{farEnded, farLost}, // a separate cluster, so that the killed node has no other tied keys
	{putOfFive, putsOfFive, putOneDown, putTwoDown},
	{farthestPuts},
}

// succeed measures failover time: from the loss of a leader until the next is elected. If only the
// leader's process exits, it campaigns again and the measurement repeats. A killed node does not
// return.
func (c *cluster) succeed(s scenario) (figures, error) {
	type led struct {
		node int
		at   time.Time
		err  error
	}
	leads, waiting := make(chan led, len(c.processes)), 0
	campaign := func(i int) {
		waiting++
		go func() {
			a, err := c.ask(i, order{Lead: true}, patience)
			leads <- led{i, a.At, err}
		}()
	}
	for i := range c.processes {
		campaign(i)
	}
	times := make(histogram)
	for again := 5; ; again-- {
		leader := <-leads
		waiting--
		if leader.err != nil {
			return figures{}, leader.err
		}
		time.Sleep(100*time.Millisecond + 4*s.over.trip) // lets the other candidates start waiting
		end := time.Now()
		if s.operation == lost {
			c.kill(leader.node)
		} else if a, err := c.ask(leader.node, order{Resign: true}, patience); err != nil {
			return figures{}, err
		} else {
			end = a.At
		}
		if waiting == 0 {
			return newFigures(measured{Times: times}), nil
		}
		next := <-leads
		leads <- next
		if next.err != nil {
			return figures{}, next.err
		}
		times.add(next.at.Sub(end), 1)
		if s.operation == lost {
			return newFigures(measured{Times: times}), nil
		}
		if again > 0 {
			campaign(leader.node)
		}
	}
}
