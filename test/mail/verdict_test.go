package mail

import (
	"fmt"
	"strings"
	"testing"

	"github.com/emersion/go-imap/v2"

	"trivet/storage"
	"trivet/test/internal/harness"
)

// scannedOffice is a node with both scanners, the accounts ann and bob, and a far server that refuses
// mail for gone@.
type scannedOffice struct {
	*harness.Node
	world *harness.World
	far   *harness.Sink
}

func newScannedOffice(t *testing.T) scannedOffice {
	w := harness.NewWorld(t)
	far := w.Sink("sink.example", func(s *harness.Sink) {
		s.Behave = func(line string) string {
			if strings.HasPrefix(line, "RCPT TO:<gone@") {
				return "550 5.1.1 no such user"
			}
			return ""
		}
	})

	n := newScannedNode(t, w)
	for _, name := range []string{"ann", "bob"} {
		n.Command(password, "account", "add", name+"@"+domain, "--password-stdin")
	}
	return scannedOffice{n, w, far}
}

// offer sends a message to users, and checks the code of the reply.
func (o scannedOffice) offer(want int, sender, letter string, users ...string) (reply string) {
	o.T.Helper()
	var to []string
	for _, user := range users {
		to = append(to, user+"@"+domain)
	}

	err := sendFrom(o.Node, promptClient, sender, []byte(letter), to...)
	if got := replyCode(err); got != want {
		o.T.Errorf("got the reply %d (%v), want %d for\n%s", got, err, want, letter)
	}
	return fmt.Sprint(err)
}

// folderOf returns the folders in which a user has messages with a subject.
func folderOf(n *harness.Node, user, subject string) string {
	query := fmt.Sprintf("SELECT mailbox FROM message WHERE account = '%s@%s' AND subject = '%s'", user, domain, subject)
	return strings.TrimSpace(strings.TrimPrefix(string(n.Plain("sql", "-d", "mail", "--csv", "-c", query)), "mailbox"))
}

func expectFolder(n *harness.Node, user, subject, want string) {
	n.T.Helper()
	if got := folderOf(n, user, subject); got != want {
		n.T.Errorf("%s has %q in %q, want %q", user, subject, got, want)
	}
}

func TestFailedPolicyLookupDefersForAnHour(t *testing.T) {
	t.Parallel()
	o := newScannedOffice(t)
	ahead := o.WithClock()
	letter := func(author string) string { return spamLetter("sam@"+author, author, "", "Hello.") }

	// The policy of bank.example is known, but the sender has chosen a subdomain whose SPF fails.
	attempt := func(want int) {
		o.offer(want, "sam@far.example", letter("broken.example"), "ann")
		o.offer(want, "sam@broken.bank.example", letter("bank.example"), "ann")
	}
	attempt(451)
	ahead("50m")
	attempt(451)
	ahead("61m")
	o.Wait("an hour later", func() bool {
		return sendFrom(o.Node, promptClient, "sam@far.example", []byte(letter("broken.example")), "bob@"+domain) == nil
	})
	attempt(250)
	expectFolder(o.Node, "ann", "broken.example", "INBOX")
	expectFolder(o.Node, "ann", "bank.example", "Junk")

	o.Command("", "sender", "set", "set.broken.example", "none")
	o.offer(250, "sam@far.example", letter("set.broken.example"), "ann")

	o.Command("", "spam", "settings", "--local", "127.0.0.0/8")
	o.offer(250, "sam@far.example", letter("printer.broken.example"), "ann")
	expectFolder(o.Node, "ann", "printer.broken.example", "INBOX")
}

// An installation from before these settings has both off.
func TestJunkAndUnscannedMailMayLeave(t *testing.T) {
	t.Parallel()
	o := newScannedOffice(t)
	o.Command("", "spam", "settings", "--hold-junk", "off", "--require-scan", "off")
	o.Command("", "spam", "policy", "*", "--reject", "1")
	o.Command("", "forward", "add", "ann@"+domain, "ann@far.example")

	o.offer(250, "sam@far.example", spamLetter("sam@far.example", "virus", "X-Clamd: bad\r\n", "Run it."), "ann")
	o.offer(250, "sam@far.example", spamLetter("sam@far.example", "junk", "X-Rspamd: bad\r\n", "Buy."), "ann")
	o.MustSubmit("bob@"+domain, "sam@far.example", "unscanned", "X-Clamd: broken\r\n")

	o.Wait("done with two messages", func() bool { return len(o.far.Got()) >= 2 })
	if got := fmt.Sprint(o.far.Got()); !strings.Contains(got, "X-Spam-Status: Yes") || strings.Contains(got, "Run it.") {
		t.Errorf("the far server has %s, want marked junk and no virus", got)
	}

	if got := string(o.Plain("trace", "sam@far.example")); strings.Count(got, "was forwarded") != 1 || !strings.Contains(got, "It has a virus") {
		t.Errorf("the trace is %s, want one message forwarded and one held", got)
	}

	advice, _ := o.Try("", "doctor", "--offline")
	for _, want := range []string{"--hold-junk on", "--require-scan on", "wait to be sent on: 1"} {
		if !strings.Contains(string(advice), want) {
			t.Errorf("doctor says %s, want %q in it", advice, want)
		}
	}
}

