package pop3

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"trivet/internal/protocol/mailconn"
	"trivet/internal/protocol/mailconn/conntest"
	"trivet/internal/testkit/await"
	"trivet/storage"
	"trivet/storage/storagetest"
)

const (
	short = "Subject: a\r\n\r\nb\r\n"
	ok    = "+OK…"
)

var (
	logIn    = "AUTH PLAIN " + conntest.Plain(conntest.Ann, conntest.Password)
	noQuorum = &storage.Error{Kind: storage.KindNoQuorum}
)

// fixture is a server whose store can be made to fail.
type fixture struct {
	*conntest.Fixture
	inbox   storage.Mailbox
	server  *mailconn.Server
	address string

	unreadable, cutOff atomic.Bool
	opened             atomic.Int32 // calls of OpenBody, which may download from S3
}

func newFixture(t testing.TB, messages ...string) *fixture {
	f := &fixture{Fixture: conntest.NewFixture(t)}
	f.inbox = f.Inbox(f.Ann)
	for _, m := range messages {
		f.MustAppend(f.inbox, []byte(m), 0)
	}
	f.Config.Barrier = func(context.Context) error {
		if f.cutOff.Load() {
			return noQuorum
		}
		return nil
	}
	return f
}

func (f *fixture) OpenBody(ctx context.Context, content int64) (*storage.Body, error) {
	f.opened.Add(1)
	if f.unreadable.Load() {
		return nil, errors.New("the bucket does not answer")
	}
	return f.Store.OpenBody(ctx, content)
}

func (f *fixture) RemoveItems(ctx context.Context, mailbox int64, uids []storage.Range) error {
	if f.cutOff.Load() {
		return noQuorum
	}
	return f.Store.RemoveItems(ctx, mailbox, uids)
}

func (f *fixture) dial() *conntest.Client {
	if f.server == nil {
		f.server = NewServer(f, f.Config)
		f.address = f.Serve(f.server)
	}
	c := conntest.Dial(f.T, f.address)
	c.Expect(ok)
	return c
}

func (f *fixture) login() *conntest.Client {
	c := f.dial()
	c.Say(logIn, ok)
	return c
}

// replay passes run a session whose client sends input.
func (f *fixture) replay(input string, output io.Writer, run func(*session)) {
	NewServer(f, f.Config).ServeLocal(conntest.Replay(input, output), func(c *mailconn.Conn) {
		run(&session{Session: mailconn.NewSession(c, dialect), store: f, sizes: newSizeCache(f)})
	})
}

func (f *fixture) wantFlags(want ...storage.Flags) {
	f.T.Helper()
	var got []storage.Flags
	for _, it := range f.AllItems(f.inbox, 0) {
		got = append(got, it.Flags)
	}
	if !slices.Equal(got, want) {
		f.T.Fatalf("the inbox has messages with the flags %v, want %v", got, want)
	}
}

func TestSizesAndLineEnds(t *testing.T) {
	c := newFixture(t, "A: b\r\n\r\n.\r\n..c\r\n", "A: b\n\n.\nc\n", "A: b\r\n\r\nc", "A: b\r\n").login()
	c.Say("LIST", ok, "1 16", "2 14", "3 11", "4 6", ".")
	c.Say("STAT", "+OK 4 47")
	c.Say("RETR 1", "+OK 16 octets", "A: b", "", "..", "...c", ".")
	c.Say("RETR 2", "+OK 14 octets", "A: b", "", "..", "c", ".")
	c.Say("retr 3", "+OK 11 octets", "A: b", "", "c", ".")
	c.Say("TOP 2 0", ok, "A: b", "", ".")
	c.Say("TOP 2 1", ok, "A: b", "", "..", ".")
	c.Say("TOP 3 99999999999999999999", ok, "A: b", "", "c", ".")
	c.Say("TOP 4 0", ok, "A: b", ".")
}

func TestQuitCommits(t *testing.T) {
	f := newFixture(t, short, short, short, short)
	f.MustAppend(f.inbox, []byte(short), storage.FlagDeleted)
	c := f.login()
	c.Say("DELE 2\r\nRSET\r\nDELE 1\r\nDELE 3\r\nDELE 3\r\nSTAT", ok, ok, ok, ok, "-ERR…", "+OK 3 51")
	f.wantFlags(0, 0, 0, 0, storage.FlagDeleted)
	before := f.Machine().Applied()
	c.Say("QUIT", ok, "EOF")
	f.wantFlags(0, 0, storage.FlagDeleted)
	if got := f.Machine().Applied() - before; got != 1 {
		t.Errorf("QUIT took %d commands, want 1", got)
	}
	f.login().Say("UIDL", ok, "1 00000002…", "2 00000004…", "3 00000005…", ".")
}

