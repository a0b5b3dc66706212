package sql

import (
	"context"
	"slices"
	"strings"

	"trivet/storage/mailbox"
	"trivet/storage/message"
)

var viewMessage = viewTable{name: "message",
	text: "Messages, with one row for each mailbox that holds a copy.", columns: afterItemColumns(messageColumns),
	rows: func(v *viewer, ctx context.Context, q viewQuery) (pages, error) {
		if q.Sorted {
			return v.senders(ctx, q)
		}
		if q.needsOnly(countedColumns) {
			return v.rowsFromCounters(ctx, q)
		}

		one := make([]row, 1)
		return v.items(ctx, q, q.textFilter(), q.neededFields(messageColumns), func(it *viewedItem) ([]row, error) {
			one[0] = messageRow{it}
			return one, nil
		})
	}}

// messageRow is a row of the view message. It computes only the values that are asked for.
type messageRow struct{ *viewedItem }

func (r messageRow) value(column int) (SQLValue, error) {
	if column < len(viewItemColumns) {
		return r.head(column), nil
	}
	return messageColumns[column-len(viewItemColumns)].value(r.viewedItem)
}

// messageColumn is a column of the view message, with the fields of an item that its value needs.
type messageColumn struct {
	viewColumn
	fields mailbox.Fields
	value  func(*viewedItem) (SQLValue, error)
}

// neededFields returns the fields of an item from which a query's columns are computed.
func (q viewQuery) neededFields(columns []messageColumn) (fields mailbox.Fields) {
	for _, c := range columns {
		if q.needs(c.name) {
			fields |= c.fields
		}
	}
	return fields
}

func afterItemColumns(columns []messageColumn) []viewColumn {
	all := slices.Clone(viewItemColumns)
	for _, c := range columns {
		all = append(all, c.viewColumn)
	}
	return all
}

// messageColumns follow the viewItemColumns.
var messageColumns = []messageColumn{
	envelopeColumn("subject", "decoded", func(e *message.Envelope) SQLValue {
		if e.Has&message.HasSubject == 0 {
			return nil
		}
		return strings.ToValidUTF8(message.DecodeHeader(e.Subject), "\ufffd")
	}),
	authorColumn("from_name", "decoded name of the first From address",
		func(a message.Address) string { return message.DecodeHeader(a.Name) }),
	authorColumn("from_address", "the first From address, in lower case", message.Address.Addr),
	envelopeColumn("recipients", "addresses in To and Cc, separated by commas, in lower case",
		func(e *message.Envelope) SQLValue { return orNull(addressTexts(e.To, e.Cc)) }),
	itemColumn(viewColumn{"sent", kindTime, 0, "time in the Date header field"},
		mailbox.FieldSentDate, func(it *mailbox.Item) SQLValue { return timeValue(it.SentDate) }),
	itemColumn(viewColumn{"saved", kindTime, 0, "when the message was added to this mailbox"}, 0,
		func(it *mailbox.Item) SQLValue { return timeValue(it.SaveDate) }),
	itemColumn(viewColumn{"size", kindInteger, 0, "bytes"}, 0,
		func(it *mailbox.Item) SQLValue { return it.Size }),
	flagColumn("seen", "has been read", mailbox.FlagSeen),
	flagColumn("answered", "has been answered", mailbox.FlagAnswered),
	flagColumn("flagged", "is marked as important", mailbox.FlagFlagged),
	flagColumn("draft", "is a draft", mailbox.FlagDraft),
	flagColumn("deleted", "is marked as deleted", mailbox.FlagDeleted),
	itemColumn(viewColumn{"keywords", kindText, 0, "other flags, separated by spaces"}, 0,
		func(it *mailbox.Item) SQLValue { return it.Keywords }),
	envelopeColumn("message_id", "the Message-ID field, with its angle brackets",
		func(e *message.Envelope) SQLValue { return orNull(e.MessageID) }),
	envelopeColumn("in_reply_to", "the In-Reply-To field",
		func(e *message.Envelope) SQLValue { return orNull(e.InReplyTo) }),
	itemColumn(viewColumn{"thread", kindText, 0, "message id that names the conversation"},
		mailbox.FieldThreadID, func(it *mailbox.Item) SQLValue { return orNull(it.Thread.Root) }),
	{viewColumn{"attachments", kindInteger, 0, "number of attachments"}, mailbox.FieldStructure,
		func(it *viewedItem) (SQLValue, error) {
			files, err := it.attachments()
			return int64(len(files)), err
		}},
	itemColumn(viewColumn{"preview", kindText, 0, "the beginning of the text"},
		mailbox.FieldPreview, func(it *mailbox.Item) SQLValue { return it.Preview }),
	{viewColumn{"verdict", kindText, 0,
		"sender authentication results, from the first Authentication-Results field"},
		mailbox.FieldStructure, (*viewedItem).verdict},
	{viewColumn{"spam", kindReal, 0, "spam probability at delivery; NULL if " +
		"the message was not checked, or the mailbox is shared"}, 0, (*viewedItem).spam},
}

func itemColumn(c viewColumn, fields mailbox.Fields, value func(*mailbox.Item) SQLValue) messageColumn {
	return messageColumn{c, fields, func(it *viewedItem) (SQLValue, error) { return value(it.Item), nil }}
}

func flagColumn(name, text string, flag mailbox.Flags) messageColumn {
	return itemColumn(viewColumn{name, kindBoolean, 0, text}, 0,
		func(it *mailbox.Item) SQLValue { return it.Flags&flag != 0 })
}

func envelopeColumn(name, text string, value func(*message.Envelope) SQLValue) messageColumn {
	return messageColumn{viewColumn{name, kindText, 0, text}, mailbox.FieldEnvelope,
		func(it *viewedItem) (SQLValue, error) {
			e, err := it.envelope()
			if err != nil {
				return nil, err
			}
			return value(e), nil
		}}
}

// authorColumn returns a column with a part of the first address in From.
func authorColumn(name, text string, part func(message.Address) string) messageColumn {
	return messageColumn{viewColumn{name, kindText, 0, text}, mailbox.FieldEnvelope,
		func(it *viewedItem) (SQLValue, error) {
			lists, err := it.addresses()
			if from := lists[0]; len(from) > 0 {
				return orNull(part(from[0])), nil
			}
			return nil, err
		}}
}

func addressTexts(lists ...[]message.Address) string {
	var all []string
	for _, list := range lists {
		for _, a := range list {
			if text := a.Addr(); text != "" {
				all = append(all, text)
			}
		}
	}
	return strings.Join(all, ", ")
}

// verdict returns the first Authentication-Results field, or NULL. It is not the spam verdict.
func (it *viewedItem) verdict() (SQLValue, error) {
	header, err := it.header()
	value, _ := message.FindHeader(header, "Authentication-Results")
	return orNull(value), err
}

// spam returns the spam probability, or NULL if there is none or the viewer may not see it.
func (it *viewedItem) spam() (SQLValue, error) {
	if !it.showsVerdict() {
		return nil, nil
	}

	it.v.work.overhead += readCost
	verdict, err := it.v.store.spam.SpamVerdict(context.Background(), it.MessageID, it.in.owner)
	if err != nil {
		return nil, exceptNotFound(err)
	}
	return verdict.Probability, nil
}
