package jmapmail

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"

	"trivet/internal/mail/emails"
	"trivet/internal/mail/objectid"
	"trivet/internal/protocol/jmap"
	"trivet/storage"
)

const maxName = 255 // bytes

// uses has the roles that a client can assign.
var uses = map[string]storage.SpecialUse{"": storage.UseNone, "archive": storage.UseArchive,
	"drafts": storage.UseDrafts, "junk": storage.UseJunk, "sent": storage.UseSent, "trash": storage.UseTrash}

type mailboxSetArgs struct {
	jmap.SetArgs
	RemoveEmails bool `json:"onDestroyRemoveEmails"`
}

// operation is one creation, update or deletion of a mailbox.
type operation struct {
	emails.MailboxEdit
	id     string           // as the client wrote it; empty for a creation
	report func(error) bool // false: the call must end
}

func setMailboxes(ctx context.Context, c call, args *mailboxSetArgs) (any, error) {
	return c.write(emails.Mailboxes, args.IfInState, func(w writer) {
		var all []*operation
		for _, name := range jmap.SortedKeys(args.Create) {
			all = append(all, w.mailboxCreation(name, args.Create[name]))
		}
		for _, id := range jmap.SortedKeys(args.Update) {
			all = append(all, w.mailboxUpdate(id, args.Update[id]))
		}
		for _, id := range args.Destroy {
			all = append(all, w.mailboxDeletion(id, args.RemoveEmails))
		}
		w.runAll(ctx, all)
	})
}

// runAll repeats the operations that another one may unblock, because only the final state has to be
// valid (RFC 8620 section 5.3).
func (w writer) runAll(ctx context.Context, pending []*operation) {
	for range 2 * storage.MaxMailboxLevels {
		blocked, ok := w.runRound(ctx, pending)
		if !ok {
			return
		}
		if len(blocked) == len(pending) {
			break
		}
		pending = blocked
	}
	w.exchange(ctx, pending)
	for _, o := range pending {
		o.report(translate(o.Err))
	}
}

var curable = []error{emails.ErrNameTaken, emails.ErrUseTaken, emails.ErrParent, emails.ErrHasChild, emails.ErrNotFound}

// runRound tries each operation once, and reports whether the call may go on.
func (w writer) runRound(ctx context.Context, pending []*operation) (blocked []*operation, ok bool) {
	edits := make([]*emails.MailboxEdit, len(pending))
	for i, o := range pending {
		o.ID = objectid.ParseMailbox(w.ID(o.id))
		edits[i] = &o.MailboxEdit
	}
	w.editor.EditMailboxes(ctx, edits)
	for _, o := range pending {
		if slices.Contains(curable, o.Err) {
			blocked = append(blocked, o)
		} else if !o.report(translate(o.Err)) {
			return nil, false
		}
	}
	return blocked, true
}

// exchange tries the updates that want each other's names or roles as one.
func (w writer) exchange(ctx context.Context, blocked []*operation) {
	var updates []*emails.MailboxEdit
	for _, o := range blocked {
		if o.Op == emails.UpdateMailbox && storage.KindOf(o.Err) == storage.KindExists {
			updates = append(updates, &o.MailboxEdit)
		}
	}
	err := w.editor.ExchangeMailboxes(ctx, updates)
	if errors.Is(err, emails.ErrNameTaken) || errors.Is(err, emails.ErrUseTaken) {
		return
	}
	for _, u := range updates {
		u.Err = err
	}
}

func (w writer) mailboxCreation(creationID string, object jmap.Object) *operation {
	var wanted string // the name
	o := &operation{}
	o.Op = emails.CreateMailbox
	o.Change = func(b *emails.Mailbox) error {
		b.Subscribed = true
		err := w.decodeMailbox(object, b)
		wanted = b.Name
		return err
	}
	o.report = func(err error) bool {
		if err != nil {
			return w.response.Create(creationID, nil, err)
		}
		record := mailboxRecord(w.editor.View, o.Created)
		maps.DeleteFunc(record, func(name string, _ any) bool {
			return object[name] != nil && (name != "name" || o.Created.Name == wanted)
		})
		return w.response.Create(creationID, record, nil)
	}
	return o
}

func (w writer) mailboxUpdate(id string, patch jmap.Object) *operation {
	var wanted string // the name
	o := &operation{id: id}
	o.Op = emails.UpdateMailbox
	o.Change = func(b *emails.Mailbox) error {
		changed, err := jmap.Patch(mailboxRecord(w.editor.View, b), patch)
		if err == nil {
			err = w.decodeMailbox(changed, b)
		}
		wanted = b.Name
		return err
	}
	o.report = func(err error) bool {
		normalized := jmap.Record{}
		if b := w.editor.View.Mailbox(o.ID); b != nil && b.Name != wanted {
			normalized["name"] = nameOf(b)
		}
		return w.response.Update(w.ID(id), normalized, err)
	}
	return o
}

func (w writer) mailboxDeletion(id string, withEmails bool) *operation {
	return &operation{emails.MailboxEdit{Op: emails.DeleteMailbox, WithEmails: withEmails}, id,
		func(err error) bool { return w.response.Destroy(w.ID(id), err) }}
}

// decodeMailbox stores the properties of an object in b.
func (w writer) decodeMailbox(object jmap.Object, b *emails.Mailbox) error {
	parent, role := orNull(parentOf(b)), ""
	err := object.Decode(jmap.Record{"name": &b.Name, "parentId": &parent, "role": &role,
		"sortOrder": &b.SortOrder, "isSubscribed": &b.Subscribed})
	b.Parent = 0
	if parent != nil {
		b.Parent = objectid.ParseMailbox(w.ID(*parent))
	}
	switch use, known := uses[role]; {
	case err != nil:
		return err
	case parent != nil && b.Parent == 0:
		return emails.ErrParent
	case object["name"] != nil && len(b.Name) > maxName:
		return jmap.InvalidProperties(fmt.Sprintf("a name can have at most %d bytes", maxName), "name")
	case b.SortOrder > math.MaxInt32:
		return jmap.InvalidProperties("sortOrder must be below 2^31", "sortOrder")
	case object["role"] == nil:
	case b.Path == storage.Inbox:
		return emails.ErrInbox
	case !known:
		return jmap.InvalidProperties("the role must be archive, drafts, junk, sent, trash or null", "role")
	default:
		b.Use = use
	}
	return nil
}
