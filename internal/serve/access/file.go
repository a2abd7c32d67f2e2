package access

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"slices"
	"sync/atomic"
	"time"

	"github.com/paxoskv/paxoskv/internal/base/status"
)

const (
	// reloadInterval is the time between two reads of the file.
	reloadInterval = time.Second
	// maxFileBytes is room for about 100,000 tokens.
	maxFileBytes = 16 << 20
)

// ErrRevoked is the cause with which the context of a Token ends.
var ErrRevoked = errors.New("the access token was revoked, or its rights have changed")

// A Token is a grant of the current file.
type Token struct {
	Grant
	// Valid is canceled when the grant is removed or changed, so that its watches and waiting
	// requests can end.
	Valid  context.Context
	revoke context.CancelCauseFunc
}

// A File has the last valid content of an access file. Except for Follow, its methods are safe for
// concurrent use.
type File struct {
	path   string
	tokens atomic.Pointer[map[hash]*Token]
	// names is the number of different names among the tokens.
	names atomic.Int64
	// buckets are those that the rights name, and unknown those of them that do not run.
	buckets []status.UnknownBucket
	unknown atomic.Pointer[[]status.UnknownBucket]
	// content is that of the last read, or nil if it has failed. invalid is why it was rejected.
	content []byte
	invalid error
	// problem is the error that was logged last.
	problem  string
	lastRead status.LastRead
}

// Load reads an access file.
func Load(path string) (*File, error) {
	f := &File{path: path}
	f.tokens.Store(new(map[hash]*Token))
	_, err := f.reload()
	return f, err
}

// Find returns the token with a secret, or nil. A nil File has none.
func (f *File) Find(secret string) *Token {
	if f == nil || secret == "" {
		return nil
	}
	return (*f.tokens.Load())[hashOf(secret)]
}

// Names returns the number of different names among the tokens. A nil File has none.
func (f *File) Names() int {
	if f == nil {
		return 0
	}
	return int(f.names.Load())
}

// Status returns the result of the last read. A nil File has none.
func (f *File) Status() []status.File {
	if f == nil {
		return nil
	}
	return f.lastRead.Report(status.AccessFile)
}

// Follow reloads the file, and checks that the buckets of its rights run, until ctx is done.
func (f *File) Follow(ctx context.Context, runs func(bucket string) bool, log *slog.Logger) {
	ticker := time.NewTicker(reloadInterval)
	defer ticker.Stop()
	for {
		select {
		case <-ticker.C:
			f.reloadAndLog(log)
			f.checkBuckets(runs, log)
		case <-ctx.Done():
			return
		}
	}
}

// reloadAndLog logs each change, and each new error once.
func (f *File) reloadAndLog(log *slog.Logger) {
	switch changed, err := f.reload(); {
	case err != nil && err.Error() != f.problem:
		f.problem = err.Error()
		log.Warn("access file is invalid; the previous rights stay in use", "err", err)
	case err == nil && changed:
		f.problem = ""
		log.Info("access file reloaded", "tokens", len(*f.tokens.Load()))
	}
}

// reload reads the file, and applies it if it has changed and is valid.
func (f *File) reload() (changed bool, err error) {
	began := status.Monotonic()
	defer func() { f.lastRead.Record(began, err) }()
	content, err := readBounded(f.path)
	if err != nil {
		f.content = nil
		return false, fmt.Errorf("read the access file: %w", err)
	}
	if f.content != nil && bytes.Equal(content, f.content) {
		return false, f.invalid
	}
	f.content, f.invalid = content, nil
	grants, err := parse(content)
	if err != nil {
		f.invalid = fmt.Errorf("access file %s: %w", f.path, err)
		return false, f.invalid
	}
	f.replace(grants)
	return true, nil
}

func readBounded(path string) ([]byte, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	content, err := io.ReadAll(io.LimitReader(file, maxFileBytes+1))
	if err == nil && len(content) > maxFileBytes {
		err = fmt.Errorf("%s exceeds %d bytes", path, maxFileBytes)
	}
	return content, err
}

// replace installs the grants, and revokes the tokens that they do not keep unchanged.
func (f *File) replace(grants map[hash]Grant) {
	before, tokens := *f.tokens.Load(), make(map[hash]*Token, len(grants))
	names := make(map[string]bool)
	for h, g := range grants {
		names[g.Name] = true
		t := before[h]
		if t == nil || t.Name != g.Name || !slices.Equal(t.Rights, g.Rights) {
			t = &Token{Grant: g}
			t.Valid, t.revoke = context.WithCancelCause(context.Background())
		}
		tokens[h] = t
	}
	f.buckets = namedBuckets(grants)
	f.names.Store(int64(len(names)))
	f.tokens.Store(&tokens)
	for h, t := range before {
		if tokens[h] != t {
			t.revoke(ErrRevoked)
		}
	}
}
