package assistant

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"trivet/internal/base/textutil"
	"trivet/storage"
)

type attachmentInput struct {
	ID       string `json:"id" jsonschema:"the id of the message"`
	Position uint32 `json:"position" jsonschema:"the place of the file among the message's attachments, from 1"`
	Offset   uint32 `json:"offset,omitempty" jsonschema:"the number of bytes to skip"`
}

type attachmentText struct {
	Name string `json:"name"`
	Text string `json:"text"`
	Extent
}

func (c *caller) readAttachment(ctx context.Context, in attachmentInput) (attachmentText, error) {
	out := attachmentText{Extent: Extent{URL: c.webmailURL(in.ID)}}
	session, err := c.open(ctx, storage.MailDatabase)
	if err != nil {
		return out, err
	}
	defer session.Close()

	ref, err := c.ownMessage(ctx, in.ID)
	if err != nil {
		return out, err
	}
	rows, err := selectRows(ctx, session, "SELECT name, type, readable FROM attachment"+ofMessage+" AND position = $3",
		ref.Mailbox, int64(ref.UID), int64(in.Position))
	if err != nil {
		return out, err
	}
	if len(rows) == 0 {
		return out, errors.New("the message has no attachment at that position; the view mail.attachment lists them")
	}

	out.Name = out.shorten(rows[0][0], maxLabel)
	text, _ := rows[0][2].(string)
	switch {
	case text == "":
		return out, fmt.Errorf("no text can be read from %q (%s); the user can open it at %s", out.Name, rows[0][1], out.URL)
	case int(in.Offset) >= len(text):
		return out, fmt.Errorf("give an offset below %d, the length of the text", len(text))
	}

	part := textutil.Truncate(text[in.Offset:], maxValue)
	if next := int(in.Offset) + len(part); next < len(text) {
		out.cut("The text has %d bytes; go on with offset %d.", len(text), next)
	}
	out.Text = strings.ToValidUTF8(part, "")
	return out, nil
}
