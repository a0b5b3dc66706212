package sql

import (
	"context"
	"io"
	"slices"
	"strings"
	"unicode/utf8"

	"zombiezen.com/go/sqlite"

	"trivet/internal/mail/filter"
	"trivet/internal/mail/readable"
	"trivet/internal/storage/summary"
	"trivet/storage/database"
	"trivet/storage/engine"
	"trivet/storage/mailbox"
	"trivet/storage/message"
)

// viewedMailbox is a mailbox that a viewer may look into.
type viewedMailbox struct {
	id, owner        int64
	messages, unseen int64
	name, account    string
	use              mailbox.SpecialUse
}

// mailboxes lists the mailboxes that a query is about, without the empty ones.
func (v *viewer) mailboxes(ctx context.Context, q viewQuery) (found []viewedMailbox, err error) {
	id, oneID := q.number("mailbox_id")
	name, oneName := q.text("mailbox")
	address, oneAddress := q.text("account")

	which := "m.id > ?1"
	key := any(0)
	switch {
	case oneID:
		which = "m.id = ?1"
		key = id
	case oneAddress && v.seesAll:
		which = "a.address = ?1"
		key = address
	}

	from, args := v.readable()
	v.work.overhead += readCost
	err = v.store.engine.Read(ctx, func(c *engine.Conn) error {
		return c.Rows("SELECT m.id, a.id, m.messages, m.unseen, m.name, a.address, m.special_use FROM "+
			from+" JOIN account a ON a.id = m.account_id WHERE "+which+" ORDER BY m.id LIMIT ?2",
			func(st *sqlite.Stmt) bool {
				m := viewedMailbox{st.ColumnInt64(0), st.ColumnInt64(1), st.ColumnInt64(2),
					st.ColumnInt64(3), st.ColumnText(4), st.ColumnText(5), mailbox.SpecialUse(st.ColumnText(6))}
				v.work.overhead++
				if m.messages > 0 && (!oneName || m.name == name) &&
					(!oneAddress || m.account == address) {
					found = append(found, m)
				}
				return true
			}, append([]any{key, -1}, args...)...)
	})

	return found, engine.ReadError("list mailboxes", err)
}

// viewedItem is a message in a mailbox. What was read of it is parsed on first use.
type viewedItem struct {
	*mailbox.Item
	v      *viewer
	in     *viewedMailbox
	parsed *message.Envelope
	from   *summary.Author
	root   *message.Part

	// See [accountMail.adopt].
	of     *accountMail
	copies []messageCopy // nil if it is the only one
}

// showsVerdict reports whether the viewer may see the spam verdict. It reveals the owner's habits, which
// the right to read does not cover.
func (it *viewedItem) showsVerdict() bool { return it.v.seesAll || it.in.owner == it.v.id }

// envelope returns the parsed envelope. The item must have mailbox.FieldEnvelope.
func (it *viewedItem) envelope() (_ *message.Envelope, err error) {
	if it.parsed != nil {
		return it.parsed, nil
	}

	structure := it.Structure
	if len(structure) == 0 && !utf8.Valid(it.Envelope) { // it has the charset of raw headers
		items, err := it.v.store.mailboxes.Items(context.Background(), it.in.id,
			[]mailbox.Range{{First: it.UID, Last: it.UID}}, mailbox.FieldStructure, 1)
		if err != nil {
			return nil, err
		}
		if len(items) > 0 {
			structure = items[0].Structure
		}
	}

	it.parsed, err = message.ReadEnvelope(it.Envelope, structure)
	return it.parsed, err
}

// author returns the From field. The item must have mailbox.FieldEnvelope, or be a summary.
func (it *viewedItem) author() (*summary.Author, error) {
	if it.from == nil {
		e, err := it.envelope()
		if err != nil {
			return nil, err
		}
		it.from = summary.NewAuthor(e.From)
	}
	return it.from, nil
}

