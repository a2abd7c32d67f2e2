package spawn

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"net/rpc"
	"os"
	"time"
)

// service is the name under which Serve registers its receiver.
const service = "Node"

// ErrNoReply reports that a child process did not reply because it has exited, is paused or hangs.
// The store never returns it.
var ErrNoReply = errors.New("no reply from the child process")

// stdio combines two standard streams into one connection.
type stdio struct {
	io.Reader
	io.WriteCloser
}

// Serve turns this process into a remote-controlled child if the environment variable env is set,
// and otherwise returns false at once. It decodes the variable as JSON, passes it to start, and
// serves the methods of the returned receiver with net/rpc on the standard streams. It returns true
// when the parent closes standard input.
func Serve[Config any](env string, start func(Config) (receiver any, err error)) bool {
	text := os.Getenv(env)
	if text == "" {
		return false
	}
	_ = os.Unsetenv(env) // processes that the child starts must not inherit it
	replies := os.Stdout
	os.Stdout = os.Stderr // ergo prints to standard output
	log.SetFlags(log.Ltime | log.Lmicroseconds)
	var config Config
	if err := json.Unmarshal([]byte(text), &config); err != nil {
		log.Fatalf("cannot decode %s: %v", env, err)
	}
	receiver, err := start(config)
	if err != nil {
		log.Fatalf("node does not start: %v", err)
	}
	server := rpc.NewServer()
	if err := server.RegisterName(service, receiver); err != nil {
		log.Fatalf("cannot register the RPC service: %v", err)
	}
	server.ServeConn(stdio{os.Stdin, replies})
	return true
}

// Client calls the methods that a child process serves with Serve. It is safe for concurrent use.
type Client struct {
	p   *Process
	rpc *rpc.Client
}

// NewClient returns a client that uses the standard streams of p.
func NewClient(p *Process) Client { return Client{p, rpc.NewClient(stdio{p.Out, p.In})} }

// Call calls a method and waits for its reply. It returns ErrNoReply after the timeout, or once the
// process has exited.
func (c Client) Call(method string, args, reply any, timeout time.Duration) error {
	call := c.rpc.Go(service+"."+method, args, reply, make(chan *rpc.Call, 1))
	timer := time.NewTimer(timeout)
	defer timer.Stop()
	select {
	case <-call.Done:
		var remote rpc.ServerError
		if call.Error != nil && !errors.As(call.Error, &remote) {
			<-c.p.Exited // the pipe is closed, so the process is exiting
			return fmt.Errorf("%w: %w", ErrNoReply, call.Error)
		}
		return call.Error
	case <-timer.C:
		return fmt.Errorf("%w: %s timed out after %v", ErrNoReply, method, timeout)
	}
}
