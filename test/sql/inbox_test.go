package sql

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"trivet/test/internal/harness"
)

// TestMailReachesItsRecipients writes by SMTP to an alias with an inbox table, in every way that leads to it.
func TestMailReachesItsRecipients(t *testing.T) {
	t.Parallel()
	s := harness.NewMailShop(t)
	d := s.Create("desk", "postgresql")
	run := func(line string) { s.Command("", strings.Fields(strings.ReplaceAll(line, "@", "@"+domain))...) }
	write := func(to, subject, text string) {
		other := d
		other.Address = to
		other.Receive("ann@far.example", subject, "\n"+text)
	}
	// Rows come in order, so the row of a later message to the account itself ends the wait.
	rows := func(t *testing.T, want string) {
		write(d.Address, "end", "")
		d.Yields("SELECT count(*) FROM mail_inbox WHERE subject = 'end'", "1")
		if got := d.Run("SELECT reply_text FROM mail_inbox WHERE subject <> 'end' ORDER BY id"); got != want {
			t.Errorf("got the rows %q, want %q", got, want)
		}
		d.Run("DELETE FROM mail_inbox")
	}
	help := "help@" + domain
	s.Command(password, "account", "add", "ida@"+domain, "--password-stdin")
	run("alias add help@ ida@")
	run("database inbox desk desk@")
	run("database inbox desk help@")

	s.Step("junk", func(t *testing.T) {
		forged := d
		forged.Address = help
		forged.Receive("forger@other.example", "DMARC fails", "\nrescued")
		rows(t, "")
		c := s.RawIMAP("ida")
		defer c.Close()
		c.Must("SELECT Junk", "COPY 1 Archive", "MOVE 1 INBOX")
		rows(t, "rescued")
	})
	s.Step("own words", func(t *testing.T) {
		write(help, "Setup", "I get:\n> Error 4711")
		rows(t, "I get:\n> Error 4711")
	})
	s.Step("script from Dovecot", func(t *testing.T) {
		dir := t.TempDir()
		if err := os.WriteFile(filepath.Join(dir, ".dovecot.sieve"), []byte("# f\xfcr Ida\n"+`
			require ["ihave", "editheader", "regex", "subaddress", "vacation"];
			deleteheader "X-Spam-Status";
			if allof(ihave "fileinto", address :detail "Delivered-To" "shop", header :regex "subject" "\\<sale\\>") {
				fileinto "Trash"; vacation :subject "Away" "Until May";
			}`), 0o644); err != nil {
			t.Fatal(err)
		}
		s.Command("", "sieve", "import", "ida@"+domain, dir, "--charset", "windows-1252")
		s.Has(string(s.Plain("sieve", "show", "ida@"+domain, "dovecot.orig")), "für Ida")
		shop := d
		shop.Address = "help+shop@" + domain
		write(shop.Address, "Our sale begins", "filed")
		rows(t, "filed")
		if reply := shop.Copies("Away", 1).Data; strings.Contains(reply, "ida@") || s.MailboxSize("ida", "Trash") != 1 {
			t.Errorf("the message is not filed, or the reply names Ida:\n%s", reply)
		}
	})
	s.Step("addresses", func(t *testing.T) {
		write("help+17@"+domain, "a", "subaddress")
		run("domain add second.example")
		run("domain set second.example --alias-of " + domain)
		write("help@second.example", "b", "alias domain")
		run("forward add ida@ admin@")
		write(help, "c", "forward")
		run("domain rename " + domain + " renamed.example")
		d = s.Connect(d.Name)
		write(help, "d", "rename")
		rows(t, "subaddress,alias domain,forward,rename")
	})
	s.Verify()
}
