package fetch

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"log"
	"log/slog"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/emersion/go-imap/v2"
	"github.com/emersion/go-imap/v2/imapserver"
	"github.com/emersion/go-imap/v2/imapserver/imapmemserver"

	"trivet/internal/mail/submit"
	"trivet/rule"
	"trivet/storage"
	"trivet/storage/message"
	"trivet/storage/storagetest"
)

const password = "canary-password"

// fixture has ann's account here, and one at another server.
type fixture struct {
	*storagetest.Fixture
	ctx     context.Context
	service *Service
	ann     storage.Account
	other   *imapmemserver.User
	source  Source
	notices []string
	screen  func() // runs once, after a message is read and before it is stored
}

func newFixture(t *testing.T) *fixture {
	f := &fixture{Fixture: storagetest.NewFixture(t), ctx: t.Context(), other: imapmemserver.NewUser("ann", password)}
	f.ann = f.AddAccount("ann@example.org")
	f.source = Source{Ref: Ref{Account: f.ann.ID}, Server: "imap://" + f.serve(), User: "ann", Password: password}
	quiet := slog.New(slog.DiscardHandler)
	submitter := submit.New(submit.Config{Hostname: "mx.example.org",
		Store: f.Store, Scripts: f.Store.Scripts(), Preferences: f.Store, Logger: quiet,
		Clock: f.Clock.Now, Limits: submit.Limits{Hourly: storage.SubmissionLimit{Messages: 2, Recipients: 2}}})
	f.service = New(Config{Store: f.Store, Log: quiet, Now: f.Clock.Now, Largest: func() int64 { return 2 << 20 },
		Dial: new(net.Dialer).DialContext,
		Prepare: func(ctx context.Context, m submit.Fetched) ([]storage.Delivery, error) {
			m.Screen = func(context.Context, *submit.Transaction, *submit.Message) error { return nil }
			if screen := f.screen; screen != nil {
				f.screen = nil
				screen()
			}
			return submitter.PrepareFetched(ctx, m)
		},
		Notify: func(_ context.Context, s Source) error {
			f.notices = append(f.notices, s.Problem)
			return nil
		}})
	return f
}

func (f *fixture) serve() string {
	memory := imapmemserver.New()
	memory.AddUser(f.other)
	f.Must(f.other.Create("INBOX", nil))
	server := imapserver.New(&imapserver.Options{InsecureAuth: true, Logger: log.New(io.Discard, "", 0),
		Caps: imap.CapSet{imap.CapIMAP4rev1: {}, imap.CapUIDPlus: {}},
		NewSession: func(*imapserver.Conn) (imapserver.Session, *imapserver.GreetingData, error) {
			return memory.NewSession(), nil, nil
		}})
	l, err := net.Listen("tcp", "127.0.0.1:0")
	f.Must(err)
	go server.Serve(l)
	f.T.Cleanup(func() { server.Close() })
	return l.Addr().String()
}

func (f *fixture) add(newOnly bool) {
	var err error
	f.source, err = f.service.Add(f.ctx, f.source, newOnly)
	f.Must(err)
}

func (f *fixture) arrive(subjects ...string) { f.arriveAt(f.Clock.Now(), subjects...) }

func (f *fixture) arriveAt(date time.Time, subjects ...string) {
	for _, subject := range subjects {
		f.append(date, []byte("Return-Path: <boss@example.org>\r\nFrom: boss@example.org\r\nSubject: "+
			subject+"\r\n\r\ntext\r\n"))
	}
}

func (f *fixture) append(date time.Time, text []byte) {
	f.Must(storagetest.ErrorOf(f.other.Append("INBOX", bytes.NewReader(text), &imap.AppendOptions{Time: date})))
}

