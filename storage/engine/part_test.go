package engine_test

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"
	"testing"

	"trivet/storage/directory"
	"trivet/storage/engine"
	"trivet/storage/storagetest"
)

// TestPartFromOutside adds a part as a new package would, without a change to any other.
func TestPartFromOutside(t *testing.T) {
	const changed engine.Topic = "notes"
	var commands engine.Commands
	addNote := engine.Declare(&commands, 60000, func(t *engine.Tx, account int64) (any, error) {
		return t.DB.Exec("INSERT INTO note VALUES (?, ?)", t.NewID(), account)
	}).Since(engine.Level).Changing(changed)

	e := engine.New(engine.Config{Dir: t.TempDir()})
	accounts := directory.New(e)
	generation := e.Follow(changed)
	e.Register(engine.Part{
		Schema: []engine.Step{
			{Version: 999, SQL: []string{"CREATE TABLE note (id, account_id)"}}},
		Tables:   []engine.Table{{Rank: 999, Name: "note", Key: "id", OfAccount: true}},
		Commands: commands,
		Recounts: []string{"SELECT 'a note' FROM note"},
	})
	ctx := t.Context()
	must := (&storagetest.Fixture{T: t}).Must
	must(e.Open())
	defer e.Close()
	e.Attach(engine.NewInstantLog(e.Machine()))
	must(storagetest.ErrorOf(accounts.CreateDomain(ctx, "example.org")))
	ann, err := accounts.CreateAccount(ctx, directory.NewAccount{Address: "ann@example.org"})
	must(err)
	must(e.Decide(ctx, addNote, ann.ID))
	if got := generation.Load(); got != 1 {
		t.Errorf("generation %d after one change, want 1", got)
	}
	with, err := e.Verify(ctx, nil)
	must(err)
	must(accounts.RemoveAccount(ctx, ann.Address))
	without, err := e.Verify(ctx, nil)
	must(err)
	if len(with.Problems) != 1 || len(without.Problems) != 0 {
		t.Errorf("recounted %q with the account, %q without, want one note and none", with.Problems, without.Problems)
	}
	if with.Checksum.Tables["note"] == without.Checksum.Tables["note"] {
		t.Error("the checksum does not cover the table")
	}
}

func TestRegisterPanicsOnDuplicates(t *testing.T) {
	var taken engine.Commands
	engine.Declare(&taken, kindCollect, func(*engine.Tx, int) (any, error) { return nil, nil })
	for name, p := range map[string]engine.Part{
		"kind": {Commands: taken},
		"step": {Schema: []engine.Step{{Version: 1, Piece: 1}}},
		"rank": {Tables: []engine.Table{{Rank: 999}, {Rank: 999}}},
	} {
		t.Run(name, func(t *testing.T) {
			defer func() {
				if recover() == nil {
					t.Error("Register accepted a duplicate, want a panic")
				}
			}()
			engine.New(engine.Config{}).Register(p)
		})
	}
}

// notOfAccount are the tables with an account_id that the engine does not delete from.
var notOfAccount = []string{
	// Their parts delete the rows, together with other data or only from some feature level on.
	"mailbox", "kept_copy_account", "spam_lesson", "spam_learned", "spam_model", "spam_page",
	"spam_delta", "web_session", "web_pending", "second_factor", "second_factor_choice",
	"recovery_code", "collection", "former_address", "spam_share",
	// The account cannot be removed while it has one.
	"legal_hold",
	// The rows outlive the account.
	"journal", "queue_message", "spam_verdict", "spam_reason", "archived", "vacated_name",
	"sqlmail_sent",
}

func TestEveryTableIsDeclared(t *testing.T) {
	f := storagetest.NewFixture(t)
	tables := f.Engine().Tables()
	n := f.Count("SELECT count(*) FROM sqlite_schema WHERE type = 'table' AND name <> 'applied'")
	if int(n) != len(tables) {
		t.Errorf("mail.db has %d tables, the parts declare %d", n, len(tables))
	}

	for _, table := range tables {
		columns := "SELECT count(*) FROM pragma_table_info('" + table.Name + "')"
		owned := f.Count(columns+" WHERE name = 'account_id'") > 0
		if owned != (table.OfAccount || slices.Contains(notOfAccount, table.Name)) {
			t.Errorf("%s: want OfAccount, or an entry in notOfAccount, exactly if it has an account_id", table.Name)
		}
	}
}

func TestWrongReferenceCountIsFound(t *testing.T) {
	f := storagetest.NewFixture(t)
	f.MustDeliver(storagetest.RawMessage(1, 200), f.AddAccount("ann@example.org"))
	f.Exec("UPDATE message SET refs = 2")

	v, err := f.Verify(t.Context(), nil)
	if err != nil || len(v.Problems) != 1 || !strings.Contains(v.Problems[0], "refs 2, found 1") {
		t.Errorf("Verify = %q, %v, want one problem: refs 2, found 1", v.Problems, err)
	}
}

// TestFormatStays holds the text and the order of the schema, and the order of the checksum, as
// states of level 5 have them.
func TestFormatStays(t *testing.T) {
	const version, tables = 35, 87
	const want = "c0a489ffac249bd90ee28937fdbb67b83c8608a982d725115e2fbbc9a4a2fe53"
	e := storagetest.NewFixture(t).Engine()
	h := sha256.New()

	for _, step := range e.Steps() {
		for _, sql := range step.SQL {
			if step.Version <= version {
				fmt.Fprintln(h, step.Version, sql)
			}
		}
	}

	for _, table := range e.Tables()[:tables] {
		fmt.Fprintln(h, table.Name, table.Key)
	}

	if got := hex.EncodeToString(h.Sum(nil)); got != want {
		t.Errorf("a stored format has changed (digest %s, want %v): add a step or a rank instead", got, want)
	}
}
