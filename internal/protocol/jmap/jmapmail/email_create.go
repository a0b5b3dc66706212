package jmapmail

import (
	"bytes"
	"context"
	"errors"
	"io"
	"strings"
	"time"

	"trivet/format/mailfile"
	"trivet/internal/base/memory"
	"trivet/internal/mail/emails"
	"trivet/internal/mail/objectid"
	"trivet/internal/mail/submissions"
	"trivet/internal/protocol/jmap"
	"trivet/internal/protocol/jmap/email"
	"trivet/storage"
	"trivet/storage/message"
)

// newEmail is an email that /set, /import or /copy is about to store.
type newEmail struct {
	content  *storage.Content
	labels   emails.Labels
	received jmap.UTCDate // zero: now
}

// source makes a new email from a client's object.
type source func(context.Context, jmap.Object) (newEmail, error)

// creator stores an email for a client's object. With [emails.ErrExists] it returns the equal one.
type creator func(context.Context, jmap.Object) (*emails.Email, error)

// createAll stores an email for each object, and reports whether the call may go on.
func (w writer) createAll(ctx context.Context, objects map[string]jmap.Object, create creator) bool {
	free := memory.Scope(ctx)
	for _, name := range jmap.SortedKeys(objects) {
		e, err := w.earlier(ctx, name)
		if e == nil && err == nil {
			e, err = create(ctx, objects[name])
			free()
		}
		if !w.reportCreation(name, e, err) {
			return false
		}
	}
	return true
}

// earlier returns the email that the same request has created and submitted before, or nil.
func (w writer) earlier(ctx context.Context, creationID string) (*emails.Email, error) {
	key := w.CreationKey(creationID)
	origin := submissions.Origin{EmailCreation: key, Unnamed: jmap.Shared[email.Unnamed](w.Call).Has(key)}
	id, err := w.service.Store.Submissions.EarlierEmail(ctx, w.User.Account.ID, origin)
	return w.editor.View.Email(id), err
}

func (w writer) reportCreation(creationID string, e *emails.Email, err error) bool {
	unsaved := jmap.Shared[unsaved](w.Call)
	switch {
	case err == nil:
		return w.response.Create(creationID, identity(e), nil)
	case errors.Is(err, emails.ErrExists):
		unsaved.equal = append(unsaved.equal, e.ID)
		err = &jmap.Error{Type: "alreadyExists", Description: err.Error(),
			Extra: jmap.Record{"existingId": objectid.Email(e.ID)}}
	default:
		unsaved.failed = true
	}
	return w.response.Create(creationID, nil, translate(err))
}

// storing returns the creator that stores the emails of a source as they are.
func (w writer) storing(from source) creator {
	return func(ctx context.Context, object jmap.Object) (*emails.Email, error) {
		n, err := from(ctx, object)
		if err != nil {
			return nil, err
		}
		defer n.content.Close()
		return w.add(ctx, n)
	}
}

func (w writer) add(ctx context.Context, n newEmail, replaced ...int64) (*emails.Email, error) {
	if n.received.Time.IsZero() {
		n.received.Time = w.service.Now()
	}
	return w.editor.Add(ctx, n.content, n.labels, n.received.Time, replaced...)
}

func (w writer) blob(ctx context.Context, id string) (email.Blob, error) {
	return w.service.Blobs.Open(ctx, w.User, w.Account, w.ID(id))
}

type importArgs struct {
	jmap.AccountArgs
	IfInState *string                `json:"ifInState"`
	Emails    map[string]jmap.Object `json:"emails"`
}

func importEmails(ctx context.Context, c call, args *importArgs) (any, error) {
	if args.Emails == nil {
		return nil, jmap.InvalidArguments("emails is missing")
	}
	if err := (&jmap.SetArgs{Create: args.Emails}).Normalize(); err != nil {
		return nil, err
	}
	r, err := c.writeEmails(ctx, args.IfInState, func(w writer) { w.createAll(ctx, args.Emails, w.storing(w.fromBlob)) })
	if err != nil {
		return nil, err
	}
	return r.Creations(), nil
}

// fromBlob is the source of Email/import.
func (w writer) fromBlob(ctx context.Context, object jmap.Object) (n newEmail, err error) {
	var id string
	n.labels, err = w.decodeLabels(object, n.labels, jmap.Record{"blobId": &id, "receivedAt": &n.received})
	if err != nil {
		return n, err
	}
	defer memory.Scope(ctx)()
	raw, err := w.readMessage(ctx, id)
	if err != nil {
		return n, err
	}
	if n.content, err = w.service.Store.Prepare(ctx, bytes.NewReader(raw)); err == nil && n.received.Time.IsZero() {
		trace, _ := message.FindHeader(n.content.Header(), "Received")
		n.received.Time, _ = message.ParseDate(trace[strings.LastIndexByte(trace, ';')+1:])
	}
	return n, err
}

// readMessage returns a blob that is a message. It converts the line ends of a Unix file.
func (w writer) readMessage(ctx context.Context, id string) ([]byte, error) {
	blob, err := w.blob(ctx, id)
	if err != nil {
		return nil, err
	}
	r, err := blob.Open()
	if err != nil {
		return nil, err
	}
	defer r.Close()
	if err := memory.Reserve(ctx, 3*blob.Size); err != nil {
		return nil, err
	}
	raw := make([]byte, blob.Size)
	if _, err := io.ReadFull(r, raw); err != nil {
		return nil, err
	}
	if first, _, _ := bytes.Cut(raw, []byte("\n")); !bytes.HasSuffix(first, []byte("\r")) {
		raw = mailfile.CRLF(raw)
	}
	_, err = email.Scan(id, io.NewSectionReader(bytes.NewReader(raw), 0, int64(len(raw))))
	return raw, err
}

func copyEmails(ctx context.Context, c call, args *jmap.CopyArgs) (any, error) {
	from, err := c.service.Mail.For(c.User.Account).Emails(ctx, args.From)
	if err != nil {
		return nil, err
	}
	if args.IfFromInState != nil && *args.IfFromInState != from.State(emails.Emails) {
		return nil, jmap.ErrStateMismatch
	}
	r, err := c.writeEmails(ctx, args.IfInState, func(w writer) {
		w.createAll(ctx, args.Create, w.storing(w.fromView(from)))
	})
	if err != nil {
		return nil, err
	}
	return args.Respond(c.Call, r, "Email/set")
}

// fromView returns the source of Email/copy.
func (w writer) fromView(from *emails.View) source {
	return func(ctx context.Context, object jmap.Object) (n newEmail, err error) {
		var id string
		if jmap.Unmarshal(object["id"], &id) != nil {
			return n, jmap.InvalidProperties("the id of the original is missing", "id")
		}
		e := from.Email(objectid.ParseEmail(w.ID(id)))
		if e == nil {
			return n, jmap.ErrNotFound
		}
		w.editor.Spell(from.Spellings(e)...)
		n.labels.Keywords, n.received.Time = e.Keywords(), time.Unix(e.Received, 0)
		n.labels, err = w.decodeLabels(object, n.labels, jmap.Record{"id": &id, "receivedAt": &n.received})
		if err != nil {
			return n, err
		}
		body, err := from.Open(ctx, e)
		if err != nil {
			return n, err
		}
		defer body.Close()
		n.content, err = w.service.Store.Prepare(ctx, io.NewSectionReader(body, 0, body.Size()))
		return n, err
	}
}
