package sqlmail

import (
	"fmt"
	"strings"
	"testing"

	"trivet/internal/feature/sqlmail/state"
	"trivet/storage"
)

func inEachDialect(t *testing.T, check func(*shop)) {
	for _, dialect := range []string{"postgresql", "sqlite", "auto"} {
		t.Run(dialect, func(t *testing.T) { check(newShop(t, dialect)) })
	}
}

func (f *shop) wantRefusal(sqlState, sql string) {
	f.T.Helper()
	if _, err := f.SQL(f.ann, "shop", sql); !hasState(err, sqlState) {
		f.T.Errorf("%s: got %v, want %s", sql, err, sqlState)
	}
}

// insertWith returns an INSERT of one row for each value of a column.
func insertWith(column string, values ...string) string {
	const row = "('cy@customer.example', 'Order', 'Thanks', "
	return "INSERT INTO mail_outbox (recipient, subject, text, " + column + ") VALUES " + row +
		strings.Join(values, "), "+row) + ")"
}

func TestParserDecidesAtInsert(t *testing.T) {
	inEachDialect(t, func(f *shop) {
		for _, sql := range []string{
			insertWith("attachments", `'[{"filename": "a", "data": "AAEC"}]'`),
			insertWith("attachments", `'[{"filename": "a", "content": "?"}]'`) + " RETURNING id",
			insertWith("cc", "NULL", "'a@far..test'"),
			insertWith("in_reply_to", "'ticket 17'"),
			"BEGIN;" + insertWith("bcc", "'a b@far.test'"),
		} {
			f.wantRefusal("23514", sql)
		}
		f.sql(insertWith("in_reply_to", "'1@far.test'"))
		f.wantRefusal("23514", "UPDATE mail_outbox SET recipient = 'cy@'")
		f.sql(`UPDATE mail_outbox SET recipient = '"cy@customer.example" <cy@customer.example>'`)
		f.insert("Stools, Inc. <"+f.chief.Address+".> ", " "+f.chief.Address+".")
		f.want("delivered delivered delivered", f.orders.Address, f.chief.Address, f.chief.Address)
	})
}

func TestRefusedInsertIsUndoneInItsTransaction(t *testing.T) {
	f := newShop(t, "sqlite")
	db, err := f.OpenSQL(t.Context(), storage.SQLUser{AccountID: f.ann.ID}, "shop", "")
	f.Must(err)
	defer db.Close()
	bad := insertWith("cc", "NULL", "'nobody'")
	for _, sql := range []string{"BEGIN", bad, insertWith("cc", "NULL"), bad + " RETURNING id", "COMMIT"} {
		if _, _, err := db.Run(t.Context(), statement(sql), &storage.SQLRows{}); (err != nil) != strings.HasPrefix(sql, bad) {
			t.Errorf("%s: %v", sql, err)
		}
	}
	f.want("delivered", f.orders.Address)
}

func TestFunctionCatchesRefusedInsert(t *testing.T) {
	f := newShop(t, "postgresql")
	f.sql("CREATE TABLE orders (cc text)")
	f.sql("CREATE FUNCTION confirm() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN " + insertWith("cc", "NEW.cc") +
		"; RETURN NULL; EXCEPTION WHEN check_violation THEN RETURN NULL; END $$")
	f.sql("CREATE TRIGGER confirm AFTER INSERT ON orders FOR EACH ROW EXECUTE FUNCTION confirm()")
	f.sql("INSERT INTO orders VALUES ('nobody'), (NULL)")
	f.want("delivered", f.orders.Address)
}

func TestConnectedTablesStay(t *testing.T) {
	inEachDialect(t, func(f *shop) {
		f.connect(Receive, f.orders.Address)
		for _, sql := range []string{"DROP TABLE mail_outbox", "DROP TABLE mail_inbox_attachment",
			"BEGIN; DROP TABLE mail_inbox_cursor; COMMIT", "ALTER TABLE mail_inbox RENAME TO old",
			"ALTER TABLE mail_outbox DROP COLUMN bcc", "ALTER TABLE mail_inbox RENAME COLUMN cc TO copies"} {
			f.wantRefusal("2BP01", sql)
		}
		f.sql("ALTER TABLE mail_outbox ADD COLUMN mine text; ALTER TABLE mail_outbox DROP COLUMN mine")
		f.insert("")
		f.want("delivered", f.orders.Address)
		f.connect(Send)
		f.sql("DROP TABLE mail_outbox")
	})
}

