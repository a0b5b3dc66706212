package sqlfile

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"trivet/format/sheet"
	"trivet/storage"
	"trivet/storage/storagetest"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// newDatabase returns an empty database of a real store.
func newDatabase(t *testing.T) Peer {
	store := storagetest.Open(t, storage.Config{})
	_, err := store.CreateDomain(t.Context(), "example.org")
	must(t, err)
	_, err = store.CreateAccount(t.Context(), storage.NewAccount{Address: "ann@example.org"})
	must(t, err)
	_, err = store.CreateDatabase(t.Context(), "shop", "ann@example.org", 0)
	must(t, err)
	session, err := store.OpenSQL(t.Context(), storage.SQLUser{Operator: true}, "shop",
		storage.ConsistencyLocal)
	must(t, err)
	t.Cleanup(session.Close)
	return Local(session)
}

// balanceOf imports CSV into the table t, and returns the balance and the skipped lines.
func balanceOf(t *testing.T, to Peer, text string, skipInvalid, parts bool) (string, error) {
	file := File{Path: filepath.Join(t.TempDir(), "t.csv"), Format: "csv", Table: "t"}
	must(t, os.WriteFile(file.Path, []byte(text), 0o600))
	layout, err := Inspect(t.Context(), to, file, sheet.Options{SkipInvalid: skipInvalid})
	must(t, err)
	file.Layout = layout
	in, err := Open(t.Context(), file)
	must(t, err)
	defer in.Close()
	err = in.Run(t.Context(), to, parts, noProgress{})
	balance := fmt.Sprint(in.Balance())
	for _, row := range layout.Skipped {
		balance += fmt.Sprint(", line ", row.Line)
	}
	return balance, err
}

func run(t *testing.T, to Peer, statements ...string) {
	t.Helper()
	for _, sql := range statements {
		must(t, to.send(t.Context(), []storage.SQLStatement{{SQL: sql}}))
	}
}

func TestRowsThatATableDoesNotKeep(t *testing.T) {
	const trigger = "CREATE TRIGGER x BEFORE INSERT ON T WHEN new.a = 'y' BEGIN SELECT raise (ignore); END"
	db := newDatabase(t)
	for _, c := range []struct {
		columns, trigger string
		skipInvalid      bool
		want             string // imported, already here, skipped
	}{
		{"a, b INTEGER", trigger, false, "3 0 1, line 3"},
		{"a UNIQUE, b INTEGER", trigger, true, "2 0 2, line 3, line 4"},
		{"a UNIQUE, b INTEGER", "", true, "3 0 1, line 4"},
		{"a UNIQUE, b INTEGER AS (1)", "", true, "3 0 1, line 4"},
		{"a UNIQUE ON CONFLICT IGNORE, b INTEGER", "", false, "3 1 0"},
		{"a UNIQUE ON CONFLICT REPLACE, b INTEGER", "", false, "3 1 0"},
		{"a, b INTEGER NOT NULL ON CONFLICT IGNORE", "", false, "3 0 1, line 5"},
	} {
		for _, parts := range []bool{false, true} {
			run(t, db, "DROP TABLE IF EXISTS t", "CREATE TABLE t ("+c.columns+")")
			if c.trigger != "" {
				run(t, db, c.trigger)
			}
			got, err := balanceOf(t, db, "a,b\nx,1\ny,2\nx,3\nz,\n", c.skipInvalid, parts)
			if err != nil || got != c.want {
				t.Errorf("%+v, parts %v: %s, %v", c, parts, got, err)
			}
		}
	}
}

// failingPeer fails some of its commits, by their number.
type failingPeer struct {
	Peer
	commits  int
	failures map[int]error
}

func (p *failingPeer) send(ctx context.Context, list []storage.SQLStatement) error {
	if slices.ContainsFunc(list, func(st storage.SQLStatement) bool { return st.SQL == "COMMIT" }) {
		if p.commits++; p.failures[p.commits] != nil {
			return p.failures[p.commits]
		}
	}
	return p.Peer.send(ctx, list)
}

// The first part of rows is repeated after a conflict, and the second in another run.
func TestResumedImportNamesEarlierRefusals(t *testing.T) {
	cut := errors.New("cut")
	db := &failingPeer{Peer: newDatabase(t),
		failures: map[int]error{2: &storage.SQLError{State: "40001"}, 4: cut}}
	run(t, db, "CREATE TABLE t (a CHECK (a <> 'bad'), b)")
	text := "a,b\n"
	for _, key := range []string{"p", "bad", "q", "r", "bad", "p"} {
		text += key + "," + strings.Repeat("x", partBytes/4) + "\n"
	}
	if _, err := balanceOf(t, db, text, true, true); !errors.Is(err, cut) {
		t.Fatal(err)
	}
	if got, err := balanceOf(t, db, text, true, true); got != "1 3 2, line 3, line 6" || err != nil {
		t.Errorf("%s, %v", got, err)
	}
}

func TestRowThatFailsAnImportIsNamed(t *testing.T) {
	db := newDatabase(t)
	run(t, db, "CREATE TABLE known (b INTEGER PRIMARY KEY)", "INSERT INTO known VALUES (1), (2)")
	for columns, want := range map[string]string{
		"a UNIQUE, b INTEGER":           "line 5: table t: UNIQUE",
		"a, b INTEGER NOT NULL":         "line 6: table t: NOT NULL",
		"a, b INTEGER REFERENCES known": "line 5: table t: FOREIGN KEY",
	} {
		for _, parts := range []bool{false, true} {
			run(t, db, "DROP TABLE IF EXISTS t", "DROP TABLE IF EXISTS "+importMarks, "CREATE TABLE t ("+columns+")")
			_, err := balanceOf(t, db, "a,b\nx,1\n\ny,2\nx,3\nz,\n", false, parts)
			if !isAboutARow(err) || !strings.HasPrefix(err.Error(), want) {
				t.Errorf("%s, parts %v: %v, want %s", columns, parts, err, want)
			}
			must(t, db.ask(t.Context(), "SELECT a FROM t", func(row []string) { t.Errorf("%s: %q was imported", columns, row) }))
		}
	}
}

func TestRowThatFailsALaterPartIsNamed(t *testing.T) {
	db := newDatabase(t)
	run(t, db, "CREATE TABLE t (a UNIQUE, b)")
	text := "a,b\np," + strings.Repeat("x", partBytes) + "\nq,x\np,x\n"
	if _, err := balanceOf(t, db, text, false, true); !strings.HasPrefix(fmt.Sprint(err), "line 4: ") {
		t.Errorf("%v, want line 4", err)
	}
}
