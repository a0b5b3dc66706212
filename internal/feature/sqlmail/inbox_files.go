package sqlmail

import (
	"cmp"
	"context"
	"slices"

	"trivet/internal/base/textutil"
	"trivet/internal/mail/inbound"
	"trivet/storage"
)

// stateTooLarge is the SQLSTATE for a value, a row or a transaction that exceeds its limit.
const stateTooLarge = "54000"

// omittedParameter marks a file in a table from before feature level 12, which lacks the column omitted.
// Adding that would break statements with SELECT *.
const omittedParameter = "; omitted=true"

// minShrink is the size below which a message cannot be the reason for stateTooLarge.
const minShrink = 64 << 10

// inboxRow is a message on its way into mail_inbox.
type inboxRow struct {
	*inbound.Message
	answers storage.SQLValue // outbox_id
	omitted map[int]bool     // by the index of an attachment
	cut     bool             // the texts are incomplete
}

// shrink leaves out the largest files, or halves the texts if those are larger. It reports false if
// the message is small already.
func (m *inboxRow) shrink() bool {
	texts := len(m.Text) + len(m.ReplyText) + len(m.HTML)
	files := 0
	for _, file := range m.Attachments {
		files += len(file.Content)
	}
	switch {
	case texts+files < minShrink:
		return false
	case files > texts:
		m.omitLargest(files / 4)
	default:
		m.cutTexts(max(len(m.Text), len(m.ReplyText), len(m.HTML)) / 2)
	}
	return true
}

// omitLargest leaves out files until some bytes are saved.
func (m *inboxRow) omitLargest(bytes int) {
	order := make([]int, len(m.Attachments))
	for i := range order {
		order[i] = i
	}
	slices.SortStableFunc(order, func(a, b int) int {
		return cmp.Compare(len(m.Attachments[b].Content), len(m.Attachments[a].Content))
	})
	for ; bytes > 0; order = order[1:] {
		file := &m.Attachments[order[0]]
		bytes -= len(file.Content)
		file.Content = []byte{}
		m.omitted[order[0]] = true
	}
}

// cutTexts truncates the texts. An omitted attachment without a name stands for the rest.
func (m *inboxRow) cutTexts(size int) {
	for _, text := range []*string{&m.Text, &m.ReplyText, &m.HTML} {
		*text = textutil.Truncate(*text, size)
	}
	if !m.cut {
		m.cut = true
		m.omitted[len(m.Attachments)] = true
		m.Attachments = append(m.Attachments, inbound.Attachment{ContentType: "text/plain", Content: []byte{}})
	}
}

// attachmentSteps returns the statements that insert the files of the row with an id.
func (s session) attachmentSteps(ctx context.Context, id int64, m *inboxRow) (steps []storage.SQLStatement, err error) {
	if len(m.omitted) > 0 {
		_, err = s.query(ctx, "SELECT omitted FROM mail_inbox_attachment LIMIT 0")
	}
	lacksColumn := refused(err)
	if err != nil && !lacksColumn {
		return nil, err
	}

	for i, file := range m.Attachments {
		if m.omitted[i] && lacksColumn {
			file.ContentType += omittedParameter
		}

		columns := "inbox_id, number, filename, content_type, content_id, content"
		values := []storage.SQLValue{id, int64(i + 1), file.Filename, file.ContentType, orNull(file.ContentID), file.Content}
		if m.omitted[i] && !lacksColumn {
			columns += ", omitted"
			values = append(values, true)
		}

		steps = append(steps, statement("INSERT INTO mail_inbox_attachment ("+columns+") VALUES "+
			placeholders(len(values)), values...))
	}
	return steps, nil
}