// after lets time pass, runs what is due, and checks the subjects in the inbox and the problem.
func (f *fixture) after(d time.Duration, subjects, problem string) {
	f.T.Helper()
	f.Clock.Advance(d)
	tasks, err := f.service.Job(func() bool { return true }).Tasks(f.ctx)
	f.Must(err)
	for _, task := range tasks {
		f.Must(task.Run(f.ctx))
	}
	var got []string
	for _, item := range f.AllItems(f.Inbox(f.ann), 0) {
		subject, _ := message.FindHeader(f.Body(item.MessageID), "Subject")
		got = append(got, subject)
	}
	s, err := f.Fetching.Source(f.ctx, f.source.Ref)
	f.Must(err)
	if strings.Join(got, " ") != subjects || s.Problem != problem {
		f.T.Fatalf("got %q and %+v, want %q and %q", got, s.Status, subjects, problem)
	}
}

func (f *fixture) wantLeft(n uint32) {
	f.T.Helper()
	status, err := f.other.Status("INBOX", &imap.StatusOptions{NumUnseen: true})
	f.Must(err)
	if *status.NumUnseen != n {
		f.T.Fatalf("%d unread messages at the source, want %d", *status.NumUnseen, n)
	}
}

func TestSchedule(t *testing.T) {
	f := newFixture(t)
	yesterday := f.Clock.Now().Add(-24 * time.Hour)
	f.arriveAt(yesterday, "a", "a")
	f.add(false)
	f.after(0, "a a", "")
	if date := f.AllItems(f.Inbox(f.ann), 0)[0].InternalDate; date.Unix() != yesterday.Unix() {
		t.Errorf("received %v", date)
	}
	f.arrive("b")
	f.after(9*time.Minute, "a a", "")
	f.after(time.Minute, "a a b", "")
	f.arrive("c")
	f.Must(f.service.Change(f.ctx, Change{Ref: f.source.Ref, Paused: new(true)}))
	f.after(time.Hour, "a a b", "")
	f.source.User, f.source.Mailbox = "ann", "inbox"
	f.add(false) // the same source continues where it was
	f.Must(f.SetDisabled(f.ctx, f.ann.Address, true))
	f.after(0, "a a b", "")
	f.Must(f.SetDisabled(f.ctx, f.ann.Address, false))
	f.after(0, "a a b c", "")
	f.after(17520*time.Hour, "a a b c", "")
	f.Clock.Set(-17520 * time.Hour) // the clock was wrong
	f.arrive("d")
	f.after(0, "a a b c d", "")
	f.wantLeft(5)
	f.Sound()
}

func TestAddingAgainWithNewOnly(t *testing.T) {
	f := newFixture(t)
	f.add(false)
	f.arrive("imported")
	f.add(true)
	f.arrive("a")
	f.add(false)
	f.after(0, "a", "")
}

func TestFormerLeaderMakesNoDuplicate(t *testing.T) {
	f := newFixture(t)
	f.arrive("a", "b")
	f.add(false)
	f.screen = func() { New(f.service.cfg).run(f.ctx, f.source) }
	f.after(0, "a b", "")
}

func TestPausingStopsARunningPass(t *testing.T) {
	f := newFixture(t)
	f.arrive("a")
	f.source.Delete = true
	f.add(false)
	f.screen = func() { f.Must(f.service.Change(f.ctx, Change{Ref: f.source.Ref, Paused: new(true)})) }
	f.after(0, "", "")
	f.wantLeft(1)
}

func TestRenumberedSource(t *testing.T) {
	f := newFixture(t)
	earlier := f.Clock.Now().Add(-time.Hour)
	f.arriveAt(earlier, "old")
	f.add(true)
	f.arrive("a", "b")
	f.after(0, "a b", "")
	f.Must(f.other.Delete("INBOX"))
	f.Must(f.other.Create("INBOX", nil))
	f.after(time.Hour, "a b", "")
	f.arrive("c", "b", "a", "a")
	f.arriveAt(earlier, "old")
	f.after(time.Hour, "a b c a", "")
	f.Must(f.service.Change(f.ctx, Change{Ref: f.source.Ref, Delete: new(true)}))
	f.after(0, "a b c a", "")
	f.wantLeft(1)
}

