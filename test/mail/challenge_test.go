package mail

import (
	"encoding/json"
	"fmt"
	"net/http"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"

	"trivet/internal/testkit/freeport"
	"trivet/test/internal/browser"
	"trivet/test/internal/harness"
)

const (
	omar = "omar@cafe.example"

	junkLink = "\r\nhttps://bad.example/offer\r\n" // as fields, it ends the header and begins the text
)

// challengeOffice is a node at which Ann challenges every stranger. One far server has all outside addresses.
type challengeOffice struct {
	*harness.Node
	far *harness.Sink
}

func newChallengeOffice(t *testing.T) challengeOffice {
	t.Parallel()
	world := harness.NewWorld(t)
	o := challengeOffice{far: world.Sink("home.example")}
	for _, name := range []string{"cafe.example", "shop.example", "gmail.com"} {
		world.Record(name + ". MX 10 mx.home.example.")
		for _, record := range harness.StrangerRecords(name) {
			world.Record(record)
		}
	}
	world.Record("bad.example.dbl.example. A 127.0.1.2")

	o.Node = world.Appliance(domain, "ann", "bob")
	o.Stop()
	o.Listen["https"] = freeport.Addr(t)
	o.Flags = append(o.Flags, "--listen", o.ListenFlag(), "--connection-rate", "0")
	o.Start()

	o.run("spam settings --challenge-from 0 --rate 0")
	o.run("spam dnsbl add dbl.example --domains --points 15")
	o.run("spam policy * --junk 0.999 --reject 1")
	o.run("spam challenge ann@ refuse")
	return o
}

var hostedAddress = regexp.MustCompile(`@(\s|$)`)

// hosted completes the addresses that end with @.
func hosted(text string) string { return hostedAddress.ReplaceAllString(text, "@"+domain+"$1") }

func (o challengeOffice) run(line string) string {
	o.T.Helper()
	return string(o.Command("I am away.", strings.Fields(hosted(line))...))
}

func (o challengeOffice) script(account, source string) {
	file := filepath.Join(harness.SiteFiles{"main": source}.Folder(o.T), "main")
	o.run("sieve set " + account + " main " + file + " --activate")
}

// want compares the subjects in a mailbox, or with the mailbox "", those that have arrived at an outside address.
func (o challengeOffice) want(address, mailbox, want string) {
	o.T.Helper()
	var subjects []string
	if mailbox == "" {
		o.Drained()
		for _, m := range o.far.Got() {
			if m.To[0] == address {
				subjects = append(subjects, newSighting(address, m.Data).header.Get("Subject"))
			}
		}
	} else {
		client := o.DialIMAP(strings.TrimSuffix(address, "@"))
		defer client.Close()
		found, err := readSightings(client, address, mailbox)
		if err != nil {
			o.T.Fatal(err)
		}
		for _, s := range found {
			subjects = append(subjects, s.header.Get("Subject"))
		}
	}

	if got := strings.Join(subjects, ", "); got != want {
		o.T.Errorf("%s %s has %q, want %q", address, mailbox, got, want)
	}
}

func (o challengeOffice) wantRows(database, want string) {
	o.T.Helper()
	o.Wait("the rows "+want+" in "+database, func() bool {
		return strings.Contains(o.Outcome("sql", "-d", database, "-c", "SELECT '(' || string_agg(subject, ',') || ')' FROM mail_inbox"), "("+want+")")
	})
}

func (o challengeOffice) accepts(from, subject, fields, to string) {
	o.T.Helper()
	if refusal := o.Write(from, subject, fields, strings.Fields(hosted(to))...); refusal != "" {
		o.T.Fatalf("%s got %q, want 250", subject, refusal)
	}
}

func (o challengeOffice) challenges(from, subject, fields, to string) string {
	o.T.Helper()
	return o.Challenged(from, subject, fields, strings.Fields(hosted(to))...)
}

func (o challengeOffice) trace(what string) string { return string(o.Plain("trace", what)) }

// digestLinks sends an account a digest, and returns its text and the paths of its links.
func (o challengeOffice) digestLinks(account string) (text string, paths []string) {
	o.run("spam digest " + account + " --now")
	inbox := o.InboxOf(hosted(account))
	text = strings.ReplaceAll(inbox[len(inbox)-1], "=\r\n", "")
	return text, regexp.MustCompile(`/release/\S+`).FindAllString(text, -1)
}

