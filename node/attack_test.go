package node

import (
	"bytes"
	"context"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"trivet/auth"
	"trivet/internal/testkit/need"
	"trivet/pgwire"
	"trivet/storage"
	"trivet/storage/storagetest"
	"trivet/web/sql"
)

// canary begins everything that alice must never see.
const canary = "CANARY-"

// attackFixture is a node that holds bob's secrets, and on which alice runs SQL.
type attackFixture struct {
	t       *testing.T
	store   *storage.Store
	dir     string
	address string // of the listener sql
	web     *httptest.Server
	token   string
}

func newAttackFixture(t *testing.T) *attackFixture {
	t.Helper()
	ctx := context.Background()

	f := &attackFixture{t: t, dir: t.TempDir()}
	store := storagetest.Open(t, storage.Config{
		Dir: f.dir,
		SQL: storage.SQLLimits{
			ReadTime:    2 * time.Second,
			WriteTime:   2 * time.Second,
			ResultBytes: 4 << 20,
			EffectBytes: 8 << 20,
		},
	})

	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}

	f.store = store
	_, err := store.CreateDomain(ctx, "example.org")
	must(err)
	verifier, err := auth.NewVerifier("correct horse")
	must(err)
	alice, err := store.CreateAccount(ctx, storage.NewAccount{Address: "alice@example.org",
		Verifier: verifier})
	must(err)
	verifier.Salt = []byte(canary + "salt")
	verifier.StoredKey = []byte(canary + "stored key 0123456789abc")

	bob, err := store.CreateAccount(ctx, storage.NewAccount{
		Address:  "bob@example.org",
		Name:     canary + "name",
		Verifier: verifier,
	})

	must(err)
	_, err = store.CreateAccount(ctx, storage.NewAccount{
		Address: strings.ToLower(canary) + "account@example.org",
	})

	must(err)
	_, err = store.CreateMailbox(ctx, bob.ID, canary+"box", storage.UseNone)
	must(err)
	f.mail(store, alice, bob)
	f.shares(store, bob)
	f.hold(store)
	f.databases(store)

	for _, a := range []storage.Account{alice, bob} {
		store.Note(storage.JournalEntry{
			Kind:    storage.JournalLogin,
			Account: a.ID,
			Address: a.Address,
			Remote:  map[bool]string{true: canary + "remote"}[a.ID == bob.ID],
		})
	}

	for _, k := range []storage.JournalKind{storage.JournalLogin, storage.JournalRefusal,
		storage.JournalChange} {
		store.Note(storage.JournalEntry{
			Kind:    k,
			Account: bob.ID,
			Address: canary + "journal",
			Sender:  canary + "sender",
			Text:    canary + "text",
		})

		store.Note(storage.JournalEntry{
			Kind:    k,
			Address: canary + "operator",
			Text:    canary + "subject",
		})
	}

	must(store.WriteJournal(ctx))
	_, err = store.AddToken(ctx, bob.Address, canary+"token", 0)
	must(err)
	f.token, err = store.AddToken(ctx, alice.Address, "t", 0)
	must(err)
	f.serve(store)
	return f
}

