package main

import (
	"bufio"
	"context"
	"encoding/binary"
	"io"
	"net"
	"runtime"
	"sync"
	"sync/atomic"
	"time"
)

// A link is a connection that carries requests to another process, and their replies. Writes are
// batched: a sender that finds the link idle writes the whole queue in one system call. If the
// connection fails, its requests get no reply and the run times out.
type link struct {
	conn net.Conn

	mu         sync.Mutex
	out, spare []byte // the queued bytes, and the buffer of the last write
	writing    bool
	last       uint64
	waiting    map[uint64]chan<- string
}

// inFlight counts the requests that this process has sent or is handling. If there are many, a
// writer yields first, so that other goroutines can add to the batch.
var inFlight atomic.Int64

const many = 5

// dial connects to a serving process, and retries until the process listens.
func dial(ctx context.Context, address string) (*link, error) {
	for {
		conn, err := (&net.Dialer{}).DialContext(ctx, "tcp", address)
		if err == nil {
			l := &link{conn: conn, waiting: make(map[uint64]chan<- string)}
			go l.read(l.answered)
			return l, nil
		}
		if ctx.Err() != nil {
			return nil, err
		}
		time.Sleep(10 * time.Millisecond)
	}
}

// serve calls handle for each request, on the reading goroutine. It writes the queued replies when
// no further request is buffered; a later reply needs a flush. The request is valid until handle
// returns.
func serve(address string, handle func(from *link, id uint64, request []byte)) error {
	listener, err := net.Listen("tcp", address)
	if err != nil {
		return err
	}
	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			l := &link{conn: conn}
			go l.read(func(id uint64, request []byte) {
				handle(l, id, request)
			})
		}
	}()
	return nil
}

// ask sends a request. The reply is delivered on the channel, which must have buffer space for it.
func (l *link) ask(request []byte, answer chan<- string) {
	l.mu.Lock()
	l.last++
	l.waiting[l.last] = answer
	l.out = appendFrame(l.out, l.last, request)
	l.write()
	l.mu.Unlock()
}

// queue adds a reply to the next write.
func (l *link) queue(id uint64, answer string) {
	l.mu.Lock()
	l.out = appendFrame(l.out, id, answer)
	l.mu.Unlock()
}

func (l *link) answered(id uint64, answer []byte) {
	l.mu.Lock()
	caller := l.waiting[id]
	delete(l.waiting, id)
	l.mu.Unlock()
	caller <- string(answer)
}

// flush writes the queued frames.
func (l *link) flush() {
	l.mu.Lock()
	l.write()
	l.mu.Unlock()
}

// write is flush with the lock held; it releases the lock during the system call. If another
// goroutine is already writing, that goroutine also writes the new frames.
func (l *link) write() {
	if l.writing || len(l.out) == 0 {
		return
	}
	l.writing = true
	if inFlight.Load() >= many {
		l.mu.Unlock()
		runtime.Gosched()
		l.mu.Lock()
	}
	for len(l.out) > 0 {
		frames := l.out
		l.out = l.spare[:0]
		l.mu.Unlock()
		_, _ = l.conn.Write(frames)
		l.mu.Lock()
		l.spare = frames
	}
	l.writing = false
}

// frameHead is the size of a frame header in bytes: the body length and the request ID.
const frameHead = 10

func appendFrame[B []byte | string](out []byte, id uint64, body B) []byte {
	out = binary.BigEndian.AppendUint16(out, uint16(len(body)))
	return append(binary.BigEndian.AppendUint64(out, id), body...)
}

// read calls frame for each frame, and writes the replies to frames that arrived together in one
// batch.
func (l *link) read(frame func(id uint64, body []byte)) {
	in := bufio.NewReaderSize(l.conn, 64<<10)
	head, body := make([]byte, frameHead), make([]byte, 1<<16)
	for {
		if _, err := io.ReadFull(in, head); err != nil {
			return
		}
		body := body[:binary.BigEndian.Uint16(head)]
		if _, err := io.ReadFull(in, body); err != nil {
			return
		}
		frame(binary.BigEndian.Uint64(head[2:]), body)
		if in.Buffered() == 0 {
			l.flush()
		}
	}
}
