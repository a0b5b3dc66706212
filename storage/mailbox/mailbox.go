package mailbox

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"
	"zombiezen.com/go/sqlite"

	"trivet/internal/base/unicode15"
	"trivet/internal/mail/mailindex/changelog"
	"trivet/internal/mail/mailindex/thread"
	"trivet/storage/engine"
)

// Limits of mailboxes.
const (
	MaxMailboxName   = 1000   // bytes, UTF-8
	MaxMailboxLevels = 20     // levels of hierarchy
	MaxMailboxes     = 10_000 // per account
)

// CanonicalMailbox returns the form of a mailbox name that is stored: NFC, and INBOX in capitals,
// whatever its case, also as the first level of a name.
func CanonicalMailbox(name string) (string, error) {
	op := "mailbox " + engine.Quote(name)
	if !utf8.ValidString(name) {
		return "", engine.Fail(op, engine.KindInvalid, "the name is not valid UTF-8")
	}
	name = unicode15.Normalize(norm.NFC, strings.TrimSuffix(name, Delimiter))
	if name == "" || len(name) > MaxMailboxName {
		return "",
			engine.Fail(op, engine.KindInvalid,
				fmt.Sprintf("a folder name must have 1 to %d bytes", MaxMailboxName))
	}
	if strings.ContainsFunc(name, func(r rune) bool {
		return unicode.IsControl(r) || r == '%' || r == '*' || r == '\u2028' || r == '\u2029'
	}) {
		return "",
			engine.Fail(op, engine.KindInvalid, "a folder name must not contain control characters, % or *")
	}
	levels := strings.Split(name, Delimiter)
	if len(levels) > MaxMailboxLevels {
		return "",
			engine.Fail(op, engine.KindInvalid,
				fmt.Sprintf("a folder name can have at most %d levels", MaxMailboxLevels))
	}
	for _, l := range levels {
		if l == "" {
			return "", engine.Fail(op, engine.KindInvalid, "a folder name must not have an empty level")
		}
	}
	if strings.EqualFold(levels[0], Inbox) {
		name = Inbox + name[len(Inbox):]
	}
	return name, nil
}

const mailboxColumns = `id, account_id, name, uidvalidity, uidnext, highestmodseq, ` +
	`special_use, messages, unseen, deleted, size, created, recent_uid`

// mailboxColumnCount is the number of mailboxColumns.
const mailboxColumnCount = 13

func scanMailbox(st *sqlite.Stmt) Mailbox {
	return Mailbox{
		ID: st.ColumnInt64(0), AccountID: st.ColumnInt64(1), Name: st.ColumnText(2),
		UIDValidity: uint32(st.ColumnInt64(3)), UIDNext: uint32(st.ColumnInt64(4)),
		HighestModSeq: uint64(st.ColumnInt64(5)),
		SpecialUse:    SpecialUse(st.ColumnText(6)), Messages: uint32(st.ColumnInt64(7)),
		Unseen:  uint32(st.ColumnInt64(8)),
		Deleted: uint32(st.ColumnInt64(9)), Size: st.ColumnInt64(10),
		Created:   engine.Millis(st.ColumnInt64(11)),
		RecentUID: uint32(st.ColumnInt64(12)),
	}
}

// Mailboxes lists the mailboxes of an account by name.
func (s *Store) Mailboxes(ctx context.Context, account int64) ([]Mailbox, error) {
	return engine.List(ctx, s.engine,
		"SELECT "+mailboxColumns+" FROM mailbox WHERE account_id = ? ORDER BY name",
		scanMailbox, account)
}

// Mailbox returns a mailbox by its name, or KindNotFound.
func (s *Store) Mailbox(ctx context.Context, account int64, name string) (Mailbox, error) {
	name, err := CanonicalMailbox(name)
	if err != nil {
		return Mailbox{}, err
	}
	var m Mailbox
	err = s.engine.Read(ctx, func(c *engine.Conn) error {
		found, err := c.Row("SELECT "+
			mailboxColumns+" FROM mailbox WHERE account_id = ? AND name = ?",
			func(st *sqlite.Stmt) { m = scanMailbox(st) }, account, name)
		if err == nil && !found {
			err = engine.Fail("find mailbox "+engine.Quote(name), engine.KindNotFound, "")
		}
		return err
	})
	return m, engine.ReadError("find mailbox", err)
}

