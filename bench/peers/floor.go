package main

import "context"

// A floor is the baseline: a lower bound on the cost of a replicated store in Go. Each operation writes to two
// peers and completes with the first reply, and the goroutine that reads a connection handles its requests. There
// is no consensus protocol, so concurrent puts of one key are unsafe. It measures only the cost of Go and the
// kernel.
type floor struct {
	table
	peers []*link
}

func startFloor(ctx context.Context, s seat) (node, error) {
	f := &floor{table: table{values: make(map[string]string)}}
	err := serve(s.Hosts[s.Number]+peerPort, func(from *link, id uint64, c []byte) { from.queue(id, f.apply(c)) })
	if err != nil {
		return nil, err
	}
	for i, host := range s.Hosts {
		if i == s.Number {
			continue
		}
		peer, err := dial(ctx, host+peerPort)
		if err != nil {
			return nil, err
		}
		f.peers = append(f.peers, peer)
	}
	return f, nil
}

// do applies an operation, and returns the key's previous value on this node, or else on the first peer that
// replies.
func (f *floor) do(op byte, key, value string) string {
	inFlight.Add(1)
	defer inFlight.Add(-1)
	c := command(op, key, value)
	held := f.apply(c)
	answer := make(chan string, len(f.peers))
	for _, p := range f.peers {
		p.ask(c, answer)
	}
	if first := <-answer; held == "" {
		return first
	}
	return held
}

func (f *floor) Put(_ context.Context, key, value string) (string, error) {
	if held := f.do(cmdPut, key, value); held != "" {
		return held, nil
	}
	return value, nil
}

func (f *floor) Hold(ctx context.Context, key, value string) (string, error) {
	return f.Put(ctx, key, value)
}

func (f *floor) Erase(_ context.Context, key string) error {
	f.do(cmdErase, key, "")
	return nil
}

func (f *floor) Get(_ context.Context, key string) (string, error) {
	return f.do(cmdGet, key, ""), nil
}

func (f *floor) Local(_ context.Context, key string) (string, error) { return f.get(key), nil }

func (f *floor) Leads() bool { return false }
