package dist

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/paxoskv/paxoskv/internal/base/reload"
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

// allowList has node names and patterns such as "db*@host".
type allowList []string

// allows reports whether the list admits a node name.
func (l allowList) allows(name string) bool {
	return slices.ContainsFunc(l, func(entry string) bool {
		alive, host, _ := strings.Cut(entry, "@")
		prefix, several := strings.CutSuffix(alive, "*")
		own, at, _ := strings.Cut(name, "@")
		return (own == alive || several && strings.HasPrefix(own, prefix)) && strings.EqualFold(at, host)
	})
}

// allows reports whether the current allow list admits a node name. Without a list, every node is
// admitted.
func (w *Wire) allows(name string) bool {
	list := w.allowList.Load()
	return list == nil || list.allows(name)
}

// loadAllowList sets the initial allow list, if the options have one.
func (w *Wire) loadAllowList() error {
	if w.opts.AllowFile == "" {
		if len(w.opts.AllowNodes) > 0 {
			w.allowList.Store(new(allowList(w.opts.AllowNodes)))
		}
		return nil
	}
	began := status.Monotonic()
	text, readErr := w.allowFile().Read()
	list, parseErr := w.parseAllowFile(text)
	if err := cmp.Or(readErr, parseErr); err != nil {
		return fmt.Errorf("%w: cannot load the allow list %s: %w", ErrOptions, w.opts.AllowFile, err)
	}
	w.allowFileRead.Record(began, nil)
	w.allowList.Store(&list)
	return nil
}

func (w *Wire) allowFile() *reload.File {
	return &reload.File{Path: w.opts.AllowFile, MaxBytes: maxAllowFileBytes}
}

// The parts of an entry in an allow file, before and after the @.
var (
	allowedAlive = regexp.MustCompile(`^([\pL\pN_.-]+\*?|\*)$`)
	allowedHost  = regexp.MustCompile(`^[\pL\pN_.-]+$`)
)

// lineEnding also matches a lone CR, after which a comment would otherwise hide the remaining
// entries.
var lineEnding = regexp.MustCompile(`\r\n?|\n`)

// parseAllowFile returns Options.AllowNodes and the entries of a file's valid lines. The error
// describes the first invalid line, or a file without entries.
func (w *Wire) parseAllowFile(text string) (list allowList, err error) {
	var entries []string
	for i, line := range lineEnding.Split(text, -1) {
		line, _, _ = strings.Cut(line, "#")
		listed := typed.List(line)
		if bad := slices.IndexFunc(listed, isInvalidEntry); bad < 0 {
			entries = append(entries, listed...)
		} else if err == nil {
			err = fmt.Errorf("line %d: %.100q is not a node, such as db1@host or db*@host", i+1, listed[bad])
		}
	}
	if err == nil && len(entries) == 0 {
		err = errors.New("it lists no node")
	}
	return slices.Concat(w.opts.AllowNodes, entries), err
}

func isInvalidEntry(entry string) bool {
	alive, host, _ := strings.Cut(entry, "@")
	return !allowedAlive.MatchString(alive) || !allowedHost.MatchString(host) && net.ParseIP(host) == nil
}

// allowFileWatch is the state of watchAllowFile.
type allowFileWatch struct {
	file *reload.File
	// logged is the last error that was logged.
	logged string
}

// newAllowFileWatch reads the file once, because the first poll needs a text to compare with.
func (w *Wire) newAllowFileWatch() allowFileWatch {
	file := w.allowFile()
	_, _ = file.Read() // a poll reports an error that persists
	return allowFileWatch{file: file}
}

// watchAllowFile reloads the allow list until the Wire stops.
func (w *Wire) watchAllowFile() {
	defer w.work.Done()
	watch := w.newAllowFileWatch()
	for sleep.For(w.ctx, allowFilePollInterval) {
		w.pollAllowFile(&watch)
	}
}

// pollAllowFile applies the valid lines of the file once it has settled, and logs each new problem.
// An unreadable file has no lines. It always closes the connections of unlisted nodes, because a
// handshake may have been in flight at the last change.
func (w *Wire) pollAllowFile(watch *allowFileWatch) {
	defer w.closeUnlisted()
	began := status.Monotonic()
	text, isSettled, readErr := watch.file.Poll()
	if !isSettled {
		return
	}
	list, parseErr := w.parseAllowFile(text)
	if previous := w.allowList.Swap(&list); !slices.Equal(list, *previous) {
		w.log.Info("allow list reloaded", "file", w.opts.AllowFile, "entries", len(list))
	}
	err := cmp.Or(readErr, parseErr)
	if err == nil {
		watch.logged = ""
		w.allowFileRead.Record(began, nil)
		return
	}
	w.allowFileRead.Record(began, fmt.Errorf("allow list %s: %w", w.opts.AllowFile, err))
	if err.Error() != watch.logged {
		watch.logged = err.Error()
		w.log.Warn("allow list is invalid; only the nodes of its valid lines may connect", "file", w.opts.AllowFile, "error", err)
	}
}

// closeUnlisted closes the connections of the nodes that the allow list does not admit.
func (w *Wire) closeUnlisted() {
	for _, c := range w.table.connections() {
		if !w.allows(c.peer.Name) {
			c.close(fmt.Errorf("%w: %s was removed from the allow list", ErrNotAllowed, c.peer.Name))
		}
	}
}
