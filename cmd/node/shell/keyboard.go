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

// clearLine replaces Ctrl-C at the prompt with the keys Ctrl-E, Ctrl-U and Enter. The line editor
// would treat Ctrl-C as the end of input, which would stop the node.
const clearLine = "\x05\x15\r"

// The bracketed paste markers. The line editor drops typed text beyond 4,096 characters, but
// accepts pasted text of any length.
const (
	pasteStart = "\x1b[200~"
	pasteEnd   = "\x1b[201~"
)

// keyboard buffers terminal input. It keeps reading while a command runs, because in raw mode
// Ctrl-C arrives as a byte instead of a signal.
type keyboard struct {
	mu          sync.Mutex
	ready       *sync.Cond
	pending     []byte
	err         error
	interrupt   func()
	maxReadSize int // The largest buffer passed to Read so far.
}

// newKeyboard starts a goroutine that reads from in until a read fails. If ctx is done first, Read
// returns its error.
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

// Read implements io.Reader for the line editor. An unhandled Ctrl-C clears the line being edited.
// Printable text is returned as a bracketed paste, and everything else byte by byte.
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
	// The editor passes a shorter buffer while it has buffered the start of a key sequence.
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

// textLength returns the length of the longest prefix of b, up to maxBytes, that consists of
// complete non-control characters.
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

// onInterrupt sets the function that Ctrl-C calls; with nil, Read handles Ctrl-C. It calls f at
// once if Ctrl-C was pressed between the end of a line and the start of its command, when the
// editor is not reading.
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

// interruptPending calls k.interrupt if Ctrl-C is pending. It discards the input before the Ctrl-C,
// which was typed ahead to follow the canceled command.
func (k *keyboard) interruptPending() {
	i := bytes.LastIndexByte(k.pending, ctrlC)
	if i < 0 || k.interrupt == nil {
		return
	}
	k.pending = append(k.pending[:0], k.pending[i+1:]...)
	k.interrupt()
}

// end makes Read return err: after the pending bytes for io.EOF, otherwise at once.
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
