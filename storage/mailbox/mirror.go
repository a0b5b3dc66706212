package mailbox

import (
	"context"
	"crypto/sha256"
	"strings"

	"zombiezen.com/go/sqlite"

	"trivet/internal/feature/mirror"
	"trivet/storage/engine"
)

// mirrorPage is the most messages that one call lists.
const mirrorPage = 5000

// mirrored implements [mirror.Target]. Its commands are in mirror_apply.go.
type mirrored struct {
	store   *Store
	account int64
}

// Mirrors returns the function that opens an account as the target of a mirror.
func Mirrors(s *Store) func(account int64) mirror.Target {
	return func(account int64) mirror.Target { return mirrored{s, account} }
}

func (m mirrored) State(ctx context.Context) (s mirror.State, _ error) {
	s.Level = m.store.engine.Level()
	err := m.store.engine.Snapshot(ctx, func(c *engine.Conn) (err error) {
		if s.Changed, err = changedHere(c, m.account); err != nil {
			return err
		}
		if s.User, s.Folders, err = readMirrorFolders(c, m.account); err != nil {
			return err
		}

		s.Mailboxes, err = engine.ScanAll(c, `SELECT id, name, special_use, uidvalidity, uidnext, messages,
			name IN (SELECT name FROM subscription WHERE account_id = ?1) FROM mailbox WHERE account_id = ?1 ORDER BY name`,
			func(st *sqlite.Stmt) mirror.Mailbox {
				return mirror.Mailbox{ID: st.ColumnInt64(0), Name: st.ColumnText(1), Use: st.ColumnText(2),
					Validity: uint32(st.ColumnInt64(3)), Next: uint32(st.ColumnInt64(4)),
					Messages: uint32(st.ColumnInt64(5)), Subscribed: st.ColumnBool(6)}
			}, m.account)
		return err
	})
	return s, engine.ReadError("read the mirror", err)
}

func readMirrorFolders(c *engine.Conn, account int64) (user string, folders []mirror.Folder, _ error) {
	missing := map[string][]uint32{}
	err := c.Rows("SELECT name, uid FROM mirror_missing WHERE account_id = ? ORDER BY name, uid", func(st *sqlite.Stmt) bool {
		missing[st.ColumnText(0)] = append(missing[st.ColumnText(0)], uint32(st.ColumnInt64(1)))
		return true
	}, account)
	if err != nil {
		return "", nil, err
	}

	folders, err = engine.ScanAll(c, "SELECT name, target, validity, next, user FROM mirror_folder WHERE account_id = ? ORDER BY name",
		func(st *sqlite.Stmt) mirror.Folder {
			user = st.ColumnText(4)
			return mirror.Folder{Name: st.ColumnText(0), Mailbox: st.ColumnInt64(1), Validity: uint32(st.ColumnInt64(2)),
				Next: uint32(st.ColumnInt64(3)), Missing: missing[st.ColumnText(0)]}
		}, account)
	return user, folders, err
}

func (m mirrored) Items(ctx context.Context, mailbox int64, from uint32) (items []mirror.Item, _ error) {
	err := m.store.engine.Snapshot(ctx, func(c *engine.Conn) error {
		o, err := readOrigins(c, m.account, mailbox)
		if err != nil {
			return err
		}

		items, err = engine.ScanAll(c, `SELECT uid, flags, keywords, size, internal_date, message_id, `+selectOrigin+`
			FROM mailbox_message i WHERE mailbox_id = ?4 AND uid >= ?5 ORDER BY uid LIMIT ?6`, func(st *sqlite.Stmt) mirror.Item {
			return mirror.Item{UID: uint32(st.ColumnInt64(0)), Flags: uint8(st.ColumnInt64(1)), Keywords: st.ColumnText(2),
				Size: st.ColumnInt64(3), Date: st.ColumnInt64(4), Content: st.ColumnInt64(5), Origin: uint32(st.ColumnInt64(6))}
		}, o.arguments(from, mirrorPage)...)
		return err
	})
	return items, engine.ReadError("read the mirror", err)
}

func (m mirrored) Digest(ctx context.Context, content int64) (sum [sha256.Size]byte, _ error) {
	body, err := m.store.engine.OpenBody(ctx, content)
	if err != nil {
		return sum, err
	}
	defer body.Close()

	hash := sha256.New()
	err = body.WriteRange(hash, 0, body.Size())
	return [sha256.Size]byte(hash.Sum(nil)), err
}

func (m mirrored) Bind(ctx context.Context, b mirror.Binding) (err error) {
	if b.Name, err = CanonicalMailbox(b.Name); err != nil {
		return err
	}
	return m.store.engine.Decide(ctx, kindBindMirror, bindMirror{m.account, b})
}

func (m mirrored) Append(ctx context.Context, b mirror.Batch) (out mirror.Appended, _ error) {
	messages := make([]NewMessage, len(b.Messages))
	command := appendMirror{Account: m.account, Position: b.Position}
	for i, message := range b.Messages {
		content, err := m.store.engine.Prepare(ctx, message.Body)
		if err != nil {
			return out, err
		}
		defer content.Close()

		messages[i] = NewMessage{content, Flags(message.Flags), message.Keywords, message.Date}
		command.UIDs = append(command.UIDs, message.UID)
	}

	var err error
	if command.Messages, err = m.store.records(messages); err != nil {
		return out, err
	}
	_, err = m.store.engine.Propose(ctx, kindAppendMirror, nil, command, &out)
	return out, err
}

func (m mirrored) Follow(ctx context.Context, c mirror.Changes) (followed bool, err error) {
	for i, f := range c.Flags {
		if c.Flags[i].Keywords, err = canonicalKeywords(strings.Fields(f.Keywords)); err != nil {
			return false, err
		}
	}

	_, err = m.store.engine.Propose(ctx, kindFollowMirror, nil, followMirror{m.account, c}, &followed)
	return followed, err
}