// structure returns the MIME structure. The item must have mailbox.FieldStructure.
func (it *viewedItem) structure() (_ *message.Part, err error) {
	if it.root == nil {
		it.root, err = message.ReadStructure(it.Structure)
	}
	return it.root, err
}

// attachments returns the attached parts. The item must have mailbox.FieldStructure.
func (it *viewedItem) attachments() (files []*message.Part, _ error) {
	root, err := it.structure()
	if err != nil {
		return nil, err
	}

	root.Walk(func(p *message.Part) bool {
		if p.Attachment() {
			files = append(files, p)
		}
		return true
	})
	return files, nil
}

// withBody calls read with the content and the structure, unless the message has been deleted.
func (it *viewedItem) withBody(read func(*engine.Body, *message.Part) error) error {
	root, err := it.structure()
	if err != nil {
		return err
	}

	it.v.work.overhead += bodyCost
	body, err := it.v.store.engine.OpenBody(context.Background(), it.MessageID)
	if err != nil {
		return exceptNotFound(err)
	}
	defer body.Close()
	return read(body, root)
}

func (it *viewedItem) header() (header []byte, _ error) {
	err := it.withBody(func(body *engine.Body, root *message.Part) (err error) {
		header, err = filter.ReadHeader(body, root)
		return err
	})
	return header, err
}

func exceptNotFound(err error) error {
	if err != nil && engine.KindOf(err) == engine.KindNotFound {
		return nil
	}
	return err
}

// viewItemColumns lists the leading columns of every view of messages.
var viewItemColumns = []viewColumn{
	{"account", kindText, 0.1, "address of the account that holds the message"},
	{"mailbox_id", kindInteger, 0.01, "mailbox.id"},
	{"mailbox", kindText, 0.02, "name of the mailbox"},
	{"uid", kindInteger, 0.0001, "number of the message in the mailbox, as in IMAP"},
	{"id", kindInteger, 0.000001, "identifier of the content, shared by copies of the message"},
	{"received", kindTime, 0.001, "time of arrival"},
}

// head returns the value of one of the viewItemColumns.
func (it *viewedItem) head(column int) SQLValue {
	switch column {
	case 0:
		return it.in.account
	case 1:
		return it.in.id
	case 2:
		return it.in.name
	case 3:
		return int64(it.UID)
	case 4:
		return it.MessageID
	}
	return timeValue(it.InternalDate)
}

// itemRow is the viewItemColumns and further values. One of type func() (SQLValue, error) is called
// when the value is asked for.
type itemRow struct {
	*viewedItem
	more []any
}

// with returns a row of the message's viewItemColumns, followed by more.
func (it *viewedItem) with(more ...any) row { return itemRow{it, more} }

func (r itemRow) value(column int) (SQLValue, error) {
	if column < len(viewItemColumns) {
		return r.head(column), nil
	}

	value := r.more[column-len(viewItemColumns)]
	if compute, lazy := value.(func() (SQLValue, error)); lazy {
		return compute()
	}
	return value, nil
}

var viewSpamReason = viewTable{name: "spam_reason",
	text: "Reasons for the spam verdicts of messages.",
	columns: append(slices.Clip(viewItemColumns),
		viewColumn{"position", kindInteger, 0, "rank from 1, strongest reason first"},
		viewColumn{"name", kindText, 0, "name of the check"},
		viewColumn{"points", kindReal, 0, "log-odds; positive values indicate spam"},
		viewColumn{"text", kindText, 0, "the detail"}),
	rows: func(v *viewer, ctx context.Context, q viewQuery) (pages, error) {
		return v.items(ctx, q, nil, 0, func(it *viewedItem) (rows []row, _ error) {
			if !it.showsVerdict() {
				return nil, nil
			}

			v.work.overhead += readCost
			verdict, err := v.store.spam.SpamVerdict(ctx, it.MessageID, it.in.owner)
			for i, r := range verdict.Reasons {
				rows = append(rows, it.with(int64(i+1), r.Name, r.Points, orNull(r.Text)))
			}
			return rows, exceptNotFound(err)
		})
	}}