func TestRowWithoutStateIsRefused(t *testing.T) {
	f := newShop(t, "postgresql")
	f.sql("ALTER TABLE mail_outbox ALTER state DROP NOT NULL, ALTER state DROP DEFAULT")
	f.wantRefusal("23514", insertWith("cc", "NULL"))
}

func TestRowOfAnotherDatabaseIsHeld(t *testing.T) {
	inEachDialect(t, func(f *shop) {
		f.sql(insertWith("origin_database", "'elsewhere'", "NULL"))
		f.want("held delivered", f.orders.Address)
		f.sql("UPDATE mail_outbox SET state = 'pending' WHERE state = 'held'")
		f.want("delivered delivered", f.orders.Address, f.orders.Address)
	})
}

// downgrade gives the outbox an earlier release's definition, and inserts rows without the guard.
func (f *shop) downgrade(insert string) state.Link {
	link, err := f.SQLMail.Link(f.T.Context(), f.worker.database)
	f.Must(err)
	f.Must(f.SQLMail.Grant(f.T.Context(), link.Database, Send, nil))
	f.sql(`ALTER TABLE mail_outbox DROP COLUMN origin_database; DROP INDEX mail_outbox_pending;
		ALTER TABLE mail_outbox ADD CONSTRAINT recipient_is_one_address CHECK (recipient NOT LIKE '%@%@%')`)
	f.sql(insert)
	f.Must(f.SQLMail.Grant(f.T.Context(), link.Database, Send, link.Senders))
	return link
}

func TestSubjectAloneIsSent(t *testing.T) {
	inEachDialect(t, func(f *shop) {
		f.sql("INSERT INTO mail_outbox (recipient, subject) VALUES ('cy@customer.example', 'Disk full')")
		f.want("delivered", f.orders.Address)
	})
}

func TestOwnerCanRequireABody(t *testing.T) {
	const insert = "INSERT INTO mail_outbox (recipient, subject, text) VALUES ('cy@customer.example', 'Order', 'Dear ' || NULL)"
	inEachDialect(t, func(f *shop) {
		f.sql(insert)
		f.want("delivered", f.orders.Address)

		f.sql("ALTER TABLE mail_outbox ADD CONSTRAINT has_body CHECK (state <> 'pending' OR coalesce(text, html, form) IS NOT NULL)")
		f.wantRefusal("23514", insert)
	})
}

func TestEarlierTableKeepsItsColumns(t *testing.T) {
	inEachDialect(t, func(f *shop) {
		f.downgrade(insertWith("cc", "NULL"))
		f.sql("CREATE TABLE sent_mail AS SELECT * FROM mail_outbox WHERE false")

		f.insert("")
		f.run("check")
		f.sql("DROP INDEX mail_outbox_pending") // which it has gained
		f.connect(Send, f.orders.Address)

		f.want("delivered delivered", f.orders.Address, f.orders.Address)
		f.sql("INSERT INTO sent_mail SELECT * FROM mail_outbox")
	})
}

func TestEarlierTableTakesBadRowsUntilItsOwnerAsks(t *testing.T) {
	const bad = "INSERT INTO mail_outbox (recipient, subject, text) VALUES ('ann.@far.test', 'Order', 'Thanks')"
	inEachDialect(t, func(f *shop) {
		link := f.downgrade(insertWith("cc", "NULL"))
		f.sql(bad)
		f.want("delivered failed", f.orders.Address)

		f.sql("ALTER TABLE mail_outbox ADD COLUMN origin_database text")
		f.wantRefusal("23514", bad)
		f.insert("")
		f.wantColumn("SELECT origin_database FROM mail_outbox WHERE state = 'pending'", link.Origin)
	})
}

// A pass that read the rows themselves would read every waiting body of a newsletter.
func TestPassReadsOnlyTheIndex(t *testing.T) {
	inEachDialect(t, func(f *shop) {
		db, err := f.OpenSQL(f.T.Context(), storage.SQLUser{Operator: true, Untranslated: true}, "shop", "")
		f.Must(err)
		defer db.Close()
		for _, condition := range []string{"send_at IS NULL", "send_at IS NOT NULL"} {
			plan, err := session{db}.query(f.T.Context(), "EXPLAIN QUERY PLAN "+pendingRows(condition), false, int64(0), int64(9))
			if !strings.Contains(fmt.Sprint(plan), "COVERING INDEX mail_outbox_pending") {
				f.T.Errorf("%s: %v, %v", condition, plan, err)
			}
		}
	})
}
