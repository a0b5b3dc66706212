package mail

import (
	"context"
	"slices"
	"strings"

	"trivet/web"
)

// maxBlockedNamed is the most messages of a move whose senders the result names.
const maxBlockedNamed = 10

// nameBlocked adds whom a move into Junk has blocked to its result, which may be nil. The names come from
// the messages, so that a link cannot supply them. A name that cannot be read is omitted: the move is
// done, and its result must still offer Undo.
func (m *backend) nameBlocked(ctx context.Context, v *web.Visit, a *actionResult, folders folderList) {
	if a == nil || len(a.Undo) != 1 {
		return
	}
	name, _, _ := strings.Cut(a.Undo[0], "~")
	moved, ok := parseSelection(name)
	if !ok || len(moved.UIDs) > maxBlockedNamed || !folders.ByID(moved.Mailbox).Junk() {
		return
	}

	messages, err := m.user(v).Messages(ctx, moved.Refs())
	if err != nil {
		return
	}
	for _, one := range messages {
		address, err := m.senders.Blocked(ctx, v.Account, one.MessageID)
		if err == nil && address != "" && !slices.Contains(a.blocked, address) {
			a.blocked = append(a.blocked, address)
		}
	}
}
