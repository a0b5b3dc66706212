package mailbox

import (
	"context"
	"fmt"
	"strings"

	"zombiezen.com/go/sqlite"

	"trivet/internal/mail/mailindex/edit"
	"trivet/storage/engine"
)

// Limits of annotations.
const (
	MaxAnnotation     = 64 << 10 // bytes of one value
	MaxAnnotationName = 255      // bytes of an entry's name
	MaxAnnotations    = 1000     // per account, over all its mailboxes
)

// Annotation is one entry of RFC 5464 with its value.
type Annotation struct {
	Mailbox int64  // 0 for a server annotation, stored per account
	Entry   string // "/private/…" or "/shared/…", in lower case
	Value   []byte // nil makes [Store.Annotate] delete the entry
}

// annotate is the body of kindAnnotate.
type annotate struct {
	Account int64        `cbor:"1,keyasint"` // owner of the mailbox
	Reader  int64        `cbor:"2,keyasint"` // owner of the /private entries
	Entries []annotation `cbor:"3,keyasint"`
}

type annotation struct {
	Mailbox int64  `cbor:"1,keyasint,omitempty"`
	Private bool   `cbor:"2,keyasint,omitempty"`
	Entry   string `cbor:"3,keyasint"`
	Value   []byte `cbor:"4,keyasint"`
}

// Annotations lists the annotations of a mailbox, or with mailbox 0 of the account, that reader may
// see: the shared ones and their own.
func (s *Store) Annotations(
	ctx context.Context, account, mailbox, reader int64,
) ([]Annotation, error) {
	return engine.List(ctx, s.engine,
		`SELECT entry, value FROM annotation WHERE account_id = ? AND mailbox_id = ?
		AND reader IN (0, ?) ORDER BY entry`, func(st *sqlite.Stmt) Annotation {
			value := engine.ColumnBytes(st, 1)
			if value == nil {
				value = []byte{}
			}
			return Annotation{mailbox, st.ColumnText(0), value}
		}, account, mailbox, reader)
}

// Annotate atomically sets or removes annotations. It fails with KindTooLarge if a value or the
// number of annotations exceeds its limit, and with KindInvalid for a malformed name.
func (s *Store) Annotate(ctx context.Context, account, reader int64, entries []Annotation) error {
	b := annotate{Account: account, Reader: reader}
	for _, e := range entries {
		name := strings.ToLower(e.Entry)
		private := strings.HasPrefix(name, "/private/")
		if !validEntry(name) || !private && !strings.HasPrefix(name, "/shared/") {
			return engine.Fail("annotate "+engine.Quote(name), engine.KindInvalid,
				"an entry name must begin with /private/ or /shared/")
		}
		if len(e.Value) > MaxAnnotation {
			return engine.Fail("annotate "+engine.Quote(name), engine.KindTooLarge,
				fmt.Sprintf("a value can have at most %d bytes", MaxAnnotation))
		}
		b.Entries = append(b.Entries, annotation{e.Mailbox, private, name, e.Value})
	}
	return s.engine.Decide(ctx, kindAnnotate, b)
}

// validEntry checks the form of an entry's name (RFC 5464 section 4.1).
func validEntry(name string) bool {
	if len(name) > MaxAnnotationName || !strings.HasPrefix(name, "/") ||
		strings.HasSuffix(name, "/") || strings.Contains(name, "//") {
		return false
	}
	return !strings.ContainsFunc(name, func(r rune) bool {
		return r <= 0x19 || r >= 0x7f || r == '*' || r == '%'
	})
}

func applyAnnotate(t *engine.Tx, b annotate) (any, error) {
	if err := t.Failpoint("storage.annotate"); err != nil {
		return nil, err
	}
	for _, e := range b.Entries {
		reader := int64(0)
		if e.Private {
			reader = b.Reader
		}
		if e.Mailbox != 0 {
			m, err := findMailbox(t, "annotate", e.Mailbox)
			if err == nil && e.Entry == edit.SortOrderEntry {
				err = mailboxChanged(t, m.AccountID, m.ID)
			}
			if err != nil {
				return nil, err
			}
			t.Touch(m.ID, m.AccountID)
		}
		sql, args := `DELETE FROM annotation WHERE account_id = ? AND mailbox_id = ? AND reader = ?
			AND entry = ?`, []any{b.Account, e.Mailbox, reader, e.Entry}
		if e.Value != nil {
			sql = `INSERT INTO annotation (account_id, mailbox_id, reader, entry, value)
				VALUES (?, ?, ?, ?, ?)
				ON CONFLICT DO UPDATE SET value = excluded.value`
			args = append(args, e.Value)
		}
		if _, err := t.DB.Exec(sql, args...); err != nil {
			return nil, err
		}
	}
	var count int64
	if _, err := t.DB.Row("SELECT count(*) FROM annotation WHERE account_id = ?",
		func(st *sqlite.Stmt) { count = st.ColumnInt64(0) }, b.Account); err != nil {
		return nil, err
	}
	if count > MaxAnnotations {
		return nil, engine.Fail("annotate", engine.KindTooLarge,
			fmt.Sprintf("an account can have at most %d annotations", MaxAnnotations))
	}
	return nil, nil
}