func TestOnlyRetrMarksAsRead(t *testing.T) {
	f := newFixture(t, short, short, short)
	c := f.login()
	c.Say("RETR 1\r\nRSET\r\nRETR 2\r\nTOP 3 9\r\nQUIT")
	c.Until("EOF")
	f.wantFlags(0, storage.FlagSeen, 0)
}

func TestBrokenConnectionDeletesNothing(t *testing.T) {
	f := newFixture(t, short)
	c := f.login()
	c.Say("DELE 1", ok)
	io.WriteString(c, "QUIT") // without its line end
	c.Close()
	await.True(t, "the session ends", func() bool { return f.server.Sessions() == 0 })
	f.wantFlags(0)

	gone, output := io.Pipe()
	gone.Close()
	f.replay(logIn+"\r\nRETR 1\r\nDELE 1\r\nQUIT\r\n", output, func(s *session) { s.Run(s.dispatch) })
	f.wantFlags(0)
}

func TestSessionsSideBySide(t *testing.T) {
	f := newFixture(t, short, short)
	first, second := f.login(), f.login()
	first.Say("DELE 2\r\nQUIT", ok, ok)
	f.MustAppend(f.inbox, []byte(short), 0)
	second.Say("STAT\r\nRETR 2\r\nDELE 2\r\nQUIT", "+OK 2 34", "-ERR The message was moved…", ok, ok)
	validity := fmt.Sprintf("%08x", f.inbox.UIDValidity)
	f.login().Say("UIDL", ok, "1 00000001"+validity, "2 00000003"+validity, ".")
	f.dial().Say("USER "+conntest.Bob+"\r\nPASS "+conntest.Password+"\r\nSTAT", ok, ok, "+OK 0 0")
}

func TestLargeInbox(t *testing.T) {
	f := newFixture(t, short)
	for range 10 {
		all := []storage.Range{{First: 1, Last: 1 << 20}}
		f.Must(storagetest.ErrorOf(f.Copy(t.Context(), f.inbox.ID, all, f.inbox.ID)))
	}
	f.login().Say("STAT\r\nUIDL 1024", "+OK 1024 17408", "+OK 1024 00000400…")
}

func TestUnreadableBody(t *testing.T) {
	f := newFixture(t, short)
	f.unreadable.Store(true)
	c := f.login()
	const later = "-ERR [SYS/TEMP]…"
	c.Say("LIST 1\r\nRETR 1\r\nTOP 1 0\r\nDELE 1", "+OK 1 17", later, later, later)
	if n := f.opened.Load(); n != 2 {
		t.Errorf("%d bodies were opened, want only those for RETR and TOP", n)
	}
	f.unreadable.Store(false)
	c.Say("RETR 1\r\nDELE 1", ok, "Subject: a", "", "b", ".", ok)
}

func TestUnreadableEndOfBody(t *testing.T) {
	f := newFixture(t, string(storagetest.RawMessage(1, 1<<20)))
	f.Exec("UPDATE message SET size = size + 1") // the last chunk now seems damaged
	f.login().Say("RETR 1\r\nTOP 1 0", "-ERR [SYS/TEMP]…", ok)
}

func TestTopKeepsTheGuardAgainstDeletion(t *testing.T) {
	f := newFixture(t, short)
	c := f.login()
	f.unreadable.Store(true)
	c.Say("RETR 1", "-ERR [SYS/TEMP]…")
	f.unreadable.Store(false)
	c.Say("TOP 1 0", ok, "Subject: a", "", ".")
	c.Say("DELE 1\r\nQUIT", "-ERR [SYS/TEMP]…", ok)
	f.wantFlags(0)
}

func TestWithoutQuorum(t *testing.T) {
	f := newFixture(t, short)
	c := f.login()
	f.cutOff.Store(true)
	c.Say("DELE 1\r\nQUIT", ok, "-ERR [SYS/TEMP]…", "EOF")
	f.wantFlags(0)
	c = f.dial()
	for range mailconn.DefaultAuthFailures + 1 {
		c.Say("USER "+conntest.Ann+"\r\nPASS changed elsewhere", ok, "-ERR [SYS/TEMP]…")
	}
}

func TestLogin(t *testing.T) {
	f := newFixture(t)
	f.Remote = true
	c := f.dial()
	capabilities := func(last ...string) {
		t.Helper()
		c.Say("CAPA", ok, "CAPA", "TOP", "UIDL", "RESP-CODES", "AUTH-RESP-CODE", "PIPELINING")
		c.Expect(last...)
	}
	capabilities("STLS", ".")
	c.Say("USER a\r\n"+logIn, "-ERR [AUTH] A login needs TLS…", "-ERR [AUTH] A login needs TLS…")
	c.Say("STLS", ok)
	c.StartTLS()
	capabilities("SASL SCRAM-SHA-256-PLUS SCRAM-SHA-256 PLAIN LOGIN", "USER", ".")
	c.Say("STLS\r\nSTAT\r\nAPOP a b", "-ERR TLS is…", "-ERR Log in first", "-ERR Unknown command")
	c.Say("USER "+conntest.Ann+"\r\nPASS no\r\nPASS no", ok, "-ERR [AUTH]…", "-ERR Send USER first")
	c.Say("AUTH PLAIN\r\n*\r\nAUTH PLAIN !", "+ ", "-ERR …cancelled", "-ERR Malformed…")
	c.Say("AUTH plain\r\n"+conntest.Plain(conntest.Ann, conntest.Password), "+ ", ok)
	c.Say(logIn, "-ERR …after login")
}

