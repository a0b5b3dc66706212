package managesieve

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"slices"
	"strings"
	"testing"

	"trivet/internal/mail/sieve"
	"trivet/internal/mail/sieve/scripts"
	"trivet/internal/protocol/mailconn"
	"trivet/internal/protocol/mailconn/conntest"
	"trivet/storage"
)

const ok = "OK …"

func logIn(user string) string {
	return fmt.Sprintf(`AUTHENTICATE "PLAIN" %q`, conntest.Plain(user, conntest.Password))
}

func put(name, source string) string {
	return fmt.Sprintf("PUTSCRIPT %q {%d+}\r\n%s", name, len(source), source)
}

func dial(f *conntest.Fixture) (c *conntest.Client, capabilities []string) {
	c = conntest.Dial(f.T, f.Serve(NewServer(f.Sieve, f.Config)))
	return c, c.Until(ok)
}

func login(f *conntest.Fixture) *conntest.Client {
	c, _ := dial(f)
	c.Say(logIn(conntest.Ann), ok)
	return c
}

func TestScripts(t *testing.T) {
	c := login(conntest.NewFixture(t))
	c.Say(`PUTSCRIPT "a" "stop;"`, ok)
	c.Say(`setactive "a"`, ok)
	c.Say(put("a", "# ü \t\nkeep;\r\n"), ok)
	c.Say(`GETSCRIPT "a"`, "{14}", "# ü \t\n", "keep;", "", ok)
	c.Say("PUTSCRIPT {5}\r\nü \"\\ {5+}\r\nkeep;\r\n", ok)
	c.Say(`GETSCRIPT "ü \"\\"`, "{5}", "keep;", ok)
	c.Say(`RENAMESCRIPT "a" "b"`, ok)
	c.Say(`LISTSCRIPTS`, `"b" ACTIVE`, `"ü \"\\"`, ok)
	c.Say(`RENAMESCRIPT "ü \"\\" "b"`, "NO (ALREADYEXISTS) …")
	c.Say(`DELETESCRIPT "b"`, "NO (ACTIVE) …")
	c.Say(put("b", "\nrequire \"nonsense\";"), `NO "line 2: …nonsense…"`)
	c.Say(`CHECKSCRIPT "nonsense;"`, `NO "line 1: …"`)
	c.Say(`CHECKSCRIPT "keep;"`, ok)
	c.Say(`PUTSCRIPT "" "keep;"`, `NO "…name…"`)
	c.Say(`SETACTIVE ""`, ok)
	c.Say(`DELETESCRIPT "b"`, ok)
	c.Say(`NOOP "x"`, `OK (TAG "x") …`)
	c.Say(`LOGOUT`, ok, "EOF")
}

func TestAccountsAreSeparate(t *testing.T) {
	c := login(conntest.NewFixture(t))
	c.Say(put("a", "keep;")+"\r\nUNAUTHENTICATE\r\nLISTSCRIPTS", ok, ok, `NO "Log in first"`)
	c.Say(logIn(conntest.Bob)+"\r\nLISTSCRIPTS", ok, ok)
	for _, command := range []string{`GETSCRIPT "a"`, `SETACTIVE "a"`, `DELETESCRIPT "a"`, `RENAMESCRIPT "a" "b"`} {
		c.Say(command, "NO (NONEXISTENT) …")
	}
}

func TestLogin(t *testing.T) {
	f := conntest.NewFixture(t)
	f.Remote = true
	c, capabilities := dial(f)
	if !slices.Contains(capabilities, `"STARTTLS"`) || !slices.Contains(capabilities, `"SASL" ""`) {
		t.Errorf("without TLS: %q", capabilities)
	}
	c.Say(logIn(conntest.Ann), "NO (ENCRYPT-NEEDED) …")
	c.Say("STARTTLS", ok)
	c.StartTLS()
	if again := fmt.Sprint(c.Until(ok)); strings.Contains(again, "STARTTLS") || !strings.Contains(again, "PLAIN") {
		t.Errorf("with TLS: %s", again)
	}
	c.Say(logIn("nobody@example.org"), `NO "User name or password is wrong"`)
	c.Say("AUTHENTICATE \"PLAIN\"\r\n\"*\"", `""`, `NO "Authentication cancelled"`)
	c.Say(`AUTHENTICATE "PLAIN"`, `""`)
	c.Say(literal(conntest.Plain(conntest.Ann, conntest.Password))+"\r\nNOOP", ok, ok)
	c.Say("CAPABILITY")
	c.Until(`"OWNER" "` + conntest.Ann + `"`)
}

