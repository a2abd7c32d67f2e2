package backup

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/paxoskv/paxoskv/cmd/node/internal/archive"
	"github.com/paxoskv/paxoskv/term"
)

// This file determines whether a backup with a last line lacks keys that its user expects.

// ErrIncomplete is wrapped by the error of a backup that is kept and valid, but may lack keys or
// writes.
var ErrIncomplete = errors.New("the backup is incomplete")

// checkComplete returns ErrIncomplete with all causes, or nil. ofSource is what the source has
// lost, or "".
func (b *backupWriter) checkComplete(ofSource string) error {
	causes := slices.DeleteFunc([]string{b.prefixGap(), ofSource}, func(cause string) bool { return cause == "" })
	if len(causes) == 0 {
		return nil
	}
	return fmt.Errorf("%w: %s", ErrIncomplete, strings.Join(causes, "; also, "))
}

// prefixGap returns how the prefix has left out keys that belong in the backup, or "".
func (b *backupWriter) prefixGap() string {
	switch {
	case b.splitsEntities:
		return "--prefix selects only some of the records, messages and receipts of entities, so a restore may lose or repeat " +
			"a message or a keyed call, and needs --force-messages; omit --prefix to prevent that"
	case b.result.Keys > 0 || b.prefix.Term() == nil:
	case b.omittedDerived:
		return fmt.Sprintf("it is empty, because the keys that begin with %s belong to the index of entities, which hosts rebuild; "+
			"omit --prefix to save the entities", term.FormatStrict(b.prefix.Term()))
	case b.usedNotation != nil:
		return fmt.Sprintf("it is empty, because no key begins with %s, but some begin with %s; pass that term as --prefix",
			term.FormatStrict(b.prefix.Term()), term.FormatStrict(b.usedNotation))
	}
	return ""
}

// noteSplitEntities records that the prefix splits the transactions of entities in the current
// bucket. That is harmless for an application without messages and keyed calls.
func (b *backupWriter) noteSplitEntities(ctx context.Context, from source, saved archive.RoleCounts) (err error) {
	isOmitted := func(prefix any) bool { return !b.prefix.Selects(prefix) }
	if !saved.HasEntityKeys() || !slices.ContainsFunc(archive.PrefixesOf(archive.EntityRoles...), isOmitted) {
		return nil
	}
	b.splitsEntities = saved.HasMessagesOrReceipts()
	if !b.splitsEntities {
		b.splitsEntities, err = from.hasKeyWith(ctx, archive.PrefixesOf(archive.Message, archive.Receipt)...)
	}
	return err
}

// noteUsedNotation looks in the current bucket for keys with another notation of the prefix, as
// long as the backup is empty.
func (b *backupWriter) noteUsedNotation(ctx context.Context, from source) error {
	for _, notation := range b.notations {
		if b.result.Keys > 0 || b.usedNotation != nil {
			break
		}
		isUsed, err := from.hasKeyWith(ctx, notation)
		if err != nil {
			return err
		}
		if isUsed {
			b.usedNotation = notation
		}
	}
	return nil
}