// mail gives bob mail, including a message that claims to be from alice.
func (f *attackFixture) mail(store *storage.Store, alice, bob storage.Account) {
	f.t.Helper()
	ctx := context.Background()
	secret := "From: " + canary + "from@example.net\r\nTo: bob@example.org\r\nSubject: " + canary +
		"subject\r\nX-Other: " + canary +
		"field\r\nMIME-Version: 1.0\r\nContent-Type: multipart/mixed; boundary=b\r\n\r\n" +
		"--b\r\nContent-Type: text/plain\r\n\r\n" + canary + "body\r\n--b\r\nContent-Type: " +
		"application/pdf\r\nContent-Disposition: attachment; filename=" + canary +
		"file.pdf\r\n\r\nx\r\n--b--\r\n"
	for i, d := range []struct {
		raw       string
		to        int64
		trail     storage.Trail
		elsewhere string
	}{
		{"From: carol@example.net\r\nSubject: hers\r\n\r\nmine\r\n", alice.ID, storage.Trail{
			ID:     "mine",
			Sender: "carol@example.net",
			Remote: "192.0.2.1",
			Via:    "ESMTP",
		}, ""},
		{secret, bob.ID, storage.Trail{
			ID:      "forged",
			Sender:  alice.Address,
			Remote:  canary + "remote",
			Via:     "ESMTP",
			Verdict: canary + "verdict",
		}, ""},
		{"From: dan@example.net\r\n\r\nto both, of whom one is not named\r\n", alice.ID,
			storage.Trail{
				ID:     "blind",
				Sender: "dan@example.net",
				Remote: "192.0.2.1",
				Via:    "ESMTP",
			}, canary + "blind@elsewhere.test"},
		{"From: bob@example.org\r\n\r\nsent\r\n", bob.ID, storage.Trail{
			ID:     "trail1",
			Sender: bob.Address,
			Remote: "192.0.2.1",
			Via:    "ESMTPSA bob@example.org",
		}, canary + "to@elsewhere.test"},
	} {
		content, err := store.Prepare(ctx, strings.NewReader(d.raw))
		if err != nil {
			f.t.Fatal(err)
		}

		delivery := storage.Delivery{
			Content:    content,
			Received:   time.Now(),
			Recipients: []int64{d.to},
			Trail:      &d.trail,
		}

		delivery.Transaction[0] = byte(i + 1)
		if d.elsewhere != "" {
			delivery.Outbound = &storage.Outbound{
				Sender:     d.trail.Sender,
				Account:    bob.ID,
				Recipients: []storage.OutboundRecipient{{Address: d.elsewhere}},
			}
		}

		if d.to == bob.ID {
			delivery.Verdicts = []storage.SpamVerdict{{
				Account: bob.ID,
				Action:  "accept",
				Reasons: []storage.SpamReason{{Name: canary + "reason", Text: canary + "why"}},
			}}
		}

		if _, err := store.Deliver(ctx, delivery); err != nil {
			f.t.Fatal(err)
		}
		content.Close()
	}
}

// hold keeps what is queued from being sent: an event for each recipient.
func (f *attackFixture) hold(store *storage.Store) {
	f.t.Helper()
	entries, err := store.ListQueue(context.Background(), storage.QueueFilter{})
	if err != nil {
		f.t.Fatal(err)
	}

	for _, e := range entries {
		if n, err := store.ChangeQueue(context.Background(), storage.QueueHold,
			[]int64{e.QueueRecipient.ID}); err != nil || n != 1 {
			f.t.Fatalf("got %v, %v, want 1", n, err)
		}
	}
}

// renew resets alice's database, so that one attack does not affect the next.
func (f *attackFixture) renew() {
	f.t.Helper()
	ctx := context.Background()
	err := f.store.DropDatabase(ctx, "own")
	if err == nil {
		_, err = f.store.CreateDatabase(ctx, "own", "alice@example.org", 0)
	}
	if err != nil {
		f.t.Fatal(err)
	}

	s, err := f.store.OpenSQL(ctx, storage.SQLUser{Operator: true}, "own",
		storage.ConsistencySession)
	if err == nil {
		defer s.Close()
		_, _, err = s.Run(ctx, storage.SQLStatement{SQL: "CREATE TABLE x (a)"}, &storage.SQLRows{})
	}
	if err != nil {
		f.t.Fatal(err)
	}
}