func TestTryLater(t *testing.T) {
	f := conntest.NewFixture(t)
	f.SetLevel(8)
	log, err := os.CreateTemp(t.TempDir(), "log")
	f.Must(err)
	defer log.Close()
	f.Config.Logger = slog.New(slog.NewTextHandler(log, nil))
	login(f).Say("LISTSCRIPTS\r\n"+put("a", "keep;"), ok, "NO (TRYLATER) …")
	if logged, _ := os.ReadFile(log.Name()); !strings.Contains(string(logged), "upgrade all nodes") {
		t.Errorf("the log lacks the cause: %s", logged)
	}
	f.Config.Barrier = func(context.Context) error { return &storage.Error{Kind: storage.KindNoQuorum} }
	c, _ := dial(f)
	c.Say(logIn(conntest.Ann), "NO (TRYLATER) …")
}

func TestLimits(t *testing.T) {
	f := conntest.NewFixture(t)
	c := login(f)
	c.Say(put("0", "#"+strings.Repeat("x", sieve.MaxScriptBytes-2)+"\n"), ok)
	c.Say(put("0", strings.Repeat("LOGOUT\r\n", sieve.MaxScriptBytes/8+1)), "NO (QUOTA/MAXSIZE) …")
	c.Say(`HAVESPACE "a" 99999999999999999999`, "NO (QUOTA/MAXSIZE) …")
	c.Say(`HAVESPACE "a" 100`, ok)
	for i := range scripts.MaxScripts {
		c.Say(put(fmt.Sprint(i), "keep;"), ok)
	}
	c.Say(put("a", "keep;"), "NO (QUOTA/MAXSCRIPTS) …")
	c.Say(`PUTSCRIPT "a" {99999999999999999999+}`, "BYE (QUOTA/MAXSIZE) …", "EOF")

	c, _ = dial(f)
	c.Say("NOOP "+literal(strings.Repeat("x", mailconn.MaxLine+1)), "NO (QUOTA/MAXSIZE) …")
	c.Say("NOOP {0+}\r\n {0+}\r\n {0+}\r\n", `BYE "Too many literals"`, "EOF")
}

// The literal of a refused command is never run as a command.
func TestMalformedCommands(t *testing.T) {
	c := login(conntest.NewFixture(t))
	for _, start := range []string{`WHAT`, `"NOOP"`, `PUTSCRIPT`, `PUTSCRIPT a`, `PUTSCRIPT "a`,
		`PUTSCRIPT "\a"`, `PUTSCRIPT "a" "b" "c"`, `HAVESPACE "a"`, `AUTHENTICATE`} {
		c.Say(start+" {8+}\r\nLOGOUT\r\n\r\nNOOP", `NO "…"`, `OK "Done"`)
	}
}

// FuzzCommands checks that no command is both answered and refused.
func FuzzCommands(fuzz *testing.F) {
	fuzz.Add(true, put("a", "keep;")+"\r\nGETSCRIPT \"a\"\nHAVESPACE \"\\\\\" 1\nRENAMESCRIPT {1}\na \"b\"\nLOGOUT\n")
	fuzz.Add(false, "AUTHENTICATE \"LOGIN\"\r\n\"YQ==\"\r\n{1+}\r\n*\r\nSTARTTLS\r\nNOOP \"\"\r\n")
	f := conntest.NewFixture(fuzz)
	f.Config.TLS = nil
	server := NewServer(f.Sieve, f.Config)
	fuzz.Fuzz(func(t *testing.T, loggedIn bool, input string) {
		var output strings.Builder
		server.ServeLocal(conntest.Replay(input, &output), func(c *mailconn.Conn) {
			s := &session{mailconn.NewSession(c, dialect), f.Sieve}
			if loggedIn {
				s.Who.AccountID = f.Ann.ID
			}
			for err := error(nil); !errors.Is(err, io.EOF); output.Reset() {
				err = s.dispatch()
				s.W.Flush()
				if err == nil || errors.Is(err, io.EOF) || errors.Is(err, mailconn.ErrDone) {
					continue
				}
				_, refused := errors.AsType[*mailconn.Refusal](err)
				if !refused || strings.Contains(output.String(), "OK ") {
					t.Fatalf("the response %q came with the error %v", output.String(), err)
				}
			}
		})
	})
}

// FuzzStrings checks that the parser reads any strings as they were written.
func FuzzStrings(f *testing.F) {
	f.Add(`a "\ {1}`, "b\r\n\xff")
	f.Add(strings.Repeat(`"`, maxQuoted), "")
	f.Fuzz(func(t *testing.T, a, b string) {
		r := bufio.NewReader(strings.NewReader("X " + quote(a) + " " + quote(b) + "\r\n"))
		got, err := readWords(r, int64(len(a)+len(b)))
		if err != nil || !slices.Equal(got, []word{{"X", true}, {text: a}, {text: b}}) || r.Buffered() > 0 {
			t.Errorf("got %v, %v", got, err)
		}
	})
}
