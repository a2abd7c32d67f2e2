package dist

import (
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/paxoskv/paxoskv/internal/base/sleep"
	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/base/typed"
)

const (
	// allowFilePollInterval is how often Options.AllowFile is read. A change applies when two
	// consecutive reads agree.
	allowFilePollInterval = time.Second
	// maxAllowFileBytes is the maximum size of Options.AllowFile.
	maxAllowFileBytes = 1 << 20
)

// allowList has node names and patterns such as "db*@host". An empty list allows every node.
type allowList []string

// allows reports whether the list admits a node name.
func (l allowList) allows(name string) bool {
	return len(l) == 0 || slices.ContainsFunc(l, func(entry string) bool {
		alive, host, _ := strings.Cut(entry, "@")
		prefix, several := strings.CutSuffix(alive, "*")
		own, at, _ := strings.Cut(name, "@")
		return (own == alive || several && strings.HasPrefix(own, prefix)) && strings.EqualFold(at, host)
	})
}

// allows reports whether the current allow list admits a node name.
func (w *Wire) allows(name string) bool { return w.allowList.Load().allows(name) }

// loadAllowList sets the initial allow list.
func (w *Wire) loadAllowList() error {
	list := allowList(w.opts.AllowNodes)
	if w.opts.AllowFile != "" {
		began := status.Monotonic()
		text, err := readAllowFile(w.opts.AllowFile)
		if err == nil {
			list, err = w.parseAllowFile(text, nil)
		}
		if err != nil {
			return fmt.Errorf("%w: cannot load the allow list %s: %w", ErrOptions, w.opts.AllowFile, err)
		}
		w.allowFileRead.Record(began, nil)
	}
	w.allowList.Store(&list)
	return nil
}

// readAllowFile returns the text of a file in UTF-8.
func readAllowFile(path string) (string, error) {
	info, err := os.Stat(path)
	if err != nil {
		return "", err
	}
	if !info.Mode().IsRegular() { // a pipe could block, and can be read only once
		return "", errors.New("it is not a regular file")
	}
	f, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer f.Close()
	content, err := io.ReadAll(io.LimitReader(f, maxAllowFileBytes+1))
	if len(content) > maxAllowFileBytes {
		return "", fmt.Errorf("it is larger than %d bytes", maxAllowFileBytes)
	}
	return string(typed.Text(content)), err
}

// The parts of an entry in an allow file, before and after the @.
var (
	allowedAlive = regexp.MustCompile(`^([\pL\pN_.-]+\*?|\*)$`)
	allowedHost  = regexp.MustCompile(`^[\pL\pN_.-]+$`)
)

// lineEnding also matches a lone CR, after which a comment would otherwise hide the remaining
// entries.
var lineEnding = regexp.MustCompile(`\r\n?|\n`)

// parseAllowFile returns Options.AllowNodes and the entries of a file. current is the list in
// force, with which it recognizes a file that ends in the middle of an entry.
func (w *Wire) parseAllowFile(text string, current allowList) (allowList, error) {
	var entries, lastLine []string
	for i, line := range lineEnding.Split(text, -1) {
		line, _, _ = strings.Cut(line, "#")
		lastLine = typed.List(line)
		for _, entry := range lastLine {
			alive, host, _ := strings.Cut(entry, "@")
			if !allowedAlive.MatchString(alive) || !allowedHost.MatchString(host) && net.ParseIP(host) == nil {
				return nil, fmt.Errorf("line %d: %.100q is not a node, such as db1@host or db*@host", i+1, entry)
			}
		}
		entries = append(entries, lastLine...)
	}
	if len(entries) == 0 {
		return nil, errors.New("it lists no node")
	}
	last := entries[len(entries)-1]
	cutOff := slices.IndexFunc(current, func(entry string) bool { return strings.HasPrefix(entry, last) })
	if len(lastLine) > 0 && cutOff >= 0 && !slices.Contains(current, last) {
		return nil, fmt.Errorf("it ends with %q, which looks like the start of %q; if the file is complete, add a line ending",
			last, current[cutOff])
	}
	return slices.Concat(w.opts.AllowNodes, entries), nil
}

// allowFileWatch is the state of watchAllowFile.
type allowFileWatch struct {
	// text is the result of the last read, and logged is the last error that was logged.
	text, logged string
}

// watchAllowFile reloads the allow list until the Wire stops.
func (w *Wire) watchAllowFile() {
	defer w.work.Done()
	var watch allowFileWatch
	for sleep.For(w.ctx, allowFilePollInterval) {
		w.pollAllowFile(&watch)
	}
}

// pollAllowFile applies the file if it has not changed since the previous call, and logs why if it
// cannot. It always closes the connections of unlisted nodes, because a handshake may have been in
// flight at the last change.
func (w *Wire) pollAllowFile(watch *allowFileWatch) {
	defer w.closeUnlisted()
	began := status.Monotonic()
	text, err := readAllowFile(w.opts.AllowFile)
	if text != watch.text {
		watch.text = text
		return // it may be being written
	}
	if err == nil {
		err = w.applyAllowFile(text)
	}
	if err == nil {
		watch.logged = ""
		w.allowFileRead.Record(began, nil)
		return
	}
	w.allowFileRead.Record(began, fmt.Errorf("allow list %s: %w", w.opts.AllowFile, err))
	if err.Error() != watch.logged {
		watch.logged = err.Error()
		w.log.Warn("cannot reload the allow list; the previous one stays in use", "file", w.opts.AllowFile, "error", err)
	}
}

// applyAllowFile replaces the allow list, unless the text is invalid or Options.CheckAllowFile
// rejects it.
func (w *Wire) applyAllowFile(text string) error {
	current := *w.allowList.Load()
	list, err := w.parseAllowFile(text, current)
	if err != nil || slices.Equal(list, current) {
		return err
	}
	if check := w.opts.CheckAllowFile; check != nil {
		err = check(list.allows)
	}
	if err != nil {
		return err
	}
	w.allowList.Store(&list)
	w.log.Info("allow list reloaded", "file", w.opts.AllowFile, "entries", len(list))
	return nil
}

// closeUnlisted closes the connections of the nodes that the allow list does not admit.
func (w *Wire) closeUnlisted() {
	for _, c := range w.table.connections() {
		if !w.allows(c.peer.Name) {
			c.close(fmt.Errorf("%w: %s was removed from the allow list", ErrNotAllowed, c.peer.Name))
		}
	}
}
