package migrate

import (
	"bufio"
	"context"
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"
)

// mockGmail returns a source that answers as Gmail's documentation says, and refuses all tokens. heard
// returns the lines that it has received since the last call.
func mockGmail(t *testing.T, mechanism, trash string) (src *IMAP, heard func() string) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	t.Cleanup(func() { l.Close() })
	const opened = "* 0 EXISTS\r\n* OK [UIDVALIDITY 1] valid\r\n"
	responses := map[string]string{
		"CAPABILITY": "* CAPABILITY IMAP4rev1 SASL-IR UIDPLUS MOVE X-GM-EXT-1 AUTH=" + mechanism + "\r\n",
		"LIST":       "* LIST () \"/\" INBOX\r\n* LIST (" + trash + ") \"/\" \"[Gmail]/Bin\"\r\n",
		"SELECT":     opened, "EXAMINE": opened,
	}
	lines := make(chan string, 100)
	go func() {
		conn, err := l.Accept()
		if err != nil {
			return
		}
		defer conn.Close()
		fmt.Fprint(conn, "* OK ready\r\n")
		for in := bufio.NewScanner(conn); in.Scan(); {
			lines <- in.Text()
			words, status := strings.Fields(in.Text()), "OK"
			if words[1] == "AUTHENTICATE" {
				fmt.Fprint(conn, "+ e30=\r\n")
				in.Scan()
				lines <- "response <" + in.Text() + ">"
				status = "NO"
			}
			fmt.Fprintf(conn, "%s%s %s done\r\n", responses[words[1]], words[0], status)
		}
	}()
	return sourceAt(t, "imap://"+l.Addr().String()), func() (all string) {
		for len(lines) > 0 {
			all += <-lines + "\n"
		}
		return all
	}
}

func TestRefusedTokenIsAcknowledged(t *testing.T) {
	for mechanism, want := range map[string]string{"XOAUTH2": "response <>", "OAUTHBEARER": "response <AQ==>"} {
		src, heard := mockGmail(t, mechanism, "")
		src.Token = func(context.Context, string) (string, error) { return "expired", nil }
		err := src.Open(t.Context(), "")
		if got := heard(); err == nil || !strings.Contains(got, want) {
			t.Errorf("%v after\n%s", err, got)
		}
	}
}

func TestDeletingAtGmail(t *testing.T) {
	for _, test := range []struct{ trash, from, want string }{
		{`\Trash`, "INBOX", `UID MOVE 7 "[Gmail]/Bin"`},
		{`\Trash`, "[Gmail]/Bin", "UID EXPUNGE 7"},
		{"", "INBOX", "only be archived"},
	} {
		src, heard := mockGmail(t, "PLAIN", test.trash)
		must(t, src.Open(t.Context(), "secret"))
		err := src.Delete(&Mailbox{Name: test.from, Validity: "1"}, []uint32{7})
		if got := fmt.Sprint(heard(), err); !strings.Contains(got, test.want) {
			t.Errorf("%+v:\n%s", test, got)
		}
	}
}

func TestImportWarnsOfGmailsSettings(t *testing.T) {
	here := newAccount(t)
	for _, unfiltered := range []bool{false, true} {
		src, _ := mockGmail(t, "PLAIN", `\Trash`)
		src.Unfiltered = unfiltered
		must(t, src.Open(t.Context(), "secret"))
		if notes := here.run(src, Options{}, 0, 0, 0).Notes; slices.Contains(notes, gmailFilters) == unfiltered {
			t.Errorf("unfiltered %v: %q", unfiltered, notes)
		}
	}
}