var viewHeader = viewTable{name: "header", text: "Fields of the headers of messages.",
	columns: append(slices.Clip(viewItemColumns),
		viewColumn{"position", kindInteger, 0, "from 1"},
		viewColumn{"name", kindText, 0, "as written in the header"},
		viewColumn{"value", kindText, 0, "unfolded and decoded"}),
	rows: func(v *viewer, ctx context.Context, q viewQuery) (pages, error) {
		return v.items(ctx, q, nil, mailbox.FieldStructure, func(it *viewedItem) (rows []row, _ error) {
			header, err := it.header()
			if err != nil {
				return nil, err
			}

			charset := it.root.BodyCharset()
			for f := range message.Fields(header) {
				rows = append(rows, it.with(int64(len(rows)+1), string(f.Name),
					orNull(message.DecodeHeader(message.DecodeRaw(charset, f.Value())))))
			}
			return rows, nil
		})
	}}

var viewRecipient = viewTable{name: "recipient", text: "Addresses in the headers of messages.",
	columns: append(slices.Clip(viewItemColumns),
		viewColumn{"kind", kindText, 0, "from, sender, reply-to, to, cc or bcc; a missing sender or reply-to repeats from"},
		viewColumn{"position", kindInteger, 0, "position in the header field, from 1"},
		viewColumn{"name", kindText, 0, "decoded"},
		viewColumn{"address", kindText, 0, "in lower case"},
		viewColumn{"domain", kindText, 0, "domain of the address, in lower case"}),
	rows: func(v *viewer, ctx context.Context, q viewQuery) (pages, error) {
		var authors filter.Filter
		kind, oneKind := q.text("kind")
		if address, ok := q.text("address"); ok && kind == "from" {
			authors = literalParts(filter.From, database.OpEqual, address)
		}

		var rows []row
		return v.items(ctx, q, authors, mailbox.FieldEnvelope, func(it *viewedItem) ([]row, error) {
			lists, err := it.addresses()
			rows = rows[:0]
			for field, list := range lists {
				position := int64(0)
				for i := range list {
					if list[i].Kind != message.Mailbox {
						continue
					}

					position++
					var r row // nil for another kind, so that each row keeps its place
					if !oneKind || kind == addressKinds[field] {
						r = recipientRow{it, addressKinds[field], position, &list[i]}
					}
					rows = append(rows, r)
				}
			}
			return rows, err
		})
	}}

// addressKinds names the header fields of addressLists.
var addressKinds = [...]string{"from", "sender", "reply-to", "to", "cc", "bcc"}

type addressLists [len(addressKinds)][]message.Address

// addresses returns the addresses in the header. A summary has only those in From.
func (it *viewedItem) addresses() (addressLists, error) {
	if it.from != nil {
		return addressLists{it.from.From}, nil
	}

	e, err := it.envelope()
	if err != nil {
		return addressLists{}, err
	}
	return addressLists{e.From, e.Sender, e.ReplyTo, e.To, e.Cc, e.Bcc}, nil
}

// recipientRow is a row of the view recipient. It computes only the values that are asked for.
type recipientRow struct {
	*viewedItem
	kind     string
	position int64
	address  *message.Address
}

func (r recipientRow) value(column int) (SQLValue, error) {
	switch column - len(viewItemColumns) {
	case 0:
		return r.kind, nil
	case 1:
		return r.position, nil
	case 2:
		return orNull(message.DecodeHeader(r.address.Name)), nil
	case 3:
		return orNull(r.address.Addr()), nil
	case 4:
		return orNull(strings.ToLower(r.address.Host)), nil
	}
	return r.head(column), nil
}