// MailboxByID returns a mailbox by its id, or KindNotFound.
func (s *Store) MailboxByID(ctx context.Context, id int64) (Mailbox, error) {
	var m Mailbox
	err := s.engine.Read(ctx, func(c *engine.Conn) (err error) {
		m, err = ReadMailbox(c, id)
		return err
	})
	return m, engine.ReadError("find mailbox", err)
}

// ReadMailbox reads a mailbox by its id, or fails with KindNotFound.
func ReadMailbox(c *engine.Conn, id int64) (Mailbox, error) {
	var m Mailbox
	found, err := c.Row("SELECT "+mailboxColumns+" FROM mailbox WHERE id = ?",
		func(st *sqlite.Stmt) { m = scanMailbox(st) }, id)
	if err == nil && !found {
		err = engine.Fail("find mailbox", engine.KindNotFound, "the mailbox was deleted")
	}
	return m, err
}

// Subscriptions lists the names an account is subscribed to, sorted. A name stays subscribed when
// its mailbox is deleted (RFC 9051 section 6.3.7).
func (s *Store) Subscriptions(ctx context.Context, account int64) ([]string, error) {
	return engine.List(ctx, s.engine, "SELECT name FROM subscription WHERE account_id = ? ORDER BY name",
		engine.FirstText, account)
}

type (
	mailboxName struct {
		Account int64      `cbor:"1,keyasint"`
		Name    string     `cbor:"2,keyasint"`
		Use     SpecialUse `cbor:"3,keyasint,omitempty"`
	}
	renameMailbox struct {
		Account int64  `cbor:"1,keyasint"`
		From    string `cbor:"2,keyasint"`
		To      string `cbor:"3,keyasint"`
	}
	subscribe struct {
		Account int64  `cbor:"1,keyasint"`
		Name    string `cbor:"2,keyasint"`
		On      bool   `cbor:"3,keyasint"`
	}
)

// CreateMailbox creates a mailbox and any missing parents. It fails with KindExists if the name or
// the special use is taken.
func (s *Store) CreateMailbox(
	ctx context.Context, account int64, name string, use SpecialUse,
) (Mailbox, error) {
	name, err := CanonicalMailbox(name)
	if err != nil {
		return Mailbox{}, err
	}
	if err := s.engine.Decide(ctx, kindCreateMailbox, mailboxName{account, name, use}); err != nil {
		return Mailbox{}, err
	}
	return s.Mailbox(ctx, account, name)
}

// DeleteMailbox deletes a mailbox and its messages, but not its children (RFC 9051 section 6.3.5).
// It fails with KindInvalid for INBOX.
func (s *Store) DeleteMailbox(ctx context.Context, account int64, name string) error {
	name, err := CanonicalMailbox(name)
	if err != nil {
		return err
	}
	return s.engine.Decide(ctx, kindDeleteMailbox, mailboxName{Account: account, Name: name})
}

// RenameMailbox renames a mailbox and all below it. Renaming INBOX moves its messages to a new
// mailbox and leaves INBOX empty (RFC 9051 section 6.3.6).
func (s *Store) RenameMailbox(ctx context.Context, account int64, from, to string) error {
	from, err := CanonicalMailbox(from)
	if err != nil {
		return err
	}
	if to, err = CanonicalMailbox(to); err != nil {
		return err
	}
	return s.engine.Decide(ctx, kindRenameMailbox, renameMailbox{account, from, to})
}

// Subscribe adds a name to the subscriptions, or takes it out.
func (s *Store) Subscribe(ctx context.Context, account int64, name string, on bool) error {
	name, err := CanonicalMailbox(name)
	if err != nil {
		return err
	}
	return s.engine.Decide(ctx, kindSubscribe, subscribe{account, name, on})
}