func TestMessageThatReturnsArrivesOnce(t *testing.T) {
	f := newFixture(t)
	f.arrive("a", "b")
	f.add(false)
	f.after(0, "a b", "")
	for _, uid := range []uint32{1, 3} { // its owner archives it, and moves it back
		r, err := f.service.open(f.ctx, &f.source)
		f.Must(err)
		f.Must(r.delete(f.ctx, []uint32{uid}))
		f.Must(r.Close())
		f.after(time.Hour, "a b", "")
		f.arrive("a")
		f.after(time.Hour, "a b", "")
	}
}

func TestReusedUIDsAreComparedBeforeDeletion(t *testing.T) {
	f := newFixture(t)
	f.arrive("a", "b", "c")
	f.add(false)
	f.after(0, "a b c", "")
	f.Must(f.other.Delete("INBOX"))
	f.Must(f.other.Create("INBOX", nil))
	f.Exec("UPDATE fetch_seen SET validity = validity + 1") // as if UIDVALIDITY had not changed
	f.arrive("a", "new", "huge\r\n\r\n"+strings.Repeat("x", 3<<20))
	f.source.Delete = true
	f.add(false)
	f.screen = func() { New(f.service.cfg).run(f.ctx, f.source) } // a former leader
	f.after(0, "a b c new", ProblemSkipped)
	f.wantLeft(1)
}

func TestOnlyStoredMessagesAreDeleted(t *testing.T) {
	f := newFixture(t)
	f.arrive("huge\r\n\r\n"+strings.Repeat("x", 3<<20), "large\r\n\r\n"+strings.Repeat("x", 3<<19), "odd\n\n\x00\r.")
	f.source.Delete = true
	f.add(false)
	f.Must(f.SetQuota(f.ctx, f.ann.Address, 100, 0))
	f.after(0, "", ProblemQuota)
	f.wantLeft(3)
	f.Must(f.SetQuota(f.ctx, f.ann.Address, 0, 0))
	f.after(time.Hour, "large odd", ProblemSkipped)
	f.wantLeft(1)
	f.Sound()
}

func TestOwnerIsToldOnce(t *testing.T) {
	f := newFixture(t)
	f.add(false)
	f.Exec("UPDATE fetch_source SET password = 'changed'")
	for _, want := range []string{"[]", "[]", "[login]", "[login]"} {
		f.after(time.Hour, "", ProblemLogin)
		if fmt.Sprint(f.notices) != want {
			t.Fatalf("notices: %v, want %s", f.notices, want)
		}
	}
	f.Exec("UPDATE fetch_source SET password = ?", password)
	f.after(39*time.Minute, "", ProblemLogin)
	f.after(time.Minute, "", "")
}

func TestRulesForwardAsTheUser(t *testing.T) {
	f := newFixture(t)
	f.Must(f.SetRules(f.ctx, f.ann.ID, []rule.Rule{{
		If:   rule.Condition{Test: rule.Contains, Headers: []string{sourceField}, Value: "ann at"},
		Then: []rule.Action{{Do: rule.Label, Value: "other"}, {Do: rule.Forward, Value: "ann@far.example"}}}}))
	f.arrive("a")
	f.add(false)
	f.after(0, "a", "")
	queued := f.Queued(storage.QueueFilter{})[0].Message
	text, labels := f.Body(queued.MessageID), f.AllItems(f.Inbox(f.ann), 0)[0].Keywords
	if labels != "other" || queued.Sender != f.ann.Address || !bytes.Contains(text, []byte(`From: "boss via ann" <ann@`)) {
		t.Errorf("labelled %q, and forwarded from %s:\n%s", labels, queued.Sender, text)
	}
	f.append(f.Clock.Now(), text) // it comes round again
	f.arrive("b", "c", "d")
	f.after(2*time.Hour, "a b c", ProblemStore) // the hourly limit
	f.after(2*time.Hour, "a b c d", "")
}