var viewAttachment = viewTable{name: "attachment", text: "Files in messages.",
	columns: append(slices.Clip(viewItemColumns),
		viewColumn{"position", kindInteger, 0, "from 1"},
		viewColumn{"name", kindText, 0, "file name"},
		viewColumn{"type", kindText, 0, "as application/pdf"},
		viewColumn{"size", kindInteger, 0,
			"encoded size in bytes; base64 adds a third to the file's size"},
		viewColumn{"disposition", kindText, 0, "attachment or inline"},
		viewColumn{"content_id", kindText, 0, "Content-ID, by which the message body refers to the file"},
		viewColumn{"readable", kindText, 0, "the text of a text file, message or office document; NULL for others, such as PDF"}),
	rows: func(v *viewer, ctx context.Context, q viewQuery) (pages, error) {
		return v.items(ctx, q, nil, mailbox.FieldStructure, func(it *viewedItem) (rows []row, _ error) {
			files, err := it.attachments()
			for i, p := range files {
				rows = append(rows, it.with(int64(i+1), orNull(message.DecodeHeader(p.Filename())),
					p.Type+"/"+p.Subtype, p.BodySize, orNull(p.Disposition), orNull(p.ID),
					func() (SQLValue, error) { return it.fileText(p) }))
			}
			return rows, err
		})
	}}

// MaxViewBody bounds the text of one message in the view body, in bytes.
const MaxViewBody = 1 << 20

var viewBody = viewTable{name: "body", text: "The text of messages.",
	columns: append(slices.Clip(viewItemColumns),
		viewColumn{"text", kindText, 0,
			"the plain parts, or else the HTML without tags; prefer readable"},
		viewColumn{"readable", kindText, 0,
			"the text that the webmail shows, with the targets of links and notes on what is left out"}),
	rows: func(v *viewer, ctx context.Context, q viewQuery) (pages, error) {
		return v.items(ctx, q, nil, mailbox.FieldStructure, func(it *viewedItem) ([]row, error) {
			return []row{it.with(it.text, it.readableText)}, nil
		})
	}}

// text returns the text of a message, or NULL if it has been deleted.
func (it *viewedItem) text() (text SQLValue, _ error) {
	err := it.withBody(func(body *engine.Body, root *message.Part) (err error) {
		text, err = bodyText(body, root)
		return err
	})
	return text, err
}

// readableText returns the text that a reader sees, or NULL if the message has been deleted.
func (it *viewedItem) readableText() (text SQLValue, _ error) {
	err := it.withBody(func(body *engine.Body, root *message.Part) (err error) {
		text, err = readable.Text(body, root)
		return err
	})
	return text, err
}

// fileText returns the text of an attachment, or NULL if it has none.
func (it *viewedItem) fileText(p *message.Part) (SQLValue, error) {
	var text string
	err := it.withBody(func(body *engine.Body, _ *message.Part) (err error) {
		text, err = readable.FileText(body, p)
		return err
	})
	return orNull(text), err
}

// bodyText returns the plain parts of a message, or its HTML when there are none.
func bodyText(body *engine.Body, root *message.Part) (_ string, err error) {
	for _, subtype := range []string{"plain", "html"} {
		var b strings.Builder
		root.Walk(func(p *message.Part) bool {
			if err == nil && p.Type == "text" && p.Subtype == subtype && !p.Attachment() {
				var text string
				if text, err = partText(body, p, MaxViewBody-b.Len()); err == nil {
					b.WriteString(text)
				}
			}
			return err == nil && b.Len() < MaxViewBody
		})
		if err != nil || b.Len() > 0 {
			return strings.ToValidUTF8(b.String(), "\ufffd"), err
		}
	}
	return "", nil
}

// partText decodes at most limit bytes of a part of text.
func partText(body *engine.Body, p *message.Part, limit int) (string, error) {
	in := message.DecodeText(p, io.NewSectionReader(body, p.BodyOffset, p.BodySize))
	if p.Subtype == "html" {
		return message.TextFromHTML(in, limit), nil
	}
	text, err := io.ReadAll(io.LimitReader(in, int64(limit)))
	return string(text), err
}

