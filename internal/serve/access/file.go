package access

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"github.com/paxoskv/paxoskv/internal/base/reload"
	"github.com/paxoskv/paxoskv/internal/base/status"
)

const (
	// reloadInterval is the time between two reads of the file. A change applies when two
	// consecutive reads agree.
	reloadInterval = 500 * time.Millisecond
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

// A File has the tokens of an access file's valid lines. Except for Follow, its methods are safe
// for concurrent use.
type File struct {
	source reload.File
	tokens atomic.Pointer[map[hash]*Token]
	// names is the number of different names among the tokens.
	names atomic.Int64
	// buckets are those that the rights name, and unknown those of them that do not run.
	buckets []status.UnknownBucket
	unknown atomic.Pointer[[]status.UnknownBucket]
	// text is what the tokens were parsed from, and invalid the error of its first invalid line.
	text    string
	invalid error
	// problem is the error that was logged last.
	problem  string
	lastRead status.LastRead
}

// Load reads an access file. It fails if the file is unreadable or has an invalid line.
func Load(path string) (*File, error) {
	f := &File{source: reload.File{Path: path, MaxBytes: maxFileBytes}}
	f.tokens.Store(new(map[hash]*Token))
	began := status.Monotonic()
	text, err := f.source.Read()
	return f, f.apply(began, text, err)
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
			f.poll(log)
			f.checkBuckets(runs, log)
		case <-ctx.Done():
			return
		}
	}
}

// poll applies the file once it has settled. It logs each change, and each new error once.
func (f *File) poll(log *slog.Logger) {
	began := status.Monotonic()
	text, isSettled, err := f.source.Poll()
	if !isSettled {
		return
	}
	hasChanged := text != f.text
	switch err = f.apply(began, text, err); {
	case err != nil && err.Error() != f.problem:
		f.problem = err.Error()
		log.Warn("access file is invalid; only the tokens of its valid lines are accepted", "tokens", len(*f.tokens.Load()), "err", err)
	case err == nil && (hasChanged || f.problem != ""):
		f.problem = ""
		log.Info("access file reloaded", "tokens", len(*f.tokens.Load()))
	}
}

// apply installs the valid lines of a read, of which a failed one has none. It records and returns
// what is wrong with the file.
func (f *File) apply(began time.Duration, text string, readErr error) error {
	if text != f.text {
		grants, invalid := parse(text)
		f.text, f.invalid = text, invalid
		f.replace(grants)
	}
	err := cmp.Or(readErr, f.invalid)
	if err != nil {
		err = fmt.Errorf("access file %s: %w", f.source.Path, err)
	}
	f.lastRead.Record(began, err)
	return err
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