func TestSourceFollowsItsAccount(t *testing.T) {
	f := newFixture(t)
	f.source.Delete = true
	f.add(false)
	f.Must(storagetest.ErrorOf(f.People.RenameAccount(f.ctx, f.ann.Address, "anna@example.org")))
	f.arrive("a")
	f.after(0, "a", "")
	data, err := f.Engine().AccountData(f.ctx, f.ann.ID)
	if export := fmt.Sprint(data, err); !strings.Contains(export, f.source.Server) || strings.Contains(export, password) {
		t.Errorf("exported %s", export)
	}
	others := Ref{Account: f.AddAccount("bob@example.org").ID, ID: f.source.ID}
	if f.service.Remove(f.ctx, others) == nil || f.service.Change(f.ctx, Change{Ref: others}) == nil {
		t.Error("another account can change the source")
	}
	f.arrive("b")
	f.Must(storagetest.ErrorOf(f.Engine().StandAlone(f.ctx)))
	f.after(time.Hour, "a", ProblemRestored)
	f.Must(f.RemoveAccount(f.ctx, "anna@example.org"))
	f.ExpireRemovals()
	if n := f.Count("SELECT count(*) FROM fetch_source") + f.Count("SELECT count(*) FROM fetch_seen"); n != 0 {
		t.Errorf("%d rows outlive the account", n)
	}
}

func TestErasureRemovesSources(t *testing.T) {
	f := newFixture(t)
	f.arrive("a")
	f.add(false)
	f.after(0, "a", "")
	bob := f.AddAccount("bob@example.org")
	for _, a := range []storage.Account{f.ann, bob} {
		f.Must(storagetest.ErrorOf(f.Fetching.Save(f.ctx, Source{Ref: Ref{Account: a.ID}, OAuth: a.Address})))
	}
	f.Must(storagetest.ErrorOf(f.Erasures.Erase(f.ctx, f.ann.Address, "", false)))
	for rows, want := range map[string]int{
		"fetch_seen":   0,
		"fetch_source": 1,
		"fetch_source WHERE password = '' AND token = 'bob@example.org'": 1,
	} {
		if n := f.Count("SELECT count(*) FROM " + rows); int(n) != want {
			t.Errorf("%d rows in %s, want %d", n, rows, want)
		}
	}
}

func TestAddRefuses(t *testing.T) {
	f := newFixture(t)
	for i := range 10 {
		f.Must(storagetest.ErrorOf(f.Fetching.Save(f.ctx, Source{Ref: f.source.Ref, User: fmt.Sprint(i)})))
	}
	for want, change := range map[string]func(*Source){
		"at most 10":         func(*Source) {},
		"check the password": func(s *Source) { s.Password = "wrong" },
		`open "Nowhere"`:     func(s *Source) { s.Mailbox = "Nowhere" },
		"one line":           func(s *Source) { s.User = "ann\r\nBcc: x" },
		"1 to 1440":          func(s *Source) { s.Minutes = -1 },
		"not an IMAP server": func(s *Source) { s.Server = "pop3://127.0.0.1" },
	} {
		source := f.source
		change(&source)
		if _, err := f.service.Add(f.ctx, source, false); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
	for range maxTries {
		f.Must(f.service.CountTry(f.ann.ID))
	}
	if f.service.CountTry(f.ann.ID) == nil {
		t.Error("logins are not limited")
	}
}

func TestFetchAddsNothingThatTheAccountHasOrHad(t *testing.T) {
	f := newFixture(t)
	f.arrive("one", "two")
	f.add(false)
	f.after(0, "one two", "")
	archive, err := f.Store.Mailbox(f.ctx, f.ann.ID, "Archive")
	f.Must(err)
	first := []storage.Range{{First: 1, Last: f.AllItems(f.Inbox(f.ann), 0)[0].UID}}
	f.Must(storagetest.ErrorOf(f.Store.Move(f.ctx, f.Inbox(f.ann).ID, first, archive.ID)))

	f.Must(f.Store.Fetching.Remove(f.ctx, f.source.Ref))
	f.arrive("three")
	f.add(false)
	f.after(0, "two three", "")
}