var viewMailbox = viewTable{name: "mailbox",
	text: "The mailboxes that you may read.",
	columns: []viewColumn{
		{"id", kindInteger, 0.001, "stable identifier, unchanged by a rename"},
		{"account", kindText, 0.1, "address of its owner"},
		{"name", kindText, 0, "levels are separated by /"},
		{"special_use", kindText, 0, `as \Sent, if it has one`},
		{"messages", kindInteger, 0, "in it"},
		{"unseen", kindInteger, 0, "number of unread messages"},
		{"bytes", kindInteger, 0, "bytes of its messages"},
		{"uidvalidity", kindInteger, 0, "IMAP UIDVALIDITY"},
		{"uidnext", kindInteger, 0, "the next uid"},
		{"highestmodseq", kindInteger, 0, "grows with each change"},
		{"created", kindTime, 0, ""},
		{"shared", kindBoolean, 0, "shared with you by another account"},
		{"granted", kindBoolean, 0, "like shared, but also for an administrator"},
	},
	rows: func(v *viewer, ctx context.Context, q viewQuery) (pages, error) {
		from, _ := v.readable() // its arguments are among those below
		return v.byID(`SELECT m.id, a.address, m.name, m.special_use, m.messages, m.unseen, m.size,
			m.uidvalidity, m.uidnext, m.highestmodseq, m.created, m.account_id,
			?3 NOT IN (0, m.account_id) AND m.id IN (`+grantedMailboxes+`)
			FROM `+from+` JOIN account a ON a.id = m.account_id WHERE m.id > ?1
			ORDER BY m.id LIMIT ?2`, []any{v.id, v.address}, func(st *sqlite.Stmt) viewRow {
			return viewRow{st.ColumnInt64(0), st.ColumnText(1), st.ColumnText(2),
				orNull(st.ColumnText(3)), st.ColumnInt64(4), st.ColumnInt64(5), st.ColumnInt64(6),
				st.ColumnInt64(7), st.ColumnInt64(8), st.ColumnInt64(9),
				millisValue(st.ColumnInt64(10)), !v.seesAll && st.ColumnInt64(11) != v.id, st.ColumnBool(12)}
		}), nil
	}}

var viewAccount = viewTable{name: "account", text: "Accounts, and what they use of their quota.",
	columns: []viewColumn{
		{"id", kindInteger, 0.01, ""},
		{"address", kindText, 0, ""},
		{"name", kindText, 0, "display name"},
		{"admin", kindBoolean, 0, "is an administrator"},
		{"disabled", kindBoolean, 0, "may not log in"},
		{"messages", kindInteger, 0, "number of messages in all mailboxes"},
		{"bytes", kindInteger, 0, "total size of the messages"},
		{"quota_messages", kindInteger, 0, "NULL: any number"},
		{"quota_bytes", kindInteger, 0, "NULL: any number"},
		{"created", kindTime, 0, ""},
	},
	rows: func(v *viewer, ctx context.Context, q viewQuery) (pages, error) {
		quota := func(n int64) any {
			if n == 0 {
				return nil
			}
			return n
		}

		return v.byID(`SELECT id, address, name, admin, disabled, used_messages, used_bytes,
			quota_messages, quota_bytes, created FROM account
			WHERE id > ?1 AND (?3 = 0 OR id = ?3) ORDER BY id LIMIT ?2`, []any{v.owner()},
			func(st *sqlite.Stmt) viewRow {
				return viewRow{st.ColumnInt64(0), st.ColumnText(1), orNull(st.ColumnText(2)),
					st.ColumnBool(3), st.ColumnBool(4), st.ColumnInt64(5), st.ColumnInt64(6),
					quota(st.ColumnInt64(7)), quota(st.ColumnInt64(8)),
					millisValue(st.ColumnInt64(9))}
			}), nil
	}}