// mailboxID returns the ID of an account's mailbox, or an error of KindNotFound.
func mailboxID(t *engine.Tx, op string, account int64, name string) (int64, error) {
	var id int64
	found, err := t.DB.Row("SELECT id FROM mailbox WHERE account_id = ? AND name = ?",
		func(st *sqlite.Stmt) { id = st.ColumnInt64(0) }, account, name)
	if err == nil && !found {
		err = engine.Fail(op, engine.KindNotFound, "there is no such folder")
	}
	return id, err
}

// createMailbox adds one mailbox. UIDVALIDITY is the time in seconds, raised if necessary above the
// account's last value, so that no name gets the same value twice (RFC 9051 section 2.3.1.1).
func createMailbox(t *engine.Tx, account int64, name string, use SpecialUse) (int64, error) {
	var validity int64
	found, err := t.DB.Row(`UPDATE account SET uidvalidity = max(uidvalidity + iif(uidvalidity > ?1 + 60, ?3, 1), ?1) WHERE id = ?2
		RETURNING uidvalidity`,
		func(st *sqlite.Stmt) { validity = st.ColumnInt64(0) }, t.At/1000, account, validityStep(t))
	if err != nil {
		return 0, err
	}
	if !found {
		return 0, engine.Fail("create mailbox "+engine.Quote(name), engine.KindNotFound,
			"there is no such account")
	}
	id := t.NewID()
	_, err = t.DB.Exec(`INSERT INTO mailbox (id, account_id, name, special_use, uidvalidity,
		uidnext, highestmodseq, messages, unseen, deleted, size, created, uid_epoch, modseq_epoch)
		VALUES (?, ?, ?, ?, ?, 1, 1, 0, 0, 0, 0, ?, ?7, ?7)`,
		id, account, name, use, validity&0xffffffff, t.At, t.Epoch())
	if err != nil {
		return 0, err
	}

	if err := extendAccountShares(t, account, id, name); err != nil {
		return 0, err
	}

	t.Touch(id, account)
	t.Changes(NamesChanged)
	return id, changelog.AddMailbox(t, account, changelog.MailboxCreated, id)
}

