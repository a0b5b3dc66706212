package mail

import (
	"fmt"
	"strings"
	"testing"

	"github.com/emersion/go-imap/v2"
)

// sentOn counts the messages with a text that an outside address has got.
func (o scannedOffice) sentOn(to, text string) (n int) {
	for _, m := range o.far.Got() {
		if m.To[0] == to && strings.Contains(m.Data, text) {
			n++
		}
	}
	return n
}

// junk sends a message that rspamd takes for junk.
func (o scannedOffice) junk(subject, body, to string) {
	o.offer(250, "sam@far.example", spamLetter("sam@far.example", subject, "X-Rspamd: bad\r\n", body), to)
}

func (o scannedOffice) awaitFolder(user, subject, want string) {
	o.T.Helper()
	o.Wait(fmt.Sprintf("%s in %q of %s", subject, want, user), func() bool { return folderOf(o.Node, user, subject) == want })
}

func (o scannedOffice) moveAll(user, from, to string) {
	o.T.Helper()
	c := o.DialIMAP(user)
	defer c.Close()

	_, err := c.Select(from, nil).Wait()
	if err == nil {
		_, err = c.Move(imap.SeqSet{{Start: 1}}, to).Wait()
	}
	if err != nil {
		o.T.Fatal(err)
	}
}

func TestRescuedJunkIsSentOnOnce(t *testing.T) {
	t.Parallel()
	o := newScannedOffice(t)
	o.Command("", "forward", "add", "ann@"+domain, "ann@far.example")
	o.Command("", "alias", "add", "info@"+domain, "info@far.example")
	o.Command("", "group", "add", "club@"+domain, "club@far.example", "--senders", "anyone", "--owner", "bob@"+domain)

	for address, keeper := range map[string]string{"ann": "ann", "info": "admin", "club": "bob"} {
		target := address + "@far.example"
		o.junk("first", "Hello.", address)
		o.awaitFolder(keeper, "first", "Junk")

		o.moveAll(keeper, "Junk", "Archive")
		o.Wait("sending on for "+address, func() bool { return o.sentOn(target, "Subject: first") > 0 })
		o.moveAll(keeper, "Archive", "Junk")
		o.moveAll(keeper, "Junk", "INBOX")

		o.junk("second", "Hello.", address)
		o.Wait("following the correction for "+address, func() bool { return o.sentOn(target, "Subject: second") > 0 })
		if n := o.sentOn(target, "Subject: first"); n != 1 {
			t.Errorf("%s has the rescued message %d times, want once", target, n)
		}
	}
	o.Verify()
}

func TestForwardKnowsItsAccountsSenders(t *testing.T) {
	t.Parallel()
	o := newScannedOffice(t)
	o.Command("", "forward", "add", "ann@"+domain, "ann@far.example")
	o.MustSubmit("ann@"+domain, "dev@far.example", "order", "")

	attempt := 0
	o.Wait("knowing the sender", func() bool {
		attempt++
		o.offer(250, "dev@far.example", spamLetter("dev@far.example", fmt.Sprint("reply", attempt), "", "Hello."), "ann")
		return strings.Contains(string(o.Command("", "trace", "dev@far.example")), "sender.known")
	})
}

func TestKeeperIsToldDailyAndKeepsRoom(t *testing.T) {
	t.Parallel()
	const notice = "Subject: Not passed on as spam"
	o := newScannedOffice(t)
	ahead := o.WithClock()
	o.Command("", "forward", "add", "ann@"+domain, "ann@far.example")
	o.Command("", "account", "quota", "ann@"+domain, "--size", "200KiB")

	for _, subject := range []string{"pills1", "pills2", "pills3"} {
		o.junk(subject, strings.Repeat("Buy some pills now.\r\n", 900), "ann")
		o.awaitFolder("ann", subject, "Junk")
		o.Wait("telling ann", func() bool { return o.sentOn("ann@far.example", notice) > 0 })
	}
	o.awaitFolder("ann", "pills1", "")
	o.Drained()
	if held, notices := len(heldMail(o.Node)), o.sentOn("ann@far.example", notice); held != 3 || notices != 1 {
		t.Errorf("%d held messages and %d notices, want 3 and 1", held, notices)
	}

	ahead("25h")
	o.Wait("the next day's notice", func() bool { return o.sentOn("ann@far.example", notice+": 2") == 1 })
	if n := o.sentOn("ann@far.example", "pills"); n > 0 {
		t.Errorf("%d messages have the junk's text, want none", n)
	}

	// A rescue does not send to a target that the account has given up.
	o.Command("", "forward", "add", "ann@"+domain, "new@far.example")
	o.moveAll("ann", "Junk", "INBOX")
	o.Wait("sending to today's target", func() bool { return o.sentOn("new@far.example", "pills") == 2 })
	o.Verify()
}

func TestHeldJunkAfterADeparture(t *testing.T) {
	t.Parallel()
	o := newScannedOffice(t)
	o.Command("", "forward", "add", "ann@"+domain, "private@far.example")
	o.junk("order", "Hello.", "ann")
	o.Command("", "account", "offboard", "ann@"+domain, "bob@"+domain)
	o.Command("", "spam", "quarantine", "release", heldMail(o.Node)[0].ID.String())
	o.awaitFolder("bob", "order", "INBOX")
	if n := o.sentOn("private@far.example", "Subject: order"); n > 0 {
		t.Errorf("the leaver's private address has %d copies, want none", n)
	}

	o.Command("", "alias", "add", "info@"+domain, "bob@"+domain, "info@far.example")
	o.Command("", "account", "disable", "bob@"+domain)
	o.junk("enquiry", "Hello.", "info")
	o.awaitFolder("admin", "enquiry", "Junk")
}
