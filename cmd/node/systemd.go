package main

import (
	"context"
	"log/slog"
	"os"
	"strings"
	"time"

	"github.com/coreos/go-systemd/v22/daemon"

	"github.com/paxoskv/paxoskv/internal/base/sleep"
	"github.com/paxoskv/paxoskv/internal/serve/web/health"
)

// readinessPollInterval is the delay between two readiness checks for systemd.
const readinessPollInterval = 100 * time.Millisecond

// notifyWhenReady sends READY=1 to systemd as soon as the node passes the checks of /readyz, so
// that "systemctl restart" returns only then. Until then it sends the failed checks as the status.
func notifyWhenReady(ctx context.Context, n *node) {
	if os.Getenv("NOTIFY_SOCKET") == "" {
		return
	}
	for last := ""; ctx.Err() == nil; sleep.For(ctx, readinessPollInterval) {
		failed := strings.Join(health.FailedReadinessChecks(ctx, n.Store), "; ")
		if failed == "" {
			notifySystemd(n.Driver.Logger(), daemon.SdNotifyReady+"\nSTATUS=")
			return
		}
		if failed != last {
			notifySystemd(n.Driver.Logger(), "STATUS=not ready: "+failed)
			last = failed
		}
	}
}

// notifySystemd sends a state to the service manager, if one has started the program.
func notifySystemd(log *slog.Logger, state string) {
	if _, err := daemon.SdNotify(false, state); err != nil {
		log.Warn("cannot notify systemd; check NOTIFY_SOCKET", "err", err)
	}
}
