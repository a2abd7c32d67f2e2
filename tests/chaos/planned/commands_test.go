//go:build linux

package planned

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/tests/support/parts"
	"github.com/paxoskv/paxoskv/tests/support/spawn"
)

const (
	commandClient = "command"
	// commandPause is the mean time between two rounds. Each command is a process, and so costly.
	commandPause = 1500 * time.Millisecond
	// watchedBeats is the number of changes for which a watch runs.
	watchedBeats = 4
)

var commandActivities = []string{"transactions", "locks", "watch", "backup"}

func (w *world) startCommands() {
	w.repeat(commandClient, "transactions", commandPause, w.incrementByCommand)
	w.repeat(commandClient, "locks", commandPause, w.holdByCommand)
	w.repeat(commandClient, "watch", commandPause, w.watchByCommand)
	w.repeat(commandClient, "backup", 2*commandPause, w.backUp)
}

func (w *world) program(args ...string) *exec.Cmd {
	cmd := exec.Command(w.programs.node, args...)
	cmd.Env = append(parts.Environ(), w.environment()...)
	return cmd
}

// runProgram runs cmd/node to its end. Any status but 0 is an error.
func (w *world) runProgram(input string, args ...string) (out, errs string, _ error) {
	cmd := w.program(args...)
	cmd.Stdin = strings.NewReader(input)
	out, errs, status, err := spawn.Main().Run(cmd)
	if err == nil && status != 0 {
		err = statusError{status, fmt.Sprint(args, ": ", errs, out[:min(len(out), 1000)])}
	}
	return out, errs, err
}

type statusError struct {
	status int
	text   string
}

func (e statusError) Error() string { return fmt.Sprintf("status %d of %s", e.status, e.text) }

// credentials returns the flags with the secrets. The caller must hold w.commands.
func (w *world) credentials() []string { return append(w.tlsFlags(), "--cookie", w.clientCookie) }

func (w *world) targetNames() (names []string) {
	for _, n := range w.targets() {
		names = append(names, n.name)
	}
	return names
}

// connectionFlags lets a command choose among all store nodes.
func (w *world) connectionFlags() []string {
	return append(w.credentials(), "--at", strings.Join(w.targetNames(), ","), "--timeout", "20s")
}

// command runs a command on the cluster. It repeats nothing, because the command fails over itself.
func (w *world) command(args ...string) (out string, _ error) {
	return w.commandWithInput("", args...)
}

func (w *world) commandWithInput(input string, args ...string) (out string, _ error) {
	w.commands.RLock()
	defer w.commands.RUnlock()
	end := slices.Index(args, "--")
	if end < 0 {
		end = len(args)
	}
	out, _, err := w.runProgram(input, slices.Concat(args[:end], w.connectionFlags(), args[end:])...)
	return out, err
}

// operate runs a command of the operator, who also is the only one to change the secrets. The
// command may take as long as a copy advances.
func (w *world) operate(flags []string, args ...string) {
	w.journal.Note(Began, strings.Join(args, " "))
	cmd, output := w.program(append(args, flags...)...), &spawn.Logs{}
	cmd.Stdout, cmd.Stderr = output, output
	require.NoError(w.t, spawn.Main().Do(cmd.Start))
	defer func() { _ = cmd.Process.Kill() }() // it has exited, unless the run has failed
	exited := make(chan error, 1)
	go func() { exited <- cmd.Wait() }()
	w.await(func() string {
		if len(exited) == 0 {
			return fmt.Sprint(args, " has not returned: ", output)
		}
		return ""
	})
	require.NoError(w.t, <-exited, "%s: %s", args, output)
}

// awaitDoctor waits until the doctor allows the stop of a node.
func (w *world) awaitDoctor() {
	w.operate(append(w.credentials(), w.targetNames()...), "doctor", "--wait")
}

