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
	run    func() error
	report func(error) bool // false: the call must end
	update *emails.MailboxUpdate
	err    error
}

func setMailboxes(ctx context.Context, c call, args *mailboxSetArgs) (any, error) {
	return c.write(emails.Mailboxes, args.IfInState, func(w writer) {
		var all []*operation
		for _, name := range jmap.SortedKeys(args.Create) {
			all = append(all, w.mailboxCreation(ctx, name, args.Create[name]))
		}
		for _, id := range jmap.SortedKeys(args.Update) {
			all = append(all, w.mailboxUpdate(ctx, id, args.Update[id]))
		}
		for _, id := range args.Destroy {
			all = append(all, &operation{
				run: func() error {
					return w.editor.DeleteMailbox(ctx, objectid.ParseMailbox(c.ID(id)), args.RemoveEmails)
				},
				report: func(err error) bool { return w.response.Destroy(c.ID(id), err) },
			})
		}
		w.runAll(ctx, all)
	})
}

// runAll repeats the operations that another one may unblock, because only the final state has to be
// valid (RFC 8620 section 5.3).
func (w writer) runAll(ctx context.Context, pending []*operation) {
	curable := []error{emails.ErrNameTaken, emails.ErrUseTaken, emails.ErrParent, emails.ErrHasChild, emails.ErrNotFound}
	for range storage.MaxMailboxLevels + 1 {
		var blocked []*operation
		for _, o := range pending {
			if o.err = o.run(); slices.Contains(curable, o.err) {
				blocked = append(blocked, o)
			} else if !o.report(translate(o.err)) {
				return
			}
		}
		stuck := len(blocked) == len(pending)
		if pending = blocked; stuck {
			break
		}
	}
	w.exchange(ctx, pending)
	for _, o := range pending {
		o.report(translate(o.err))
	}
}

// exchange tries the updates that want each other's names or roles as one.
func (w writer) exchange(ctx context.Context, blocked []*operation) {
	var members []*operation
	var updates []emails.MailboxUpdate
	for _, o := range blocked {
		if o.update != nil && storage.KindOf(o.err) == storage.KindExists {
			members, updates = append(members, o), append(updates, *o.update)
		}
	}
	err := w.editor.UpdateMailboxes(ctx, updates...)
	if errors.Is(err, emails.ErrNameTaken) || errors.Is(err, emails.ErrUseTaken) {
		return
	}
	for _, o := range members {
		o.err = err
	}
}

func (w writer) mailboxCreation(ctx context.Context, creationID string, object jmap.Object) *operation {
	var record jmap.Record
	return &operation{
		run: func() error {
			var b emails.Mailbox
			b.Subscribed = true
			if err := w.decodeMailbox(object, &b); err != nil {
				return err
			}
			created, err := w.editor.CreateMailbox(ctx, b)
			if err != nil {
				return err
			}
			record = mailboxRecord(w.editor.View, created)
			maps.DeleteFunc(record, func(name string, _ any) bool {
				return object[name] != nil && (name != "name" || created.Name == b.Name)
			})
			return nil
		},
		report: func(err error) bool { return w.response.Create(creationID, record, err) },
	}
}

func (w writer) mailboxUpdate(ctx context.Context, id string, patch jmap.Object) *operation {
	var name string // as the client wants it
	u := &emails.MailboxUpdate{Change: func(b *emails.Mailbox) error {
		changed, err := jmap.Patch(mailboxRecord(w.editor.View, b), patch)
		if err == nil {
			err = w.decodeMailbox(changed, b)
		}
		name = b.Name
		return err
	}}
	return &operation{
		update: u,
		run: func() error {
			u.ID = objectid.ParseMailbox(w.ID(id))
			return w.editor.UpdateMailboxes(ctx, *u)
		},
		report: func(err error) bool {
			normalized := jmap.Record{}
			if b := w.editor.View.Mailbox(u.ID); b != nil && b.Name != name {
				normalized["name"] = nameOf(b)
			}
			return w.response.Update(w.ID(id), normalized, err)
		},
	}
}

// decodeMailbox stores the properties of an object in b.
func (w writer) decodeMailbox(object jmap.Object, b *emails.Mailbox) error {
	parent, role := orNull(parentOf(b)), ""
	err := object.Decode(jmap.Record{"name": &b.Name, "parentId": &parent, "role": &role,
		"sortOrder": &b.SortOrder, "isSubscribed": &b.Subscribed})
	if b.Parent = 0; parent != nil {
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
