package mail

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"trivet/test/internal/harness"
)

func TestOneNoticeCoversHeldAndKeptMail(t *testing.T) {
	t.Parallel()
	f := newAgency(t)
	ahead := f.WithClock()
	f.run("forward add ann@ gone@far.example ann@far.example")
	f.run("group add hr@ bob@ lawyer@far.example --senders members")

	f.doubtfulLetter("pills0", "Hello.", "ann")
	f.awaitSent("ann@far.example", "Subject: Kept here: 1")
	for i := range 3 {
		f.doubtfulLetter(fmt.Sprint("pills", i+1), "Hello.", "ann")
		f.junk(fmt.Sprint("pills", i+4), "Hello.", "ann")
		f.doubtfulLetter(fmt.Sprint("private", i), "Hello.", "bob", "hr")
	}
	f.awaitFolder("ann", "pills6", "Junk")
	f.wantSent("ann@far.example", "once a day", 1)

	ahead("25h")
	f.has(f.Arrives("ann@"+domain, "Subject: Not passed on: 6"), "gone@far.example (550 5.1.1): 3", "Junk", "!pills")
	f.wantSent("ann@far.example", "once a day", 2)

	// A member has what the group has refused.
	f.has(f.inbox("admin"), "!private", "!once a day")
	f.run("trace hr@", "5.7.2")
	f.Verify()
}

func TestKeptMailStaysWithItsAccount(t *testing.T) {
	t.Parallel()
	f := newAgency(t, "cat")
	f.run("alias set postmaster@ bob@")
	f.run("account disable cat@")
	f.run("forward add cat@ gone@far.example")
	f.junk("secret-junk", "Hello.", "cat")
	f.doubtfulLetter("secret-letter", "Hello.", "cat")
	f.has(f.Arrives("bob@"+domain, "once a day"), "cat@"+domain)
	f.Drained()

	f.run("account enable cat@")
	f.awaitFolder("cat", "secret-junk", "Junk")
	f.awaitFolder("cat", "secret-letter", "INBOX")

	// The bound is twice the quota.
	large := strings.Repeat("A long letter.\r\n", 9000)
	f.run("forward add ann@ gone@far.example")
	f.run("account quota ann@ --size 100KiB")
	for _, subject := range []string{"secret1", "secret2"} {
		f.doubtfulLetter(subject, large, "ann")
		f.awaitFolder("ann", subject, "INBOX")
	}
	f.doubtfulLetter("secret3", large, "ann")
	f.office().Until("queue list", "the mailbox is full")

	f.office().Later(30 * 24 * time.Hour)
	for attempts := 2; attempts < 20; attempts++ {
		f.run("queue retry " + fmt.Sprint(f.Queue().Recipients[0].ID))
		f.Wait("an attempt", func() bool { return f.Queue().Recipients[0].Attempts >= attempts })
	}

	f.office().IMAP("ann@"+domain, password, "SELECT INBOX", `STORE 1:* +FLAGS (\Deleted)`, "EXPUNGE")
	f.awaitFolder("ann", "secret3", "INBOX")
	f.has(f.inbox("bob")+f.office().IMAP("bob@"+domain, password, "STATUS Junk (MESSAGES)"), "!secret", "!gone@", "MESSAGES 0")
	f.Verify()
}

func TestWaitingKeptMailFollowsItsAccount(t *testing.T) {
	t.Parallel()
	f := newAgency(t, "cat")
	f.run("alias set postmaster@ bob@")

	large := strings.Repeat("A long letter.\r\n", 300)
	for _, user := range []string{"ann", "cat"} {
		f.run("forward add " + user + "@ gone@far.example")
		f.run("account quota " + user + "@ --size 1KiB")
		f.doubtfulLetter("first", large, user)
		f.awaitFolder(user, "first", "INBOX")
		f.doubtfulLetter("secret-of-"+user, large, user)
	}

	// Each account waits for its second letter, and for its notice.
	awaitAttempts := func(n int) {
		t.Helper()
		f.Wait("four waiting messages", func() bool {
			f.Try("", "queue", "retry", "--all")
			waiting := f.Queue().Recipients
			for _, r := range waiting {
				if r.Attempts < n || r.Address == "gone@far.example" {
					return false
				}
			}
			return len(waiting) == 4
		})
	}
	awaitAttempts(1)

	f.run("account disable ann@")
	f.run("account rename ann@ anna@")
	f.run("account remove cat@")
	awaitAttempts(f.Queue().Recipients[0].Attempts + 3)

	f.run("account enable anna@")
	f.run("account restore cat@")
	for _, user := range []string{"anna", "cat"} {
		f.run("account quota " + user + "@ --size 1MiB")
	}
	f.run("queue retry --all")
	f.Arrives("anna@"+domain, "secret-of-ann")
	f.Arrives("cat@"+domain, "secret-of-cat")
	f.has(f.inbox("bob")+f.inbox("admin"), "!secret", "!gone@")
}

