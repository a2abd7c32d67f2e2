package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/base/progname"
	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/serve/request"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/term"
)

// This file has the errors for a bucket, a kind or a notation of a prefix that the cluster does not
// have. An empty result would hide the mistake.

var bucketAdvice = "check the name, or start the bucket with \"" + progname.Name + " bucket\""

// explainUnknownBucket adds the node's buckets to the reason unknown_bucket. It returns any other
// error unchanged.
func (a *remoteCommand) explainUnknownBucket(ctx context.Context, err error) error {
	if request.ReasonOf(err) != "unknown_bucket" {
		return err
	}
	report, reportErr := a.Report(ctx)
	if reportErr != nil || slices.Contains(report.Buckets, a.Bucket) {
		return err
	}
	o := outcomes["unknown_bucket"]
	o.text = fmt.Sprintf("%s has no bucket %q, only %q: %s", report.Node, a.Bucket, report.Buckets, bucketAdvice)
	return o
}

// checkKind fails if the cluster has no host and no data of a kind.
func (a *remoteCommand) checkKind(ctx context.Context, kind etf.Atom) error {
	exists, err := a.HasKind(ctx, kind)
	if exists || err != nil {
		return err
	}
	kinds, err := a.KnownKinds(ctx)
	if err != nil {
		return err
	}
	known := "no kind has a host"
	if len(kinds) > 0 {
		names := make([]string, len(kinds))
		for i, other := range kinds {
			names[i] = term.FormatStrict(other)
		}
		known = "the known kinds are " + strings.Join(names, ", ")
	}
	return notFound(status.OneLine(fmt.Sprintf("unknown kind %s: no host is running, and it has no entities or messages; check its name; %s, "+
		"and \"%s usage\" lists the kinds with stored data", term.FormatStrict(kind), known, progname.Name)))
}

// checkNotation follows a command whose prefix has selected no key. It fails if one of the other
// notations selects keys.
func (a *remoteCommand) checkNotation(ctx context.Context, prefix any, others []any) error {
	for _, other := range others {
		isUsed, err := a.HasKeyWith(ctx, other)
		if err != nil {
			return err
		}
		if isUsed {
			return notFound(status.OneLine(fmt.Sprintf("no key begins with %s, but some begin with %s: list them with %s --prefix %s",
				term.FormatStrict(prefix), term.FormatStrict(other), a.listCommand(), a.session.quoted(other))))
		}
	}
	return nil
}

// listCommand returns the command that lists the keys of the bucket.
func (a *remoteCommand) listCommand() string {
	if a.Bucket == bucket.DefaultBucket {
		return a.session.invocation("keys")
	}
	return fmt.Sprintf("%s --bucket %s", a.session.invocation("keys"), a.Bucket)
}

// checkingNotation returns a handler of watch events that calls handle, and fails instead if the
// watch has become current without a key, while one of the other notations selects keys. A check
// that cannot complete does not end the watch.
func (a *remoteCommand) checkingNotation(ctx context.Context, prefix any, others []any, handle eventHandler) eventHandler {
	isChecked := false
	return func(n request.Notification) error {
		if !isChecked && n.Name == "current" {
			if err, isUnused := errors.AsType[outcome](a.checkNotation(ctx, prefix, others)); isUnused {
				return err
			}
		}
		isChecked = isChecked || n.Name == "current" || n.Key != nil
		return handle(n)
	}
}