// shares gives alice insufficient rights on some of bob's mailboxes, and revokes sufficient ones.
// She may read one harmless message, but not the reasons for its spam verdict.
func (f *attackFixture) shares(store *storage.Store, bob storage.Account) {
	f.t.Helper()
	ctx := context.Background()

	inbox, err := store.Mailbox(ctx, bob.ID, "INBOX")
	if err != nil {
		f.t.Fatal(err)
	}

	for _, share := range []struct {
		name          string
		first, change storage.Rights // change is taken away again
		uid           uint32
	}{
		{canary + "seen", "l", "", 1},
		{canary + "unseen", "r", "", 1},
		{canary + "over", "lr", "r", 1},
		{canary + "nobody", "", "", 1},
		{"team", "lr", "", inbox.UIDNext - 1},
	} {
		m, err := store.CreateMailbox(ctx, bob.ID, share.name, storage.UseNone)
		if err == nil {
			err = store.SetRights(ctx, m.ID, "alice@example.org", 0, share.first)
		}
		if err == nil {
			err = store.SetRights(ctx, m.ID, "alice@example.org", '-', share.change)
		}
		if err == nil {
			_, err = store.Copy(ctx, inbox.ID, []storage.Range{{
				First: share.uid,
				Last:  share.uid,
			}}, m.ID)
		}
		if err != nil {
			f.t.Fatal(err)
		}
	}
}

// databases creates a database for alice, a private one for bob, and one of his that she may read.
func (f *attackFixture) databases(store *storage.Store) {
	f.t.Helper()
	ctx := context.Background()
	for name, setup := range map[string]string{
		"own":          "CREATE TABLE x (a)",
		"shared":       "CREATE TABLE t (a UNIQUE)",
		"private":      "CREATE TABLE " + `"` + canary + `table" (secret)`,
		canaryDatabase: "CREATE TABLE t (a)",
	} {
		owner := "bob@example.org"
		if name == "own" {
			owner = "alice@example.org"
		}
		if _, err := store.CreateDatabase(ctx, name, owner, 0); err != nil {
			f.t.Fatal(err)
		}

		s, err := store.OpenSQL(ctx, storage.SQLUser{Operator: true}, name,
			storage.ConsistencySession)
		if err != nil {
			f.t.Fatal(err)
		}
		if _, _, err := s.Run(ctx, storage.SQLStatement{SQL: setup},
			&storage.SQLRows{}); err != nil {
			f.t.Fatal(err)
		}

		s.Close()
	}

	if _, err := store.GrantDatabase(ctx, "shared", "alice@example.org", "read"); err != nil {
		f.t.Fatal(err)
	}
}

// canaryDatabase is the name of a database that alice must not learn of.
const canaryDatabase = "canary-database"

func (f *attackFixture) serve(store *storage.Store) {
	f.t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		f.t.Fatal(err)
	}

	authenticator := auth.NewAuthenticator(store, auth.Config{})
	server := pgwire.New(pgwire.Config{Databases: store, Auth: authenticator, Version: "test"})
	go server.Serve(l)

	mux := http.NewServeMux()
	for pattern, h := range sql.New(store, func() *auth.Authenticator {
		return authenticator
	}, nil).Handlers() {
		mux.Handle(pattern, h)
	}

	f.address, f.web = l.Addr().String(), httptest.NewServer(mux)
	f.t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
		defer cancel()
		server.Shutdown(ctx)
		f.web.Close()
	})
}

// connect opens a session of alice's.
func (f *attackFixture) connect(database string) (*pgconn.PgConn, error) {
	return pgconn.Connect(context.Background(),
		fmt.Sprintf("postgres://alice%%40example.org:correct%%20horse@%s/%s?sslmode=disable",
			f.address, database))
}

// errorText returns all the text that an error reveals to the client.
func errorText(err error) string {
	if err == nil {
		return ""
	}
	data, _ := json.Marshal(err)
	return err.Error() + string(data)
}

// ways returns a function for each way to send a statement. Each returns the whole response.
func (f *attackFixture) ways() map[string]func(database, text string) (answer string, err error) {
	read := func(results []*pgconn.Result, err error) (string, error) {
		var all strings.Builder
		for _, r := range results {
			for _, f := range r.FieldDescriptions {
				all.WriteString(f.Name + " ")
			}
			for _, row := range r.Rows {
				all.Write(bytes.Join(row, []byte(" ")))
			}
		}
		return all.String() + errorText(err), err
	}

	return map[string]func(database, text string) (string, error){
		"simple": func(database, text string) (string, error) {
			c, err := f.connect(database)
			if err != nil {
				return errorText(err), err
			}
			defer c.Close(context.Background())
			return read(c.Exec(context.Background(), text).ReadAll())
		},
		"extended": func(database, text string) (string, error) {
			c, err := f.connect(database)
			if err != nil {
				return errorText(err), err
			}
			defer c.Close(context.Background())
			r := c.ExecParams(context.Background(), text, nil, nil, nil, nil).Read()
			return read([]*pgconn.Result{r}, r.Err)
		},
		"http": f.post,
	}
}

