package main

import (
	"fmt"
	"io"
	"log"
	"log/slog"

	"github.com/paxoskv/paxoskv/cmd/node/config"
	"github.com/paxoskv/paxoskv/cmd/node/shell"
	"github.com/paxoskv/paxoskv/internal/status/logqueue"
)

// nodeLog is the standard error of a process that runs nodes. Neither a full nor a closed pipe stops that process.
type nodeLog struct {
	// Writer takes plain text, and logger takes records. Both use one queue.
	io.Writer
	logger *slog.Logger
	// lines is the destination of the queue, which a shell redirects to its terminal.
	lines *shell.Logs
}

// withLog calls serve with a log that also takes the output of package log, which ergo uses. It prints the error of
// serve there, and flushes the log.
func withLog(cfg config.Config, serve func(nodeLog) error) error {
	lines := shell.NewLogs(stderrWithoutSIGPIPE())
	logger := logqueue.Wrap(newLogger(cfg, lines))
	l := nodeLog{logqueue.Writer(logger, lines), logger, lines}
	log.SetOutput(l)
	defer logqueue.Flush(logger)
	text, status := describeError(serve(l))
	if text != "" {
		fmt.Fprintf(l, "node: %s\n", text)
	}
	if status == statusOK {
		return nil
	}
	return exit(status)
}
