package main

import "context"

// A baseline is a lower bound on the cost of a replicated store in Go. Each operation writes to two
// peers and completes with the first reply, and the goroutine that reads a connection handles its
// requests. There is no consensus protocol, so concurrent puts of one key are unsafe. It measures
// only the cost of Go and the kernel.
type baseline struct {
	table
	peers []*link
}

func startBaseline(ctx context.Context, s seat) (node, error) {
	b := &baseline{table: table{values: make(map[string]string)}}
	err := serve(s.Hosts[s.Number]+peerPort, func(from *link, id uint64, c []byte) { from.queue(id, b.apply(c)) })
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
		b.peers = append(b.peers, peer)
	}
	return b, nil
}

// do applies an operation, and returns the key's previous value on this node, or else on the first
// peer that replies.
func (b *baseline) do(op byte, key, value string) string {
	inFlight.Add(1)
	defer inFlight.Add(-1)
	c := command(op, key, value)
	held := b.apply(c)
	answer := make(chan string, len(b.peers))
	for _, p := range b.peers {
		p.ask(c, answer)
	}
	if first := <-answer; held == "" {
		return first
	}
	return held
}

func (b *baseline) Put(_ context.Context, key, value string) (string, error) {
	if held := b.do(cmdPut, key, value); held != "" {
		return held, nil
	}
	return value, nil
}

func (b *baseline) Hold(ctx context.Context, key, value string) (string, error) {
	return b.Put(ctx, key, value)
}

func (b *baseline) Create(ctx context.Context, key, value string) (func() error, error) {
	return createByHold(ctx, b, key, value)
}

func (b *baseline) Erase(_ context.Context, key string) error {
	b.do(cmdErase, key, "")
	return nil
}

func (b *baseline) Get(_ context.Context, key string) (string, error) {
	return b.do(cmdGet, key, ""), nil
}

func (b *baseline) Local(_ context.Context, key string) (string, error) { return b.get(key), nil }

func (b *baseline) Leads() bool { return false }
