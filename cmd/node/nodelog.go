package main

import (
	"io"
	"log"
	"log/slog"

	"github.com/paxoskv/paxoskv/cmd/node/config"
	"github.com/paxoskv/paxoskv/cmd/node/shell"
	"github.com/paxoskv/paxoskv/internal/base/status/logqueue"
)

// nodeLog is the standard error of a process that runs nodes. It queues its output, so neither a
// full nor a closed pipe stops the process.
type nodeLog struct {
	// Writer accepts plain text, and logger accepts records. Both use one queue.
	io.Writer
	logger *slog.Logger
	// lines is the destination of the queue, which a shell redirects to its terminal.
	lines *shell.Logs
}

// withLog calls serve with a nodeLog, which also receives the output of package log, as used by
// ergo. It then logs the error of serve and flushes the queue.
func withLog(cfg config.Config, serve func(nodeLog) error) error {
	lines := shell.NewLogs(stderrWithoutSIGPIPE())
	logger := logqueue.Wrap(newLogger(cfg, lines))
	l := nodeLog{logqueue.Writer(logger, lines), logger, lines}
	log.SetOutput(l)
	defer logqueue.Flush(logger)
	text, status := describeError(serve(l))
	if text != "" {
		notef(l, "%s", text)
	}
	if status == statusOK {
		return nil
	}
	return exit(status)
}