func (o challengeOffice) press(path string) {
	o.T.Helper()
	if status, page := pages(o.Node, "POST", path, nil); status != http.StatusOK || !strings.Contains(page, "has been delivered") {
		o.T.Fatalf("the button gets %d, want a delivery:\n%s", status, page)
	}
}

func TestAnsweredMailPassesScriptsRepliesAndTables(t *testing.T) {
	o := newChallengeOffice(t)
	o.run("alias add sales@ ann@")
	o.script("ann@", `require ["fileinto", "mailbox", "envelope"]; redirect "ann@home.example";
		if envelope :localpart "to" "sales" { fileinto :create "Orders"; } else { keep; }`)
	o.run("vacation set ann@ --subject Away")
	for database, address := range map[string]string{"shop": "ann@", "sales": "sales@"} {
		o.run("database add " + database)
		o.run("database inbox " + database + " " + address)
	}

	o.challenges(omar, "first", "", "sales@")
	link := o.challenges(omar, "second", "", "ann@")
	o.challenges("eve@cafe.example", "unanswered", "", "ann@")
	harness.WantAll(t, string(o.Plain("spam", "challenged", "list")), "unanswered")
	o.Wait("the trace of the challenge", func() bool { return strings.Contains(o.trace("second"), "Unconfirmed") })

	o.MustAnswer(link)
	o.MustAnswer(link)
	o.want("ann@", "Orders", "first")
	o.want("ann@", "INBOX", "second")
	o.want("ann@home.example", "", "first, second")
	o.want(omar, "", "Away")
	o.wantRows("shop", "first,second")
	o.wantRows("sales", "first")

	text := o.Arrives(hosted("ann@"), "second")
	for _, field := range []string{"Return-Path: <" + omar, "\nReceived:", "\nX-Spam-Status: No", "\nAuthentication-Results:"} {
		if n := strings.Count(text, field); n != 1 {
			t.Errorf("the message has %q %d times, want once:\n%s", field, n, text)
		}
	}

	trace := o.trace("second")
	harness.WantAll(t, trace, "challenged", "released", "until its sender confirmed it", "ann@home.example")
	if strings.Contains(trace, "Unconfirmed") || strings.Contains(trace, "efused") {
		t.Errorf("the trace still has the refusal:\n%s", trace)
	}
	o.Verify()
}

func TestAnsweredMailTakesNewForwardOrBounces(t *testing.T) {
	o := newChallengeOffice(t)
	forwarded := o.challenges(omar, "forwarded", "", "ann@")
	rejected := o.challenges("eve@cafe.example", "rejected", "", "ann@")

	o.script("ann@", `require "reject"; reject "No.";`)
	o.MustAnswer(rejected)
	o.want("eve@cafe.example", "", "Your message was rejected")

	o.run("forward add ann@ ann@home.example")
	o.MustAnswer(forwarded)
	o.want("ann@home.example", "", "forwarded")
	o.want("ann@", "INBOX", "")
}

func TestAnsweredJunkIsNotPassedOn(t *testing.T) {
	o := newChallengeOffice(t)
	o.run("vacation set ann@")
	o.script("ann@", `redirect "ann@home.example";`)
	o.MustAnswer(o.challenges(omar, "redirected", junkLink, "ann@"))

	link := o.challenges("eve@cafe.example", "forwarded", junkLink, "ann@")
	o.run("forward add ann@ ann@home.example")
	o.MustAnswer(link)

	o.want("ann@", "INBOX", "redirected, forwarded")
	for _, address := range []string{"ann@home.example", omar, "eve@cafe.example"} {
		o.want(address, "", "")
	}
}

func TestUnaskedSenderGetsVerdictOrJunk(t *testing.T) {
	o := newChallengeOffice(t)
	o.run("alias add both@ ann@ bob@")
	o.run("group add team@ ann@ bob@ --senders anyone")
	o.accepts("a@cafe.example", "alias", "", "both@")
	o.accepts("b@cafe.example", "group", "", "team@")
	o.accepts("c@cafe.example", "added", "", "ann@ bob@")
	harness.WantAll(t, o.trace("added"), "because it has other recipients")

	const room = 100
	for i := range room {
		o.challenges(omar, fmt.Sprint("waiting", i), "", "ann@")
	}
	o.accepts(omar, "overflow", "", "ann@")
	harness.WantAll(t, o.trace("overflow"), "no more mail can wait")

	o.run("forward add ann@ ann@home.example --keep")
	o.accepts("d@cafe.example", "forward", "", "ann@")
	o.want("ann@", "INBOX", "alias, group, forward")
	o.want("ann@", "Junk", "added, overflow")
	o.want("ann@home.example", "", "forward")
}

