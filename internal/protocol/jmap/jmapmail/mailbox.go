package jmapmail

import (
	"context"
	"strings"

	"trivet/internal/mail"
	"trivet/internal/mail/acl"
	"trivet/internal/mail/emails"
	"trivet/internal/mail/objectid"
	"trivet/internal/protocol/jmap"
	"trivet/storage"
)

func nameOf(b *emails.Mailbox) string {
	if b.Path == storage.Inbox {
		return "Inbox"
	}
	return b.Name
}

func roleOf(b *emails.Mailbox) string {
	if b.Path == storage.Inbox {
		return "inbox"
	}
	return strings.ToLower(strings.TrimPrefix(string(b.Use), `\`))
}

func parentOf(b *emails.Mailbox) string {
	if b.Parent == 0 {
		return ""
	}
	return objectid.Mailbox(b.Parent)
}

func mailboxRecord(v *emails.View, b *emails.Mailbox) jmap.Record {
	n, has := v.Counts(b.ID), b.Rights.Has
	return jmap.Record{
		"id": objectid.Mailbox(b.ID), "name": nameOf(b), "parentId": orNull(parentOf(b)),
		"role": orNull(roleOf(b)), "sortOrder": b.SortOrder, "isSubscribed": b.Subscribed,
		"totalEmails": n.Emails, "unreadEmails": n.UnreadEmails,
		"totalThreads": n.Threads, "unreadThreads": n.UnreadThreads,
		"myRights": jmap.Record{
			"mayReadItems": has(mail.MayRead), "mayAddItems": has(acl.Add),
			"mayRemoveItems": has(mail.MayRemove), "maySetSeen": has(acl.MarkSeen),
			"maySetKeywords": has(acl.Label), "mayCreateChild": has(acl.CreateChild),
			"mayRename": v.MayRename(b), "mayDelete": b.MayDelete(), "maySubmit": has(storage.RightPost),
		},
	}
}

func getMailboxes(_ context.Context, c call, args *jmap.GetArgs) (any, error) {
	v := c.view
	if err := args.Allow(jmap.SortedKeys(mailboxRecord(v, &emails.Mailbox{}))...); err != nil {
		return nil, err
	}
	if args.IDs == nil {
		args.IDs = mailboxIDs(v.Mailboxes)
	}
	var records []jmap.Record
	for _, id := range args.IDs {
		if b := v.Mailbox(objectid.ParseMailbox(id)); b != nil {
			records = append(records, mailboxRecord(v, b))
		}
	}
	return args.Respond(v.State(emails.Mailboxes), records)
}

func mailboxIDs(all []*emails.Mailbox) (ids []string) {
	for _, b := range all {
		ids = append(ids, objectid.Mailbox(b.ID))
	}
	return ids
}