func TestDeletingJunkEndsItsHold(t *testing.T) {
	t.Parallel()
	f := newAgency(t, "cat")
	f.run("forward add ann@ ann@far.example")
	f.run("alias add sales@ bob@ cat@ sales@far.example")
	f.run("account quota ann@ --size 100KiB")

	const expunge = `STORE 1:* +FLAGS (\Deleted)`
	inJunk := func(user string, commands ...string) {
		f.has(f.office().IMAP(user+"@"+domain, password, append([]string{"SELECT Junk"}, commands...)...), "! NO ", "! BAD ")
	}
	hold := func(subject string) {
		f.junk(subject, "Hello.", "ann")
		f.awaitFolder("ann", subject, "Junk")
	}
	awaitHeld := func(want string) {
		t.Helper()
		f.Wait("holding only "+want, func() bool {
			var subjects []string
			for _, h := range heldMail(f.Node) {
				subjects = append(subjects, h.Subject)
			}
			slices.Sort(subjects)
			return strings.Join(subjects, " ") == want
		})
	}

	f.junk("unshown", strings.Repeat("Too large to be shown.\r\n", 2000), "ann")
	f.junk("shared", "Hello.", "sales")
	hold("copied")
	inJunk("ann", "CREATE Later", "COPY 1 Later", expunge, "EXPUNGE")
	inJunk("bob", expunge, "EXPUNGE")

	hold("deleted")
	inJunk("ann", expunge, "EXPUNGE")
	hold("trashed")
	inJunk("ann", "MOVE 1 Trash")
	awaitHeld("copied shared unshown")

	inJunk("cat", expunge, "EXPUNGE")
	awaitHeld("copied unshown")

	hold("emptied")
	f.run("policy set empty-trash-after 24h")
	f.Flags = append(f.Flags, "--housekeeping", "100ms")
	f.office().Later(48 * time.Hour)
	f.awaitFolder("ann", "emptied", "")
	hold("last")
	inJunk("ann", expunge, "EXPUNGE")
	awaitHeld("copied emptied unshown")

	f.wantSent("ann@far.example", "Hello.", 0)
	f.wantSent("sales@far.example", "Hello.", 0)
	f.Verify()
}

// firstSent waits for a message with some subject at the far server.
func (f agency) firstSent(target, subject string) harness.SinkMessage {
	f.T.Helper()
	f.awaitSent(target, "Subject: "+subject)

	all := f.far.Got()
	return all[slices.IndexFunc(all, func(m harness.SinkMessage) bool {
		return m.To[0] == target && strings.Contains(m.Data, "Subject: "+subject)
	})]
}

func (f agency) returnPathOf(target, subject string) string {
	f.T.Helper()
	from := f.firstSent(target, subject).From
	return from[strings.Index(from, "<")+1 : strings.Index(from, ">")]
}

// returnHeader answers a forwarded message as Postfix does if it fails later, and is too large to be returned.
func (f agency) returnHeader(target string) {
	f.T.Helper()
	header, _, _ := strings.Cut(f.firstSent(target, "").Data, "\r\n\r\n")
	sender := f.returnPathOf(target, "")

	report := strings.ReplaceAll(`From: MAILER-DAEMON@plain.example
Subject: Returned
Content-Type: multipart/report; report-type=delivery-status; boundary=b

--b
Content-Type: message/delivery-status

Reporting-MTA: dns; far.example

Final-Recipient: rfc822; `+target+`
Action: failed
Status: 5.2.2
Diagnostic-Code: smtp; 552 5.2.2 Mailbox full

--b
Content-Type: text/rfc822-headers

`, "\n", "\r\n") + header + "\r\n\r\n--b--\r\n"
	f.office().Must(sendFrom(f.Node, promptClient, "", []byte(report), sender))
}

func TestKeeperHearsOfALostMessage(t *testing.T) {
	t.Parallel()
	f := newAgency(t)
	f.run("forward add ann@ ann@far.example")
	f.run("forward add bob@ bob@far.example --keep")
	f.doubtfulLetter("contract", "Hello.", "ann", "bob")

	f.returnHeader("ann@far.example")
	f.has(f.Arrives("ann@"+domain, "once a day"), "This mail is lost", "!contract")
	f.Arrives("ann@"+domain, "Subject: Returned", "From: pat@plain.example", "Subject: contract")

	f.returnHeader("bob@far.example")
	f.has(f.Arrives("bob@"+domain, "once a day"), "has reached a mailbox here", "bob@far.example (552 5.2.2)")
	f.has(f.inbox("bob"), "!Returned")
}

func TestOneNoticeCoversRedirectsThatAGroupRefuses(t *testing.T) {
	t.Parallel()
	f := newAgency(t)
	ahead := f.WithClock()
	f.run("group add hr@ bob@ --senders members")
	f.forwardAndDelete("ann", "hr@"+domain)

	f.doubtfulLetter("pills0", "Hello.", "ann")
	f.has(f.Arrives("ann@"+domain, "Subject: Not passed on: 1"), "ann@"+domain+" -> hr@"+domain+" (550 5.7.2): 1", "!pills")
	for _, subject := range []string{"pills1", "pills2"} {
		f.offer(250, "sam@far.example", spamLetter("sam@far.example", subject, "", "Hello."), "ann")
		f.awaitFolder("ann", subject, "INBOX")
	}
	f.Drained()
	if got := f.InboxOf("ann@" + domain); len(got) != 4 {
		t.Errorf("the inbox has %q, want three letters and one notice", got)
	}

	ahead("25h")
	f.has(f.Arrives("ann@"+domain, "Subject: Not passed on: 2"), "hr@"+domain+" (550 5.7.2): 2", "!pills")
	f.has(f.inbox("admin")+f.inbox("bob"), "!pills", "!once a day")
	f.wantSent("sam@far.example", "pills", 0)

	f.MustSubmit("admin@"+domain, "ann@"+domain, "of a colleague", "")
	f.Arrives("ann@"+domain, "Subject: Not forwarded to hr@"+domain, "of a colleague")
	f.Verify()
}
