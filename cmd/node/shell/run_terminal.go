package shell

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"golang.org/x/term"
)

// Terminal runs an interactive session until EOF, until Run returns ErrEnd, or until ctx is done.
// It always restores the terminal's state.
func (s *Shell) Terminal(ctx context.Context, in *os.File, out io.Writer) error {
	fd := int(in.Fd())
	state, err := term.MakeRaw(fd)
	if err != nil {
		return fmt.Errorf("the input is not a terminal: %w", err)
	}
	defer term.Restore(fd, state)

	keys := newKeyboard(ctx, in)
	t := term.NewTerminal(readWriter{keys, out}, s.Prompt)
	t.History = &history{}
	t.AutoCompleteCallback = s.completer(t)
	defer s.Logs.redirect(t)()
	defer followSize(fd, t)()

	if ctx.Err() != nil { // Ctrl-C during startup
		return ctx.Err()
	}
	if s.Greeting != "" {
		fmt.Fprintln(t, s.Greeting)
	}
	for {
		line, err := t.ReadLine()
		if err != nil {
			// Move past the prompt, so that later output starts on a new line.
			io.WriteString(out, "\r\n")
			if errors.Is(err, io.EOF) {
				return nil
			}
			return err
		}
		line, _ = cutMayFail(line) // it may have been pasted from a script
		if !isBlank(line) && errors.Is(s.interact(ctx, keys, t, line), ErrEnd) {
			return nil
		}
	}
}

// interact runs one line, which Ctrl-C cancels.
func (s *Shell) interact(ctx context.Context, keys *keyboard, out io.Writer, line string) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	keys.onInterrupt(cancel)
	defer keys.onInterrupt(nil)
	return s.Run(ctx, line, out)
}

type readWriter struct {
	io.Reader
	io.Writer
}

// completer completes the word before the cursor when Tab is pressed, and shows the
// choices if there are several.
func (s *Shell) completer(out io.Writer) func(string, int, rune) (string, int, bool) {
	return func(line string, pos int, key rune) (string, int, bool) {
		if key != '\t' {
			return "", 0, false
		}
		line, pos, choices := s.extend(line, pos)
		if len(choices) > 0 {
			fmt.Fprintln(out, strings.Join(choices, "  "))
		}
		return line, pos, true
	}
}

// extend completes the word before pos to the longest common prefix of its completions. It returns
// the new line and position, and the choices if the word could not be extended.
func (s *Shell) extend(line string, pos int) (string, int, []string) {
	word := line[strings.LastIndexAny(line[:pos], " \t")+1 : pos]
	choices := s.Complete(line[:pos])
	if len(choices) == 0 {
		return line, pos, nil
	}
	grown := commonPrefix(choices)
	if len(choices) == 1 {
		grown += " "
	}
	head := line[:pos-len(word)] + grown
	if len(grown) > len(word) {
		choices = nil
	}
	return head + line[pos:], len(head), choices
}

func commonPrefix(words []string) string {
	prefix := words[0]
	for _, w := range words[1:] {
		for !strings.HasPrefix(w, prefix) {
			prefix = prefix[:len(prefix)-1]
		}
	}
	return prefix
}