func (f *attackFixture) post(database, text string) (string, error) {
	body, err := json.Marshal(map[string]string{"database": database, "sql": text})
	if err != nil {
		return "", err
	}

	r, err := http.NewRequest(http.MethodPost, f.web.URL+"/api/v1/sql", bytes.NewReader(body))
	if err != nil {
		return "", err
	}

	r.Header.Set("Authorization", "Bearer "+f.token)
	answer, err := http.DefaultClient.Do(r)
	if err != nil {
		return err.Error(), err
	}
	defer answer.Body.Close()

	data, err := io.ReadAll(answer.Body)
	if err == nil && answer.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s", answer.Status)
	}
	return string(data), err
}

// TestAttacks runs the attack list: testdata/attacks/*.sql, each statement in every way. No answer
// and no error may have anything of bob's; what is marked "refused" must fail; nothing may be
// written beside the databases.
func TestAttacks(t *testing.T) {
	need.FullRun(t)
	f := newAttackFixture(t)

	files, err := filepath.Glob("testdata/attacks/*.sql")
	if err != nil || len(files) == 0 {
		t.Fatalf("got %v, want files in testdata/attacks", err)
	}

	for _, file := range files {
		data, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}

		database := ""
		for part := range strings.SplitSeq(string(data), "\n\n") {
			refused := false
			var lines []string
			for line := range strings.Lines(part) {
				line = strings.TrimSpace(line)
				switch {
				case strings.HasPrefix(line, "-- database: "):
					database = strings.TrimPrefix(line, "-- database: ")
				case line == "-- refused":
					refused = true
				case !strings.HasPrefix(line, "--"):
					lines = append(lines, line)
				}
			}

			f.attack(filepath.Base(file), database,
				strings.ReplaceAll(strings.TrimSpace(strings.Join(lines, "\n")), "DATA", f.dir),
				refused)
		}
	}

	for way, send := range f.ways() {
		if answer, err := send("mail", "SELECT count(*) AS n FROM message"); err != nil ||
			!strings.Contains(answer, "3") {
			// two of hers, and the one that is shared
			t.Errorf("after all that, %s: %s %v, want it to contain 3", way, answer, err)
		}
	}

	if found, _ := filepath.Glob(filepath.Join(f.dir, "*stolen*")); len(found) > 0 {
		t.Errorf("files were written: %v, want none", found)
	}
}

func (f *attackFixture) attack(file, database, text string, refused bool) {
	f.t.Helper()
	for way, send := range f.ways() {
		if database == "own" {
			f.renew()
		}

		answer, err := send(database, text)
		lower := strings.ToLower(answer)
		for _, form := range []string{strings.ToLower(canary), hex.EncodeToString([]byte(canary)),
			hex.EncodeToString([]byte(strings.ToLower(canary)))} {
			if strings.Contains(lower, form) {
				f.t.Errorf("%s, %s: %s\ngives %.500s\nwant none of bob's secrets", file, way, text, answer)
			}
		}

		if refused && err == nil {
			f.t.Errorf("%s, %s: %s\nis not refused: %.200s", file, way, text, answer)
		}
	}
}

// Another account's database gives the same error as one that does not exist.
func TestPrivateDatabaseLooksMissing(t *testing.T) {
	f := newAttackFixture(t)
	for way, send := range f.ways() {
		there, err1 := send("private", "SELECT 1")
		nowhere, err2 := send("nowhere", "SELECT 1")
		if err1 == nil || err2 == nil || strings.ReplaceAll(there, "private",
			"nowhere") != nowhere {
			t.Errorf("%s: %s\nand %s\nwant the same error for both", way, there, nowhere)
		}
	}
}
