package paxoskvtest

import (
	"fmt"
	"net"
	"sync"
)

// link is a TCP proxy between two nodes. It lets a partition close the two ends of their connection
// at different times. Only one of the nodes dials, so that no connection is replaced by a
// simultaneous one.
type link struct {
	// dialer and listener are the numbers of the nodes.
	dialer, listener int
	proxy            net.Listener
	work             sync.WaitGroup

	mu sync.Mutex
	// target is the listener's address. While it is empty, the link forwards neither data nor a
	// close.
	target string
	// ends maps each open socket to the node at its other end.
	ends map[net.Conn]int
}

func newLink(dialer, listener int) (*link, error) {
	proxy, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	l := &link{dialer: dialer, listener: listener, proxy: proxy, ends: make(map[net.Conn]int)}
	l.work.Go(func() {
		for {
			in, err := proxy.Accept()
			if err != nil {
				return
			}
			l.connect(in)
		}
	})
	return l, nil
}

// connect joins a socket of the dialer to a new one of the listener, or closes it.
func (l *link) connect(in net.Conn) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.target == "" {
		in.Close()
		return
	}
	out, err := net.DialTimeout("tcp", l.target, timeout)
	if err != nil {
		in.Close()
		return
	}
	l.ends[in], l.ends[out] = l.dialer, l.listener
	l.work.Go(func() { l.forward(in, out) })
	l.work.Go(func() { l.forward(out, in) })
}

// forward copies data until from is closed, and then closes to.
func (l *link) forward(from, to net.Conn) {
	for buffer := make([]byte, 32<<10); ; {
		n, err := from.Read(buffer)
		l.mu.Lock()
		dropping := l.target == ""
		if err != nil && !dropping {
			to.Close()
			delete(l.ends, to)
		}
		l.mu.Unlock()
		if err != nil {
			return
		}
		if !dropping {
			_, _ = to.Write(buffer[:n]) // the other direction detects a failure
		}
	}
}

// open makes the link forward connections to a loopback port, and returns the address to dial.
func (l *link) open(port uint16) string {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.target = fmt.Sprint("127.0.0.1:", port)
	return l.proxy.Addr().String()
}

// drop makes the link discard all traffic, and reject new connections.
func (l *link) drop() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.target = ""
}

// closeEnd closes the sockets that lead to a node.
func (l *link) closeEnd(node int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for socket, end := range l.ends {
		if end == node {
			socket.Close()
			delete(l.ends, socket)
		}
	}
}

// cut closes the link's connections, and rejects new ones until open.
func (l *link) cut() {
	l.drop()
	l.closeEnd(l.dialer)
	l.closeEnd(l.listener)
}

// close cuts the link permanently, and waits for its goroutines.
func (l *link) close() {
	l.proxy.Close()
	l.cut()
	l.work.Wait()
}
