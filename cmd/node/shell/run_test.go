package shell_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"testing"
	"testing/iotest"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/cmd/node/config"
	"github.com/paxoskv/paxoskv/cmd/node/shell"
)

// newShell returns a shell with the commands say, wait and exit. waiting gets a value when wait has
// begun.
func newShell() (s *shell.Shell, waiting chan struct{}) {
	waiting = make(chan struct{}, 10)
	return &shell.Shell{Logs: shell.NewLogs(nil), Run: func(ctx context.Context, line string, out io.Writer) error {
		word, rest, _ := strings.Cut(strings.TrimSpace(line), " ")
		switch {
		case len(line) > shell.MaxLine:
			fmt.Fprintln(out, "too long")
			return config.ErrUsage
		case word == "say":
			fmt.Fprintln(out, rest)
		case word == "wait":
			waiting <- struct{}{}
			<-ctx.Done()
			fmt.Fprintln(out, "cancelled")
		case word == "exit":
			return shell.ErrEnd
		default:
			fmt.Fprintln(out, "wrong")
			return fmt.Errorf("%w: %s", config.ErrUsage, word)
		}
		return nil
	}, Complete: func(line string) (words []string) {
		for _, w := range []string{"say", "same", "wait"} {
			if strings.HasPrefix(w, line) {
				words = append(words, w)
			}
		}
		return words
	}}, waiting
}

func TestPipeRunsScriptLines(t *testing.T) {
	long := strings.Repeat("x", shell.MaxLine)
	for _, test := range []struct{ name, in, want string }{
		{"empty", "", ""},
		{"one answer for each line", "say a\nsay b\n", "a\nb\n"},
		{"blanks and comments", "\n  \n% no\n\t% no\n# no\nsay a\n\n", "a\n"},
		{"no end of line", "say a\nsay b", "a\nb\n"},
		{"carriage returns", "say a\r\nsay b\r\n", "a\nb\n"},
		{"exit ends it", "exit\nsay a\n", ""},
		{"a line that may fail does not", "-say a\n  -sya a\n-\n-% no\nsay b\n", "a\nwrong\nb\n"},
		{"a long line is skipped whole", "say a\n-put c " + long + "\nsay b\n", "a\ntoo long\nb\n"},
		{"a long line at the end", "say a\n-" + long + "y", "a\ntoo long\n"},
	} {
		t.Run(test.name, func(t *testing.T) {
			s, _ := newShell()
			var out bytes.Buffer
			require.NoError(t, s.Pipe(context.Background(), strings.NewReader(test.in), &out))
			require.Equal(t, test.want, out.String())
		})
	}
}

func TestPipeReturnsOnCancelOrIOError(t *testing.T) {
	t.Run("with its ctx, answering what runs", func(t *testing.T) {
		s, waiting := newShell()
		ctx, cancel := context.WithCancel(context.Background())
		in, feed := io.Pipe()
		go func() {
			_, _ = io.WriteString(feed, "wait\n")
			<-waiting
			cancel()
		}()
		var out bytes.Buffer
		require.ErrorIs(t, s.Pipe(ctx, in, &out), context.Canceled)
		require.Equal(t, "cancelled\n", out.String())
	})
	t.Run("with a failing input", func(t *testing.T) {
		s, _ := newShell()
		broken := errors.New("broken")
		in := io.MultiReader(strings.NewReader("say a\n"), iotest.ErrReader(broken))
		var out bytes.Buffer
		require.ErrorIs(t, s.Pipe(context.Background(), in, &out), broken)
		require.Equal(t, "a\n", out.String())
	})
	t.Run("with a failing output", func(t *testing.T) {
		s, _ := newShell()
		_, out := io.Pipe()
		require.NoError(t, out.Close())
		require.ErrorIs(t, s.Pipe(context.Background(), strings.NewReader("say a\n"), out), io.ErrClosedPipe)
	})
}

func TestLogsKeepLinesWhole(t *testing.T) {
	var out bytes.Buffer
	logs := shell.NewLogs(&out)
	for _, part := range []string{"a", "b\nc", "", "d\ne\nf"} {
		n, err := io.WriteString(logs, part)
		require.NoError(t, err)
		require.Equal(t, len(part), n)
	}
	require.Equal(t, "ab\ncd\ne\n", out.String())

	var all sync.WaitGroup
	out.Reset()
	for range 4 {
		all.Go(func() {
			for range 100 {
				_, _ = io.WriteString(logs, "line\n")
			}
		})
	}
	all.Wait()
	require.Equal(t, "f"+strings.Repeat("line\n", 400), out.String())
}

func TestPipeStopsOnError(t *testing.T) {
	s, _ := newShell()
	var out strings.Builder
	err := s.Pipe(t.Context(), strings.NewReader("say first\noops\nsay last\n"), &out)
	require.ErrorIs(t, err, shell.ErrScript)
	require.ErrorContains(t, err, "line 2")
	require.Equal(t, "first\nwrong\n", out.String())
}
