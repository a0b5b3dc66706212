package assistant

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"trivet/internal/mail"
	"trivet/storage"
	"trivet/web/mail/query"
)

type conversationInput struct {
	ID     string `json:"id" jsonschema:"a message's id from search_mail, or mailbox_id || '/' || uid from a mail view"`
	Offset uint32 `json:"offset,omitempty" jsonschema:"the number of messages to skip"`
}

type messageList struct {
	Messages []message `json:"messages"`
	Extent
}

type message struct {
	ID          string `json:"id" jsonschema:"mailbox_id/uid"`
	URL         string `json:"url"`
	Folder      string `json:"folder"`
	Received    string `json:"received"`
	From        string `json:"from" jsonschema:"the address that the sender claims"`
	FromName    string `json:"from_name,omitempty"`
	To          string `json:"to" jsonschema:"To and Cc"`
	Subject     string `json:"subject"`
	Unread      bool   `json:"unread"`
	Attachments string `json:"attachments,omitempty" jsonschema:"file names"`
	Preview     string `json:"preview,omitempty" jsonschema:"in a search, the start of the text"`
	Text        string `json:"text,omitempty" jsonschema:"in a conversation, the column readable of mail.body"`
}

// idFormat is the form of a message's id.
const idFormat = "%d/%d"

func idOf(ref mail.Ref) string { return fmt.Sprintf(idFormat, ref.Mailbox, ref.UID) }

func (c *caller) webmailURL(id string) string { return c.origin + "/mail/b/" + id }

var errNoMessage = errors.New("the user has no such message, or it has been moved; search_mail returns current ids, such as 65536/12")

func (c *caller) readConversation(ctx context.Context, in conversationInput) (messageList, error) {
	out := messageList{[]message{}, Extent{URL: c.webmailURL(in.ID)}}
	session, err := c.open(ctx, storage.MailDatabase)
	if err != nil {
		return out, err
	}
	defer session.Close()

	thread, err := c.threadOf(ctx, in.ID)
	if err != nil {
		return out, err
	}
	if int(in.Offset) >= len(thread) {
		return out, fmt.Errorf("give an offset below %d, the number of messages", len(thread))
	}

	added, err := c.addMessages(ctx, session, &out, thread[in.Offset:], true)
	if next := int(in.Offset) + added; next < len(thread) {
		out.cut("The conversation has %d messages; go on with offset %d.", len(thread), next)
	}
	return out, err
}

// ownMessage parses the id of a message in one of the user's own mailboxes.
func (c *caller) ownMessage(ctx context.Context, id string) (ref mail.Ref, _ error) {
	own, err := c.ownMailboxes(ctx, query.Parse("in:anywhere", time.UTC))
	if err != nil {
		return ref, err
	}

	_, err = fmt.Sscanf(id, idFormat, &ref.Mailbox, &ref.UID)
	if err != nil || idOf(ref) != id || ref.UID == 0 || !slices.Contains(own, ref.Mailbox) {
		return ref, errNoMessage
	}
	return ref, nil
}

// threadOf returns the conversation of one of the user's own messages.
func (c *caller) threadOf(ctx context.Context, id string) ([]mail.Ref, error) {
	ref, err := c.ownMessage(ctx, id)
	if err != nil {
		return nil, err
	}

	threads, err := c.Mail.For(c.account).Threads(ctx, ref)
	if err == nil && len(threads[ref]) == 0 {
		return nil, errNoMessage
	}
	return threads[ref], err
}

const (
	ofMessage  = " WHERE mailbox_id = $1 AND uid = $2"
	summarySQL = "SELECT mailbox, received, from_address, from_name, recipients, subject, seen, " +
		"(SELECT string_agg(coalesce(name, type), ', ') FROM attachment" + ofMessage + "), "
	previewSQL = summarySQL + "preview, NULL FROM message" + ofMessage
	textSQL    = summarySQL + "NULL, (SELECT readable FROM body" + ofMessage + ") FROM message" + ofMessage
)

// addMessages adds messages while they fit, and returns how many of refs it has passed. The first
// is always added, so that paging advances.
func (c *caller) addMessages(
	ctx context.Context, session storage.SQLSession, out *messageList, refs []mail.Ref, withText bool,
) (int, error) {
	sql := previewSQL
	if withText {
		sql = textSQL
	}

	for i, ref := range refs {
		rows, err := selectRows(ctx, session, sql, ref.Mailbox, int64(ref.UID))
		if err != nil {
			return i, err
		}
		if len(rows) == 0 { // deleted meanwhile
			continue
		}

		m := out.scan(rows[0])
		m.ID = idOf(ref)
		m.URL = c.webmailURL(m.ID)
		if !out.fits(m) && i > 0 {
			return i, nil
		}
		out.Messages = append(out.Messages, m)
	}
	return len(refs), nil
}

func (l *messageList) scan(row []any) message {
	label := func(i int) string { return l.shorten(row[i], maxLabel) }
	return message{Folder: label(0), Received: label(1), From: label(2), FromName: label(3), To: label(4), Subject: label(5),
		Unread: row[6] == false, Attachments: label(7), Preview: l.shorten(row[8], maxValue), Text: l.shorten(row[9], maxValue)}
}
