package mail

import (
	"context"
	"slices"
	"strings"

	"trivet/storage"
	"trivet/web"
)

// maxBlockedNamed is the most messages of a move whose senders the result names.
const maxBlockedNamed = 10

// nameBlocked adds whom a move into Junk has blocked to its result, which may be nil. The names come from
// the messages, so that a link cannot supply them.
func (m *backend) nameBlocked(ctx context.Context, v *web.Visit, a *actionResult, folders folderList) error {
	if a == nil || m.senders == nil || len(a.Undo) != 1 {
		return nil
	}
	name, _, _ := strings.Cut(a.Undo[0], "~")
	moved, ok := parseSelection(name)
	if !ok || len(moved.UIDs) > maxBlockedNamed || !folders.ByID(moved.Mailbox).Junk() {
		return nil
	}

	messages, err := m.user(v).Messages(ctx, moved.Refs())
	if err != nil && storage.KindOf(err) != storage.KindNotFound {
		return err
	}
	for _, one := range messages {
		address, err := m.senders.Blocked(ctx, v.Account, one.MessageID)
		if err != nil {
			return err
		}
		if address != "" && !slices.Contains(a.blocked, address) {
			a.blocked = append(a.blocked, address)
		}
	}
	return nil
}