// createSuperiors adds the mailboxes above name that do not exist.
func createSuperiors(t *engine.Tx, account int64, name string) error {
	for i := range len(name) {
		if name[i] != Delimiter[0] {
			continue
		}
		known, err := t.DB.Row("SELECT 1 FROM mailbox WHERE account_id = ? AND name = ?",
			nil, account, name[:i])
		if err == nil && !known {
			_, err = createMailbox(t, account, name[:i], UseNone)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func setSubscribed(t *engine.Tx, account int64, name string, on bool) error {
	sql := "DELETE FROM subscription WHERE account_id = ? AND name = ?"
	if on {
		sql = "INSERT OR IGNORE INTO subscription (account_id, name) VALUES (?, ?)"
	}
	_, err := t.DB.Exec(sql, account, name)
	return err
}

func applyCreateMailbox(t *engine.Tx, b mailboxName) (any, error) {
	op := "create mailbox " + engine.Quote(b.Name)
	taken, err := t.DB.Row(`SELECT 1 FROM mailbox WHERE account_id = ?1 AND name = ?2
		UNION ALL SELECT 1 FROM mailbox WHERE ?3 <> '' AND account_id = ?1 AND special_use = ?3`,
		nil, b.Account, b.Name, b.Use)
	if err != nil {
		return nil, err
	}
	if taken {
		return nil, engine.Fail(op, engine.KindExists, "")
	}
	var count int64
	if _, err := t.DB.Row("SELECT count(*) FROM mailbox WHERE account_id = ?",
		func(st *sqlite.Stmt) { count = st.ColumnInt64(0) }, b.Account); err != nil {
		return nil, err
	}
	if count >= MaxMailboxes {
		return nil, engine.Fail(op, engine.KindOverQuota,
			fmt.Sprintf("an account can have at most %d mailboxes", MaxMailboxes))
	}
	if err := createSuperiors(t, b.Account, b.Name); err != nil {
		return nil, err
	}
	_, err = createMailbox(t, b.Account, b.Name, b.Use)
	return nil, err
}

// Ensure returns the ID of the mailbox with a canonical name. It creates and subscribes a missing
// mailbox, and returns 0 if that is refused.
func Ensure(t *engine.Tx, account int64, name string, use SpecialUse) (int64, error) {
	_, err := applyCreateMailbox(t, mailboxName{account, name, use})
	if err == nil {
		err = setSubscribed(t, account, name, true)
	}
	if err != nil && engine.KindOf(err) == engine.KindInternal {
		return 0, err
	}
	var id int64
	_, err = t.DB.Row("SELECT id FROM mailbox WHERE account_id = ? AND name = ?",
		func(st *sqlite.Stmt) { id = st.ColumnInt64(0) }, account, name)
	return id, err
}

// From deleteParentLevel on, a mailbox with children can be deleted.
const deleteParentLevel = 2

func applyDeleteMailbox(t *engine.Tx, b mailboxName) (any, error) {
	op := "delete mailbox " + engine.Quote(b.Name)
	if b.Name == Inbox {
		return nil, engine.Fail(op, engine.KindInvalid, "INBOX cannot be deleted")
	}
	id, err := mailboxID(t, op, b.Account, b.Name)
	if err != nil {
		return nil, err
	}
	if t.Level < deleteParentLevel { // older releases refuse a mailbox with children
		children, err := t.DB.Row(
			"SELECT 1 FROM mailbox WHERE account_id = ? AND name > ? AND name < ? LIMIT 1", nil,
			b.Account, b.Name+Delimiter, b.Name+afterDelimiter)
		if err != nil {
			return nil, err
		}
		if children {
			return nil,
				engine.Fail(op, engine.KindHasChildren, "delete the folders below it first")
		}
	}
	return nil, deleteMailbox(t, b.Account, id)
}

// deleteMailbox deletes a mailbox, and takes its messages out of their threads.
func deleteMailbox(t *engine.Tx, account, id int64) error {
	t.Touch(id, account)
	if t.Level < thread.Level {
		return removeMailbox(t, id)
	}
	items, _, err := itemsOf(t, id, []Range{{1, lastUID}}, allItems)
	if err == nil {
		err = removeMailbox(t, id)
	}
	if err == nil {
		err = unindex(t, id, account, items)
	}
	if err != nil {
		return err
	}
	return changelog.AddMailbox(t, account, changelog.MailboxDeleted, id)
}

// afterDelimiter is the byte behind [Delimiter]: the names below a mailbox lie between
// name+Delimiter and name+afterDelimiter.
const afterDelimiter = "0"

// removeMailbox deletes a mailbox and its messages, and releases their quota. The caller updates
// their threads.
func removeMailbox(t *engine.Tx, id int64) error {
	t.Note(&cacheChange{mailbox: id, dropped: true})
	_, err := t.DB.Exec(`UPDATE account SET (used_bytes, used_messages) =
		(SELECT used_bytes - m.size, used_messages - m.messages FROM mailbox m WHERE m.id = ?1)
		WHERE id = (SELECT account_id FROM mailbox WHERE id = ?1)`, id)
	if err != nil {
		return err
	}
	err = t.DeleteRows("mailbox_id", id,
		"mailbox_message", "expunged", "acl", "annotation", "url_key", "thread_backlog")
	if err != nil {
		return err
	}
	return t.DeleteRows("id", id, "mailbox")
}

func applyRenameMailbox(t *engine.Tx, b renameMailbox) (any, error) {
	op := "rename mailbox " + engine.Quote(b.From)
	id, err := mailboxID(t, op, b.Account, b.From)
	if err != nil {
		return nil, err
	}
	taken, err := t.DB.Row("SELECT 1 FROM mailbox WHERE account_id = ? AND name = ?",
		nil, b.Account, b.To)
	if err != nil {
		return nil, err
	}
	if taken {
		return nil, engine.Fail(op, engine.KindExists, "a folder with the new name already exists")
	}
	if strings.HasPrefix(b.To, b.From+Delimiter) && b.From != Inbox {
		return nil, engine.Fail(op, engine.KindInvalid, "a folder cannot be moved below itself")
	}
	if err := createSuperiors(t, b.Account, b.To); err != nil {
		return nil, err
	}
	if b.From == Inbox {
		to, err := createMailbox(t, b.Account, b.To, UseNone)
		if err == nil {
			err = withholdLike(t, to, id)
		}
		if err == nil {
			_, err = transfer(t, transferBody{Source: id, Dest: to, UIDs: []Range{{1, 1<<32 - 1}}},
				true)
		}
		return nil, err
	}
	if err := longestName(t, op, b); err != nil {
		return nil, err
	}
	return nil, renameTree(t, b)
}

// renameTree renames a mailbox and those below it.
func renameTree(t *engine.Tx, b renameMailbox) error {
	var renamed []int64
	err := t.DB.Rows(`UPDATE mailbox SET name = ?3 || substr(name, ?5) WHERE account_id = ?1
		AND (name = ?2 OR name > ?2 || '/' AND name < ?4) RETURNING id`,
		func(st *sqlite.Stmt) bool { renamed = append(renamed, st.ColumnInt64(0)); return true },
		b.Account, b.From, b.To, b.From+afterDelimiter, utf8.RuneCountInString(b.From)+1)
	if err != nil {
		return err
	}

	slices.Sort(renamed) // RETURNING promises no order
	for _, id := range renamed {
		if _, err := t.DB.Exec(subscribeGrantees+"m.id = ?", id); err != nil {
			return err
		}
		if err := mailboxChanged(t, b.Account, id); err != nil {
			return err
		}
	}
	return nil
}

// mailboxChanged logs a change of a mailbox's name, rights or subscription, and wakes its watchers.
func mailboxChanged(t *engine.Tx, account, id int64) error {
	t.Touch(id, account)
	return changelog.AddMailbox(t, account, changelog.MailboxChanged, id)
}

// longestName fails if a rename would make a child's name too long.
func longestName(t *engine.Tx, op string, b renameMailbox) error {
	long, err := t.DB.Row(`SELECT 1 FROM mailbox WHERE account_id = ? AND name > ? AND name < ?
		AND octet_length(name) > ? LIMIT 1`, nil,
		b.Account, b.From+Delimiter, b.From+afterDelimiter, MaxMailboxName-len(b.To)+len(b.From))
	if err == nil && long {
		err = engine.Fail(op, engine.KindInvalid,
			fmt.Sprintf("the name of a child mailbox would be longer than %d bytes", MaxMailboxName))
	}
	return err
}

func applySubscribe(t *engine.Tx, b subscribe) (any, error) {
	known, err := t.DB.Row("SELECT 1 FROM account WHERE id = ?", nil, b.Account)
	if err != nil {
		return nil, err
	}
	if !known {
		return nil, engine.Fail("subscribe", engine.KindNotFound, "there is no such account")
	}
	if err := setSubscribed(t, b.Account, b.Name, b.On); err != nil {
		return nil, err
	}
	id, err := mailboxID(t, "subscribe", b.Account, b.Name)
	if engine.KindOf(err) == engine.KindNotFound {
		return nil, sharedSubscribed(t, b)
	}
	if err != nil {
		return nil, err
	}
	return nil, mailboxChanged(t, b.Account, id)
}

// sharedSubscribed logs a subscription to a shared mailbox in its owner's account. It ignores other
// names, since a subscription needs no mailbox.
func sharedSubscribed(t *engine.Tx, b subscribe) error {
	path, shared := strings.CutPrefix(b.Name, OthersPrefix)
	if !shared {
		return nil
	}
	owner, name, _ := strings.Cut(path, Delimiter)
	var account, id int64
	found, err := t.DB.Row(`SELECT o.id, m.id FROM account o CROSS JOIN mailbox m ON m.account_id = o.id
		CROSS JOIN acl ON mailbox_id = m.id WHERE o.address = ? AND m.name = ?
		AND identifier IN ((SELECT address FROM account WHERE id = ?), 'anyone')`,
		func(st *sqlite.Stmt) { account, id = st.ColumnInt64(0), st.ColumnInt64(1) },
		owner, name, b.Account)
	if err != nil || !found {
		return err
	}
	return mailboxChanged(t, account, id)
}
