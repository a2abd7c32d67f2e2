package shell

import (
	"bytes"
	"context"
	"errors"
	"io"
	"sync"
	"unicode"
	"unicode/utf8"
)

const ctrlC = 3

// clearLine replaces Ctrl-C at the prompt: go to the end, delete to the start, and
// return. The line editor itself would take Ctrl-C for the end of the input, which would
// end the node.
const clearLine = "\x05\x15\r"

// What a terminal puts around pasted text. The line editor drops typed text beyond 4,096
// characters, but accepts pasted text of any length.
const (
	pasteStart = "\x1b[200~"
	pasteEnd   = "\x1b[201~"
)

// keyboard is the input of a terminal. It also reads while a command runs, because in raw
// mode Ctrl-C is just another byte.
type keyboard struct {
	mu          sync.Mutex
	ready       *sync.Cond
	pending     []byte
	err         error
	interrupt   func()
	maxReadSize int // The most that Read was asked for.
}

// newKeyboard reads from in until it ends. If ctx ends earlier, readers get its error.
// The goroutine that it starts ends with in.
func newKeyboard(ctx context.Context, in io.Reader) *keyboard {
	k := &keyboard{}
	k.ready = sync.NewCond(&k.mu)
	stop := context.AfterFunc(ctx, func() { k.end(ctx.Err()) })
	go func() {
		defer stop()
		buf := make([]byte, 4096)
		for {
			n, err := in.Read(buf)
			k.enqueue(buf[:n])
			if err != nil {
				// A terminal that hangs up returns an I/O error; for the shell that is an
				// ordinary end of its input.
				k.end(io.EOF)
				return
			}
		}
	}()
	return k
}

// Read implements io.Reader for the line editor. A Ctrl-C that is still unhandled was
// meant for the line being edited. Text is passed on as if it were pasted, everything
// else byte by byte.
func (k *keyboard) Read(p []byte) (int, error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	for len(k.pending) == 0 && k.err == nil {
		k.ready.Wait()
	}
	if len(k.pending) == 0 {
		return 0, k.err
	}
	if k.pending[0] == ctrlC {
		k.pending = append([]byte(clearLine), k.pending[1:]...)
	}
	k.maxReadSize = max(k.maxReadSize, len(p))
	n := textLength(k.pending, len(p)-len(pasteStart+pasteEnd))
	// The editor asks for less while it holds the first bytes of a key.
	if n == 0 || len(p) < k.maxReadSize {
		p[0] = k.pending[0]
		k.pending = k.pending[1:]
		return 1, nil
	}
	p = append(p[:0], pasteStart...)
	p = append(append(p, k.pending[:n]...), pasteEnd...)
	k.pending = k.pending[n:]
	return len(p), nil
}

// textLength is how many bytes at the front of b, at most most, are whole characters
// without any control character.
func textLength(b []byte, maxBytes int) (n int) {
	for n < len(b) {
		r, size := utf8.DecodeRune(b[n:])
		if r == utf8.RuneError || unicode.IsControl(r) || n+size > maxBytes {
			break
		}
		n += size
	}
	return n
}

// onInterrupt sets the function that Ctrl-C calls. It also calls it for a Ctrl-C just
// before, between the end of a line and the start of its command, when the editor does
// not read. With nil, Read handles Ctrl-C.
func (k *keyboard) onInterrupt(f func()) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.interrupt = f
	k.interruptPending()
}

func (k *keyboard) enqueue(p []byte) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.pending = append(k.pending, p...)
	k.interruptPending()
	k.ready.Broadcast()
}

// interruptPending calls the interrupt if Ctrl-C was pressed, and drops what was typed
// before it, which was meant to follow the cancelled command.
func (k *keyboard) interruptPending() {
	i := bytes.LastIndexByte(k.pending, ctrlC)
	if i < 0 || k.interrupt == nil {
		return
	}
	k.pending = append(k.pending[:0], k.pending[i+1:]...)
	k.interrupt()
}

// end makes Read return err after the pending bytes, or at once if err is that of ctx.
func (k *keyboard) end(err error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.err == nil {
		k.err = err
	}
	if !errors.Is(err, io.EOF) {
		k.pending = nil
	}
	k.ready.Broadcast()
}