func TestLimits(t *testing.T) {
	f := newFixture(t, short)
	f.Config.Limits.AuthFailures = 2
	f.dial().Say("STLS\r\n"+logIn, "-ERR Nothing may follow…", "EOF")
	f.dial().Say(strings.Repeat("x", mailconn.MaxLine), "-ERR The line is longer…", "EOF")
	f.dial().Say("USER a\r\nPASS b\r\nUSER a\r\nPASS b", ok, "-ERR [AUTH]…", ok, "-ERR [AUTH]…", "EOF")
	c := f.login()
	c.Say(strings.Repeat("RETR x\r\n", mailconn.MaxBadCommands))
	c.Until("-ERR 20 bad commands in a row")
	c.Expect("EOF")

	f.server, f.Config.Limits.Connections = nil, 1
	f.dial()
	conntest.Dial(t, f.address).Expect("-ERR [SYS/TEMP] Too many connections", "EOF")

	full := &session{messages: make([]message, 1), deleted: maxDeletions}
	if err := full.delete(t.Context(), "1"); err == nil || full.messages[0].deleted {
		t.Error("a deletion above the limit was accepted")
	}
}

func TestShutdownWaitsForDeletions(t *testing.T) {
	f := newFixture(t, short)
	idle, deleting := f.login(), f.login()
	deleting.Say("DELE 1", ok)
	go f.server.Shutdown(context.Background())
	idle.Expect("-ERR [SYS/TEMP] The server is shutting down", "EOF")
	deleting.Say("NOOP", ok)
	deleting.Say("QUIT", ok)
	f.wantFlags()
}

// FuzzCommands checks that each command is answered or refused, and never both.
func FuzzCommands(fuzz *testing.F) {
	fuzz.Add(true, "LIST\r\nUIDL 2\nTOP 1 0\r\nRETR 2\r\nDELE 1\r\nRSET\r\nRETR 4294967297\r\nQUIT\r\n")
	fuzz.Add(false, "CAPA\r\nAUTH\r\nAUTH LOGIN\r\nYQ==\r\n*\r\nUSER a\r\nPASS b\r\nSTLS\r\n")
	f := newFixture(fuzz, short, "A: b\n\n.")
	f.Config.TLS, f.Config.Barrier = nil, nil
	f.cutOff.Store(true) // keeps the messages
	fuzz.Fuzz(func(t *testing.T, loggedIn bool, input string) {
		if loggedIn {
			input = logIn + "\r\n" + input
		}
		var output strings.Builder
		f.replay(input, &output, func(s *session) {
			for err := error(nil); !errors.Is(err, io.EOF); output.Reset() {
				err = s.dispatch()
				s.W.Flush()
				if strings.Contains("\n"+output.String(), "\n+OK") != (err == nil) {
					t.Fatalf("the response %q came with the error %v", output.String(), err)
				}
			}
		})
	})
}

// pieces is a text that is stored in chunks of a size.
type pieces struct {
	text string
	size int
}

func (p pieces) Size() int64 { return int64(len(p.text)) }

func (p pieces) WriteRange(w io.Writer, _, _ int64) error {
	for piece := range slices.Chunk([]byte(p.text), p.size) {
		if _, err := w.Write(piece); err != nil {
			return err
		}
	}
	return nil
}

// FuzzEncode compares the encoder, for any chunk size, with one that has the whole message.
func FuzzEncode(f *testing.F) {
	for size := range uint8(4) {
		f.Add("A: b\r\n.c\n\r\n.\r\n\n\r.\r\r\n.d\r", size, 2*size)
	}
	f.Fuzz(func(t *testing.T, text string, chunk, top uint8) {
		var lines []string
		for line := range strings.Lines(text) {
			lines = append(lines, strings.TrimSuffix(strings.TrimSuffix(line, "\n"), "\r")+"\r\n")
		}
		if blank := slices.Index(lines, "\r\n"); blank >= 0 {
			lines = lines[:min(len(lines), blank+1+int(top))]
		}
		plain := strings.Join(lines, "")
		want := strings.ReplaceAll("\n"+plain, "\n.", "\n..")[1:]
		var got strings.Builder
		size, err := encode(&got, pieces{text, int(chunk) + 1}, int64(top))
		if err != nil || got.String() != want || size != int64(len(plain)) {
			t.Errorf("got %q of size %d, %v; want %q of size %d", got.String(), size, err, want, len(plain))
		}
	})
}
