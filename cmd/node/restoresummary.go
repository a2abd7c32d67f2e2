package main

import (
	"fmt"
	"io"

	"github.com/paxoskv/paxoskv/cmd/node/internal/restore"
)

// printRestoreSummary prints the counts of a restore to out. Scripts may read them by position, so
// the explanations and next steps go to notices.
func printRestoreSummary(out, notices io.Writer, r restore.Result, overwrite bool) {
	fmt.Fprintf(out, "restored: %d, conflicts with existing keys: %d, skipped temporary keys: %d\n", r.Restored, r.Taken, r.Skipped)
	if overwrite {
		fmt.Fprintf(out, "overwritten: %d of the restored keys\n", r.Overwritten)
	}
	if r.Derived > 0 {
		fmt.Fprintf(out, "index keys that need no restore because the hosts of entities rebuild them: %d\n", r.Derived)
	}
	if r.Taken > 0 {
		notef(notices, "%s", conflictAdvice(overwrite))
	}
	if r.Skipped > 0 {
		notef(notices, "%s", skippedAdvice)
	}
}

// skippedAdvice explains restore.Result.Skipped.
const skippedAdvice = "the skipped keys are sessions, have expired, or were tied to a process, a node, or a key that is not restored; " +
	"your programs must put them again, as they do with locks and names; if they were tied to a key, you can restore that key and repeat the command"

// conflictAdvice explains restore.Result.Taken.
func conflictAdvice(overwrite bool) string {
	const (
		meaning   = "each conflict is named above, and the cluster keeps its own entry for that key; "
		elsewhere = "restore into a new cluster or bucket"
	)
	if overwrite {
		return meaning + "if you need the saved values, " + elsewhere
	}
	return meaning + "if you need the saved values, add --overwrite for mutable keys, or " + elsewhere
}
