package mail

import (
	"fmt"
	"testing"
)

// letter sends a message that passes the filter, from a sender whom SPF and DMARC prove.
func (f agency) letter(subject, body string, to ...string) {
	f.T.Helper()
	f.offer(250, "sam@far.example", spamLetter("sam@far.example", subject, "", body), to...)
}

// doubtfulLetter sends one from a sender who must get no bounce.
func (f agency) doubtfulLetter(subject, body string, to ...string) {
	f.T.Helper()
	f.world.Record("plain.example. MX 10 mx.sink.example.")
	f.offer(250, "pat@plain.example", spamLetter("pat@plain.example", subject, "", body), to...)
}

func (f agency) wantSent(to, text string, want int) {
	f.T.Helper()
	f.Drained()
	if got := f.sentOn(to, text); got != want {
		f.T.Errorf("%s has %d messages with %q, want %d", to, got, text, want)
	}
}

func TestReadersDecideForTheirAddress(t *testing.T) {
	t.Parallel()
	f := newAgency(t, "cat")
	f.run("group add project@ ann@ bob@ project@far.example --senders anyone")
	f.run("alias add sales@ ann@ bob@ sales@far.example")
	f.run("alias add open@ cat@ open@far.example")

	for _, address := range []string{"project", "sales"} {
		f.junk("first-"+address, "Hello.", address)
	}
	f.wantSent("project@far.example", "Subject: first", 0)

	// Bob is neither the group's owner nor the alias's first account.
	for _, reader := range []string{"bob", "ann"} {
		f.moveAll(reader, "Junk", "INBOX")
		f.Wait("the release", func() bool { return len(heldMail(f.Node)) == 0 })
	}
	for _, address := range []string{"project", "sales"} {
		f.wantSent(address+"@far.example", "Subject: first", 1)
		f.junk("second-"+address, "Hello.", address)
		f.wantSent(address+"@far.example", "Subject: second", 1)
	}

	f.run("spam policy cat@ --filter off")
	f.junk("unfiltered", "Hello.", "open")
	f.awaitFolder("cat", "unfiltered", "INBOX")
	f.wantSent("open@far.example", "Subject: unfiltered", 0)

	f.run("spam policy * --reject 1")
	f.offer(250, "sam@far.example", spamLetter("sam@far.example", "virus", "X-Clamd: bad\r\n", "Hello."), "project")
	f.moveAll("bob", "Junk", "INBOX")
	f.wantSent("project@far.example", "Subject: virus", 0)
	f.run("spam quarantine list virus", `"virus":true`)
	f.Verify()
}

func TestOutsiderHearsOnlyOfAnAddressThatFailed(t *testing.T) {
	t.Parallel()
	const report = "Final-Recipient: rfc822; "
	f := newAgency(t, "cat", "dan")
	f.run("alias add sales@ ann@ gone@far.example")
	f.run("forward add cat@ gone@far.example --keep")
	f.run("account disable dan@")
	f.run("forward add dan@ gone@far.example --keep")
	f.run("alias add bin@ bob@ gone@far.example")
	f.script("bob", `require "fileinto"; if header "subject" "order" { fileinto "Trash"; }`)

	send := func(address string, reports int, told ...string) {
		f.letter("order", "For "+address, address)
		f.wantSent("sam@far.example", report+address+"@", reports)
		for _, reader := range told {
			f.has(f.Arrives(reader+"@"+domain, "Subject: Not passed on: 1"), "gone@far.example (550 5.1.1): 1", "!order")
		}
	}
	send("sales", 0, "ann", "admin")
	send("cat", 0, "cat") // her forward refuses this notice too, which would take admin's one notice of the day
	send("dan", 1)
	send("bin", 1)

	f.MustSubmit("bob@"+domain, "sales@"+domain, "internal", "")
	f.Arrives("bob@"+domain, report+"sales@")
	f.Verify()
}

func TestOutsiderHearsOfAGroupOnlyIfItsMembersLackTheLetter(t *testing.T) {
	t.Parallel()
	const report = "Final-Recipient: rfc822; "
	f := newAgency(t)
	f.run("group add hr@ ann@ --senders members")
	f.run("group add all@ hr@ --senders anyone")
	f.run("alias add both@ hr@ all@")

	f.letter("order", "Hello.", "both")
	f.Arrives("ann@"+domain, "Subject: order")
	f.wantSent("sam@far.example", report, 0)

	f.run("group add board@ ann@ lawyer@far.example --senders members")
	f.letter("offer", "Hello.", "ann", "board")
	f.wantSent("sam@far.example", report+"board@", 1)
}

func TestColleagueOnASharingServerAnswersADoubtfulSender(t *testing.T) {
	t.Parallel()
	const colleague, away = "dan@" + domain, "Auto-Submitted: auto-replied\r\n"
	f := newAgency(t)
	f.world.Record(`soft.example. TXT "v=spf1 ~all"`)
	f.world.Record("soft.example. MX 10 mx.sink.example.")
	f.run("route set " + domain + " mx.sink.example:" + f.world.Port + " --share --tls none")

	f.doubtfulLetter("question", "Hello.", "dan")
	returnPath := f.returnPathOf(colleague, "question")
	for i, sender := range []string{"", colleague} {
		reply := spamLetter(colleague, fmt.Sprint("away", i), away, "Until Monday.")
		f.office().Must(sendFrom(f.Node, promptClient, sender, []byte(reply), returnPath))
		f.wantSent("pat@plain.example", fmt.Sprint("Subject: away", i), 1)
	}
	f.has(f.inbox("admin"), "!away")

	// A bounce still goes to the keeper.
	f.returnHeader(colleague)
	f.Arrives("admin@"+domain, "Subject: Returned")
	f.wantSent("pat@plain.example", "Subject: Returned", 0)

	for i, author := range []string{"MAILER-DAEMON@plain.example", "MAILER-DAEMON"} {
		warning := spamLetter(author, fmt.Sprint("delayed", i), away, "Still trying.")
		f.office().Must(sendFrom(f.Node, promptClient, "", []byte(warning), returnPath))
		f.Arrives("admin@"+domain, fmt.Sprint("Subject: delayed", i))
	}

	// SPF denies this sender.
	f.offer(250, "sue@soft.example", spamLetter("sue@soft.example", "forged", "", "Hello."), "dan")
	reply := spamLetter(colleague, "away2", away, "Until Monday.")
	f.office().Must(sendFrom(f.Node, promptClient, "", []byte(reply), f.returnPathOf(colleague, "forged")))
	f.Arrives("admin@"+domain, "Subject: away2")
	f.wantSent("sue@soft.example", "away", 0)
}

func TestForwardLeavesReplyToAlone(t *testing.T) {
	t.Parallel()
	f := newAgency(t)
	f.run("alias add shop@ shop@far.example")
	f.offer(250, "form@far.example", spamLetter("form@far.example", "enquiry", "Reply-To: vi@client.example\r\n", "Hello."), "shop")
	f.awaitSent("shop@far.example", "via shop")
	f.wantSent("shop@far.example", "Reply-To: vi@client.example\r\n", 1)
}
