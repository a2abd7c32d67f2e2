package main

import (
	"cmp"
	"errors"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/cmd/node/internal/remote"
	"github.com/paxoskv/paxoskv/internal/base/progname"
	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/serve/request"
)

// Additional exit statuses of the remote commands.
const (
	statusNotFound      = 3
	statusNoQuorum      = 4
	statusIndeterminate = 5
	statusTaken         = 6
	statusChanged       = 6
	statusNotNew        = 7
	statusFull          = 8
	statusDamaged       = 9
	statusIncomplete    = 9
)

// outcome is an error that carries the exit status of the command and the reason atom for scripts.
type outcome struct {
	status int
	text   string
	reason etf.Atom // The error reason in replies; empty if there is none.
	// detailed is set if a script receives {reason, text} instead of the reason alone.
	detailed bool
}

func (o outcome) Error() string { return o.text }

// explain converts the error of a request to an outcome, and returns any other error unchanged.
func explain(err error) error {
	if failed, ok := errors.AsType[*remote.StepError](err); ok {
		o, isOutcome := errors.AsType[outcome](explain(failed.Err))
		if !isOutcome {
			return err
		}
		o.text = failed.Step + ": " + o.text
		return o
	}
	if unreachable, ok := errors.AsType[*remote.UnreachableError](err); ok {
		return outcome{status: statusFailed, text: unreachable.Error(), reason: "timeout"}
	}
	f, ok := errors.AsType[*request.Failure](err)
	if !ok {
		return err
	}
	o, known := outcomes[f.Reason]
	switch {
	case f.Text != "":
		return outcome{status: cmp.Or(o.status, statusFailed), text: status.OneLine(f.Text), reason: f.Reason,
			detailed: f.Reason == "bad_request" || f.Reason == "refused" || f.Reason == "damaged"}
	case !known:
		return outcome{status: statusFailed, text: remote.Unexpected(f.Term()).Error()}
	}
	return o
}

// repeatAdvice ends the message for an indeterminate change of keys.
const repeatAdvice = "; before you repeat the command, see docs/guides/retries.md#after-an-indeterminate-change"

// indeterminate returns the outcome for a change that may have taken effect.
func indeterminate(text string) outcome {
	return outcome{status: statusIndeterminate, reason: "indeterminate", text: text}
}

// notFound returns the outcome for something that the cluster does not have.
func notFound(text string) outcome {
	return outcome{status: statusNotFound, reason: "not_found", text: text}
}

// exit returns an error that sets the exit status and prints no message.
func exit(status int) error { return outcome{status: status} }

// outcomes maps the error reasons in replies to their messages and exit statuses.
var outcomes = withReasons(map[etf.Atom]outcome{
	"not_found": {status: statusNotFound, text: "not found: the key has no value"},
	"erased":    {status: statusNotFound, text: "not found: the entry was erased, or the key has another holder"},
	"no_quorum": {status: statusNoQuorum, text: "no quorum, so nothing was changed: too few members are connected to each other; " +
		"run \"" + progname.Name + " doctor\" to find the missing ones"},
	"indeterminate":  {status: statusIndeterminate, text: "the outcome is unknown: the value may have been chosen, or may still be" + repeatAdvice},
	"changed":        {status: statusChanged, text: "changed: the key has another entry, so the command had no effect"},
	"invalid_value":  {status: statusFailed, text: "the key cannot be tied: the process, node or key no longer exists, or the deadline has passed"},
	"unknown_bucket": {status: statusFailed, text: "the node has no bucket of that name: " + bucketAdvice},
	"never_free":     {status: statusFailed, text: "cannot lock the key: it has a permanent or mutable value, so it is never free; use another key"},
	"too_large":      {status: statusFailed, text: "the request exceeds a size limit: see docs/reference/limits.md"},
	"refused": {status: statusFailed, text: "the cluster refused the change: it accepts no writes if it has met an older cluster, " +
		"and no resize that would cost its quorum; \"" + progname.Name + " doctor\" shows its state"},
	"full": {status: statusFull, text: "the cluster is full, and has refused the write: delete keys or add capacity; " +
		"\"" + progname.Name + " doctor\" names the limit, and \"" + progname.Name + " usage\" the largest data"},
	"damaged":     {status: statusDamaged, text: "damaged: no reachable node has an intact copy of the value; see docs/operating/disk-failure.md"},
	"busy":        {status: statusFailed, text: "the node is overloaded: retry later, or select another node with --at"},
	"closed":      {status: statusFailed, text: "the store on that node has stopped: check its log, and select another node with --at"},
	"timeout":     {status: statusFailed, text: "the request timed out: retry with a longer --timeout"},
	"bad_request": {status: statusUsage, text: "the node does not support the request: use the same version of this program as the node"},
	// Reasons of the adminServer and of "paxoskv local".
	"noproc":          {status: statusFailed, text: "no such process: spawn did not start it on that node, or it has exited"},
	"already_started": {status: statusFailed, text: "already running"},
	"no_connection":   {status: statusFailed, text: "cannot connect: run \"" + progname.Name + " doctor\" to find the cause"},
	"node_down":       {status: statusFailed, text: "the node is not running: start it with start-node"},
})

func withReasons(all map[etf.Atom]outcome) map[etf.Atom]outcome {
	for reason, o := range all {
		o.reason = reason
		all[reason] = o
	}
	return all
}
