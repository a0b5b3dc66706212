package jmapmail

import (
	"context"
	"io"
	"slices"
	"time"

	"trivet/internal/mail/emails"
	"trivet/internal/mail/objectid"
	"trivet/internal/protocol/jmap"
	"trivet/internal/protocol/jmap/email"
	"trivet/storage"
)

var metadataProperties = []string{"id", "blobId", "threadId", "size", "mailboxIds", "keywords", "receivedAt"}

// identity returns the properties that a creation reports.
func identity(e *emails.Email) jmap.Record {
	return jmap.Record{"id": objectid.Email(e.ID), "blobId": email.BlobID(e.ID), "threadId": e.Thread, "size": e.Size}
}

func metadata(e *emails.Email) jmap.Record {
	r, mailboxes, keywords := identity(e), jmap.Record{}, jmap.Record{}
	for _, id := range e.Mailboxes() {
		mailboxes[objectid.Mailbox(id)] = true
	}
	for _, k := range e.Keywords() {
		keywords[k] = true
	}
	r["mailboxIds"], r["keywords"] = mailboxes, keywords
	r["receivedAt"] = time.Unix(e.Received, 0).UTC().Format(time.RFC3339)
	return r
}

func emailIDs(all []*emails.Email) []string {
	ids := make([]string, len(all))
	for i, e := range all {
		ids[i] = objectid.Email(e.ID)
	}
	return ids
}

// lookUp returns the emails that exist among some ids.
func (c call) lookUp(ids []string) (found []*emails.Email) {
	for _, id := range ids {
		if e := c.view.Email(objectid.ParseEmail(id)); e != nil {
			found = append(found, e)
		}
	}
	return found
}

// all returns every email, or one of every thread, for a /get call without ids.
func (c call) all(ctx context.Context, collapse bool) ([]*emails.Email, error) {
	results, err := c.view.Query(ctx, emails.Query{Collapse: collapse})
	if err != nil {
		return nil, err
	}
	all, err := results.Window(ctx, 0, jmap.MaxObjectsInGet+1)
	if len(all) > jmap.MaxObjectsInGet {
		return nil, jmap.ErrTooManyToGet
	}
	return all, err
}

type emailGetArgs struct {
	jmap.GetArgs
	email.BodyArgs
}

func getEmails(ctx context.Context, c call, args *emailGetArgs) (_ any, err error) {
	found, properties := c.lookUp(args.IDs), args.Properties
	if args.IDs == nil {
		if found, err = c.all(ctx, false); err != nil {
			return nil, err
		}
	}
	if properties == nil {
		properties = email.DefaultProperties
	}
	return args.Stream(ctx, c.view.State(emails.Emails), func(add func(jmap.Record) error) error {
		return translate(render(ctx, c.view, found, contentProperties(properties), args.BodyArgs, add))
	}), nil
}

func contentProperties(all []string) []string {
	return slices.DeleteFunc(slices.Clone(all), func(p string) bool { return slices.Contains(metadataProperties, p) })
}

// render passes the metadata of emails and some properties of their contents to add. A record's body
// values can be read only until add returns.
func render(
	ctx context.Context, v *emails.View, all []*emails.Email, properties []string, args email.BodyArgs,
	add func(jmap.Record) error,
) error {
	selection, err := email.Select(properties, args)
	if err != nil {
		return jmap.InvalidArguments("%v", err)
	}
	if len(properties) == 0 {
		for i := 0; i < len(all) && err == nil; i++ {
			err = add(metadata(all[i]))
		}
		return err
	}
	return v.Read(ctx, all, func(e *emails.Email, it *storage.Item) error {
		var body *storage.Body
		defer func() {
			if body != nil {
				body.Close()
			}
		}()
		record := metadata(e)
		err := selection.Render(ctx, email.Message{BlobID: email.BlobID(e.ID), Envelope: it.Envelope,
			Structure: it.Structure, Preview: it.Preview, Open: func() (_ io.ReaderAt, err error) {
				body, err = v.Open(ctx, e)
				return body, err
			}}, record)
		if err != nil {
			return err
		}
		return add(record)
	})
}

func getThreads(ctx context.Context, c call, args *jmap.GetArgs) (any, error) {
	if err := args.Allow("emailIds"); err != nil {
		return nil, err
	}
	if args.IDs == nil {
		heads, err := c.all(ctx, true)
		if err != nil {
			return nil, err
		}
		for _, e := range heads {
			args.IDs = append(args.IDs, e.Thread)
		}
	}
	var records []jmap.Record
	for _, id := range args.IDs {
		if members := c.view.Thread(id); members != nil {
			records = append(records, jmap.Record{"id": id, "emailIds": emailIDs(members)})
		}
	}
	return args.Respond(c.view.State(emails.Threads), records)
}