func TestForgedSenderGetsNoBounce(t *testing.T) {
	t.Parallel()
	o := newScannedOffice(t)
	o.world.Record(`victim.example. TXT "v=spf1 -all"`)
	o.world.Record("victim.example. MX 10 mx.sink.example.")
	o.Command("", "forward", "add", "ann@"+domain, "gone@far.example")

	for _, sender := range []string{"eve@victim.example", "sam@far.example"} {
		o.offer(250, sender, spamLetter(sender, sender, "", "Hello."), "ann")
	}
	o.Wait("done with the queue", func() bool {
		return len(o.far.Got()) > 0 && !strings.Contains(string(o.Command("", "queue", "list")), "@")
	})

	if got := o.far.Got(); len(got) != 1 || got[0].To[0] != "sam@far.example" {
		t.Errorf("the bounces are %v, want one to sam", got)
	}
	expectFolder(o.Node, "ann", "eve@victim.example", "Junk")
}

func TestOneAccountsJunkStaysItsOwn(t *testing.T) {
	t.Parallel()
	o := newScannedOffice(t)
	o.Command("", "spam", "policy", "admin@"+domain, "--junk", "0.7", "--reject", "0.8")
	fromShop := func(author, subject string, users ...string) {
		o.offer(250, author, spamLetter(author, subject, "", "See https://far.example/shop"), users...)
	}

	const newsletters = 40
	for i := range newsletters {
		fromShop("news@far.example", fmt.Sprint("news", i), "ann", "bob")
	}
	c := o.DialIMAP("ann")
	defer c.Close()
	c.Select("INBOX", nil)
	if _, err := c.Move(imap.SeqSet{{Start: 1}}, "Junk").Wait(); err != nil {
		t.Fatal(err)
	}
	o.Wait("trained", func() bool {
		return learned(o.Node, "ann@"+domain).Spam == newsletters &&
			strings.Contains(string(o.Command("", "spam", "reputation", "list")), "127.0.1.0/24")
	})

	fromShop("billing@far.example", "invoice", "bob", "admin")
	fromShop("news@far.example", "next", "ann", "bob", "admin")
	expectFolder(o.Node, "ann", "next", "Junk")
	if junk := stored(o.Node, "Junk"); strings.Contains(junk[len(junk)-1], "X-Spam-Status: Yes") {
		t.Errorf("the shared header is %s, want it not to call the message spam", junk[len(junk)-1])
	}
	for _, user := range []string{"bob", "admin"} {
		expectFolder(o.Node, user, "invoice", "INBOX")
		expectFolder(o.Node, user, "next", "INBOX")
	}
}

func TestOnlyWhoMayChangeTheInboxCorrectsTheFilter(t *testing.T) {
	t.Parallel()
	o := newScannedOffice(t)
	ann, bob := o.DialIMAP("ann"), o.DialIMAP("bob")
	defer ann.Close()
	defer bob.Close()
	must := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	share := func(folder, rights string) {
		must(nil, ann.SetACL(folder, "bob@"+domain, imap.RightModificationReplace, imap.RightSet(rights)).Wait())
	}
	shared := storage.OthersPrefix + "ann@" + domain + "/"
	share("Archive", "lrw")
	share("Junk", "lri")

	for _, c := range []struct{ inInbox, want string }{{"lr", "INBOX"}, {"lrw", "Junk"}} {
		share("INBOX", c.inInbox)
		for name, mark := range map[string]func(imap.NumSet){
			"copy": func(last imap.NumSet) { must(bob.Copy(last, shared+"Junk").Wait()) },
			"keyword": func(last imap.NumSet) {
				must(bob.Store(last, &imap.StoreFlags{Op: imap.StoreFlagsAdd, Flags: []imap.Flag{imap.FlagJunk}}, nil).Collect())
			},
		} {
			author, last := name+c.inInbox+"@far.example", imap.SeqSetNum(0)
			o.offer(250, author, spamLetter(author, "first", "", "Hello."), "ann")
			must(ann.Select("INBOX", nil).Wait())
			must(ann.Move(last, "Archive").Wait())

			must(bob.Select(shared+"Archive", nil).Wait())
			mark(last)

			o.offer(250, author, spamLetter(author, author, "", "Hello."), "ann")
			expectFolder(o.Node, "ann", author, c.want)
		}
	}
}

func TestKeyedBlockListOfHosts(t *testing.T) {
	t.Parallel()
	o := newScannedOffice(t)
	o.world.Record("hacked.uni.example.mykey.dbl.lists.example. A 127.0.1.104")
	o.world.Record("evil.example.mykey.dbl.lists.example. A 127.0.1.2")
	o.Command("", "spam", "dnsbl", "add", "mykey.dbl.lists.example", "--domains", "--points", "15", "--code", "127.0.1.96/27=1")
	linking := func(host string) string { return spamLetter("sam@far.example", host, "", "See https://"+host+"/") }

	o.offer(250, "sam@far.example", linking("hacked.uni.example"), "ann")
	reply := o.offer(550, "sam@far.example", linking("www.evil.example"), "ann")

	for _, shown := range []string{reply, fmt.Sprint(stored(o.Node, "INBOX")), o.Figures()} {
		if strings.Contains(shown, "mykey") || !strings.Contains(shown, "dbl.lists.example") {
			t.Errorf("got %.1000s, want the list's name without its key", shown)
		}
	}
}
