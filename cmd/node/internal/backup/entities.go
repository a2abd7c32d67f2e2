package backup

import (
	"context"
	"slices"

	"github.com/paxoskv/paxoskv/cmd/node/internal/archive"
)

const partialEntitiesNotice = "--prefix has selected only some of the records, messages and receipts of entities, so a restore " +
	"of this backup may lose or repeat a message or a keyed call; omit --prefix to prevent that"

// warnIfPartial reports a prefix that splits the transactions of entities in the current bucket,
// and notes that for the restore. An application without messages and keyed calls gets no warning.
func (b *backupWriter) warnIfPartial(ctx context.Context, from source, saved archive.RoleCounts) (err error) {
	isOmitted := func(role archive.Role) bool { return !b.prefix.Selects(role.Prefix()) }
	if !saved.HasEntityKeys() || !slices.ContainsFunc(archive.EntityRoles, isOmitted) {
		return nil
	}
	usesMessages := saved.HasMessagesOrReceipts()
	if !usesMessages {
		usesMessages, err = from.hasMessagesOrReceipts(ctx)
	}
	if usesMessages {
		b.splitsEntities = true
		b.notify(partialEntitiesNotice)
	}
	return err
}