func TestColleaguesReplyIsNotChallenged(t *testing.T) {
	o := newChallengeOffice(t)
	o.run("spam challenge bob@ refuse")
	sent := "From: ann@" + domain + "\r\nSubject: Offer\r\nMessage-ID: <offer@ann.example>\r\n\r\nHello.\r\n"
	if _, err := o.Submit(hosted("ann@"), []byte(sent), [2]string{}, omar, "pat@gmail.com"); err != nil {
		t.Fatal(err)
	}

	const reply = "In-Reply-To: <offer@ann.example>\r\n"
	o.challenges("kim@cafe.example", "other-message", "In-Reply-To: <other@ann.example>\r\n", "ann@")
	o.challenges("kim@cafe.example", "other-account", reply, "bob@")
	o.challenges("kim@shop.example", "other-domain", reply, "ann@")
	o.challenges("kim@gmail.com", "free-mail", reply, "ann@")
	o.accepts("kim@cafe.example", "reply", reply, "ann@")
	o.accepts("lee@cafe.example", "later", "References: <offer@ann.example> <2@cafe.example>\r\n", "ann@")
	o.want("ann@", "INBOX", "reply, later")
}

func TestRecipientsReleaseOnlyForThemselves(t *testing.T) {
	o := newChallengeOffice(t)
	o.run("spam challenge bob@ defer")
	o.run("group add team@ ann@ bob@ --senders anyone")
	o.run("database add team")
	o.run("database inbox team team@")
	o.script("ann@", `redirect "ann@home.example";`)
	link := o.challenges(omar, "post", "", "team@")
	o.challenges(omar, "private", "", "bob@")

	digest, paths := o.digestLinks("ann@")
	harness.WantAll(t, digest, "Unconfirmed: 1 new", "Omar Said <"+omar+">", "post")
	if len(paths) != 1 || strings.Contains(digest, "private") {
		t.Fatalf("want only Ann's message in\n%s", digest)
	}

	o.press(paths[0])
	o.press(paths[0])
	o.challenges(omar, "post", "", "team@") // its server tries again
	o.want("bob@", "INBOX", "")

	o.MustAnswer(link)
	o.accepts(omar, "post", "", "team@")
	o.want("ann@", "INBOX", "Unconfirmed: 1 new")
	o.want("ann@home.example", "", "post")
	o.want("bob@", "INBOX", "post, private")
	o.wantRows("team", "post")
	harness.WantAll(t, o.trace("post"), "until the recipient released it", "until its sender confirmed it")
	o.Verify()
}

func TestDigestTakesNoForward(t *testing.T) {
	o := newChallengeOffice(t)
	o.challenges(omar, "hello", "", "ann@")
	o.run("forward add ann@ ann@home.example bob@")
	o.digestLinks("ann@")

	o.want("ann@", "INBOX", "Unconfirmed: 1 new")
	o.want("bob@", "INBOX", "")
	o.want("ann@home.example", "", "")
}

func TestDigestReachesNoInboxTable(t *testing.T) {
	o := newChallengeOffice(t)
	o.run("database add shop")
	o.run("database inbox shop ann@")
	link := o.challenges(omar, "hello", "", "ann@")
	o.digestLinks("ann@")

	o.MustAnswer(link)
	o.wantRows("shop", "hello")
}

func TestRetryOfWaitingMailIsDeliveredOnce(t *testing.T) {
	o := newChallengeOffice(t)
	o.run("spam challenge ann@ defer")
	link := o.challenges(omar, "hello", "", "ann@")
	o.run("spam sender allow ann@ " + omar)

	o.accepts(omar, "hello", "", "ann@")
	o.MustAnswer(link)
	o.want("ann@", "INBOX", "hello")
}

