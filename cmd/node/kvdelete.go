package main

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/paxoskv/paxoskv/cmd/node/config"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
)

const kvDeleteHelp = `
Erases KEY, even if it has a holder. With --prefix it erases the mutable keys that begin with that text, one by
one, and prints their number. It keeps those that are permanent, or have a holder or a deadline. It continues while it
makes progress, which it shows on standard error, unless --timeout limits the whole deletion.`

func kvDeleteCommand(s *session) *cobra.Command {
	a := s.newRemoteCommand("term")
	var flag textPrefixFlag
	var c *cobra.Command
	c = textCommand(a, "delete [KEY]", "erase a key, or the keys with a prefix", kvDeleteHelp, func(ctx context.Context, args []string) error {
		key, err := flag.keyOrPrefix(args)
		switch {
		case err != nil:
			return err
		case key != nil:
			_, err = a.Delete(ctx, key, nil)
			return s.confirm(explainSet(a.explainNotFound(ctx, key, err)))
		case flag.prefix == nil:
			return fmt.Errorf("%w: give either KEY or --prefix", config.ErrUsage)
		case c.Flags().Changed("timeout"):
			return a.deletePrefix(ctx, flag.prefix)
		}
		return a.deletePrefix(c.Context(), flag.prefix)
	})
	c.SuggestFor = []string{"del", "remove", "rm", "erase"}
	flag.addTo(c)
	return c
}

// deletionProgressInterval is the least time before each line about the progress of a deletion.
const deletionProgressInterval = 2 * time.Second

func (a *remoteCommand) deletePrefix(ctx context.Context, prefix []byte) error {
	s, shown := a.session, time.Now()
	count, err := a.DeletePrefix(ctx, prefix, func(count bucket.Deletion) {
		if time.Since(shown) >= deletionProgressInterval {
			notef(s.errs, "deleted %d keys so far, and kept %d", count.Deleted, count.Kept)
			shown = time.Now()
		}
	})
	switch {
	case err != nil && count.Deleted > 0:
		return indeterminate(fmt.Sprintf("the deletion has stopped after at least %d keys (%v); repeat the command for the others", count.Deleted, err))
	case err != nil:
		return explainSet(err)
	case count.Kept > 0:
		notef(s.errs, "kept %d keys that are permanent, or have a holder or a deadline", count.Kept)
	case count.Deleted == 0:
		if err := a.checkNotation(ctx, prefix, otherNotationsOfText(prefix)); err != nil {
			return err
		}
	}
	return s.printResult(s.out, count.Deleted, fmt.Sprint(count.Deleted))
}