// incrementByCommand raises a counter and its copy in a transaction, and then sets a plain key.
func (w *world) incrementByCommand() error {
	const key, notFound = "counter/command", 3
	out, err := w.command("kv", "get", key)
	var failure statusError
	if errors.As(err, &failure) && failure.status == notFound {
		out, err = "0", nil
	}
	if err != nil {
		return err
	}
	count, err := strconv.Atoi(strings.TrimSpace(out))
	if err != nil {
		return err
	}
	w.journal.Of(commandClient).Add(Read, key, count, "")
	next := strconv.Itoa(count + 1)
	if _, err := w.command("kv", "commit", "set", key, next, "set", key+CopySuffix, next); err != nil {
		return err
	}
	w.journal.Of(commandClient).Add(Wrote, key, count+1, "")
	_, err = w.command("kv", "set", "plain/command", next)
	return err
}

// holdByCommand holds a lock for a second. The command fails if it is notified.
func (w *world) holdByCommand() error {
	_, err := w.command("lock", fmt.Sprint("held_", time.Now().UnixNano()), "--", "sleep", "1")
	return err
}

// watchByCommand follows some beats. It gives up when an outage begins.
func (w *world) watchByCommand() error {
	w.commands.RLock()
	defer w.commands.RUnlock()
	cmd := w.program(append([]string{"kv", "watch", BeatKey}, w.connectionFlags()...)...)
	var errs bytes.Buffer
	cmd.Stderr = &errs
	out, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	if err := spawn.Main().Do(cmd.Start); err != nil {
		return err
	}
	done := make(chan error, 1)
	go func() { done <- readBeats(bufio.NewScanner(out)) }()
	err = w.awaitWatch(done)
	_ = cmd.Process.Signal(syscall.SIGKILL) // it may have exited
	_ = cmd.Wait()
	if err != nil {
		return fmt.Errorf("%w: %s", err, &errs)
	}
	return nil
}

func (w *world) awaitWatch(done <-chan error) error {
	for deadline := time.Now().Add(requestTimeout); time.Now().Before(deadline); {
		select {
		case err := <-done:
			return err
		case <-time.After(httpPause):
		}
		if w.ended.Load() {
			return nil
		}
		if w.outages.Load()%2 == 1 {
			break
		}
	}
	return errors.New("the watch reports no changes")
}

func readBeats(lines *bufio.Scanner) error {
	for last, seen := 0, 0; lines.Scan(); {
		fields := strings.Split(lines.Text(), "\t")
		if fields[0] != "chosen" {
			continue
		}
		beat, err := strconv.Atoi(fields[len(fields)-1])
		if err != nil || beat < last {
			return fmt.Errorf("the watch reports %q after %d", lines.Text(), last)
		}
		last, seen = beat, seen+1
		if seen == watchedBeats {
			return nil
		}
	}
	return errors.New("the watch has ended")
}

func (w *world) takeBackup() (string, error) {
	if w.data.Exists() { // a read would repair the preloaded keys
		return w.command("backup", "--bucket", bucket.DefaultBucket)
	}
	return w.command("backup")
}

// backUp takes a backup. It must have each counter with at least the value that was acknowledged
// before, also those of nodes that are gone, and with an equal copy.
func (w *world) backUp() error {
	acknowledged := w.checker.writtenCounters()
	out, err := w.takeBackup()
	if err != nil {
		return err
	}
	w.transfers.Audit(out)
	values := make(map[string]string)
	for line := range strings.Lines(out) {
		var entry struct{ Key, Value string }
		if err := json.Unmarshal([]byte(line), &entry); err != nil {
			return err
		}
		values[strings.Trim(entry.Key, `<">`)] = strings.Trim(entry.Value, `<">`)
	}
	for key, least := range acknowledged {
		if count, _ := strconv.Atoi(values[key]); count < least {
			return fmt.Errorf("a write is lost: the backup has %q for %s, after a write of %d", values[key], key, least)
		}
		if copied := values[key+CopySuffix]; key != BeatKey && copied != values[key] {
			return fmt.Errorf("the backup has part of a transaction: %s is %s, its copy %q", key, values[key], copied)
		}
	}
	return nil
}