func TestRetryAfterSwitchingOffIsDeliveredOnce(t *testing.T) {
	t.Parallel()
	for name, off := range map[string]string{"challenge": "spam challenge ann@ off", "filter": "spam policy ann@ --filter off"} {
		t.Run(name, func(t *testing.T) {
			o := newChallengeOffice(t)
			o.run("spam challenge ann@ defer")
			answered := o.challenges("eve@cafe.example", "answered", "", "ann@")
			waiting := o.challenges(omar, "waiting", "", "ann@")
			o.run(off)

			o.MustAnswer(answered)
			o.accepts("eve@cafe.example", "answered", "", "ann@")
			o.accepts(omar, "waiting", "", "ann@")
			o.accepts(omar, "other", "", "ann@")
			o.MustAnswer(waiting)
			o.want("ann@", "INBOX", "answered, waiting, other")
		})
	}
}

func TestRetryConfirmsNoJunk(t *testing.T) {
	o := newChallengeOffice(t)
	o.run("spam challenge ann@ defer")
	link := o.challenges(omar, "offer", junkLink, "ann@")
	o.run("spam settings --challenge-from 1")

	o.accepts(omar, "offer", junkLink, "ann@")
	o.MustAnswer(link)
	o.want("ann@", "INBOX", "")
	o.want("ann@", "Junk", "offer")
}

func TestConcurrentAnswersDeliverOnce(t *testing.T) {
	t.Parallel()
	c := newEdgeCluster(t, 3)
	c.Nodes[0].Command("", "spam", "settings", "--challenge-from", "0")
	c.Nodes[0].Command("", "spam", "challenge", "ann@"+domain, "refuse")
	c.Settle()

	leader := c.Leader()
	var links []string
	for _, subject := range []string{"one", "two", "three"} {
		links = append(links, leader.Challenged("bea@here.example", subject, "", "ann@"+domain))
	}
	c.Settle()

	var answering sync.WaitGroup
	for i, n := range c.Nodes {
		answering.Go(func() { t.Log(n.Answer(links[i])) }) // the failover may fail it
	}
	leader.Wait("the first delivery", func() bool { return len(stored(leader, "INBOX")) > 0 })
	leader.Kill()
	answering.Wait()

	for _, n := range c.Alive() {
		n.Wait("able to take the answer", func() bool { return n.Answer(links[0]) == nil })
	}
	leader.Start()
	c.Settle()
	if got := stored(leader, "INBOX"); len(got) != len(links) {
		t.Errorf("the inbox has %d messages, want %d", len(got), len(links))
	}
	c.Agree()
}

func TestBrowserReleasesChallengedMail(t *testing.T) {
	o := newChallengeOffice(t)
	o.run("spam challenge bob@ refuse")
	o.challenges(omar, "private", "", "bob@")
	var bobs []struct{ ID json.Number }
	if err := json.Unmarshal([]byte(o.run("spam challenged list")), &bobs); err != nil {
		t.Fatal(err)
	}
	o.challenges("orders@shop.example", "Your-order-4711", "", "ann@")
	o.challenges(omar, "Counter-for-our-cafe", "", "ann@ bob@")
	_, paths := o.digestLinks("ann@")

	b := browser.New(t, o.Node)
	b.Open(paths[0])
	b.Text("Omar Said")
	b.Shots("release-challenged")

	b.Open("/mail")
	b.LogIn(hosted("ann@"), password)
	b.Follow("Unconfirmed")
	b.Text("Your-order-4711")
	b.Absent("private")
	b.Shots("mail-challenged")

	b.Do("deliver the newest", browser.Click(`form[action$="/release"] button`))
	b.Text("The message was delivered.")
	b.Until(`Object.assign(document.querySelector('form[action$="/release"]'), // in one step, or a refresh would restore the action
		{action: "/mail/challenged/` + bobs[0].ID.String() + `/release"}).requestSubmit() ?? true`)
	b.Text("not waiting any more")

	b.Open("/trace")
	b.Text("until the recipient released it")
	b.Shots("trace-challenged")

	b.ForgetCookies()
	b.Open("/admin/spam/senders")
	b.LogIn(hosted("admin@"), password)
	b.Text("Your-order-4711")
	b.Shots("admin-challenged")

	o.want("ann@", "INBOX", "Unconfirmed: 2 new, Counter-for-our-cafe")
	o.want("bob@", "INBOX", "")
}
