package mail

import (
	"encoding/json"
	"html"
	"net/url"
	"regexp"
	"strings"
	"testing"

	"trivet/test/internal/harness"
)

// traceCluster is three nodes. Mail arrives at the first, the pages are read at the second, and
// `trivet trace` asks the third.
type traceCluster struct {
	harness.Office
	cluster  *harness.Cluster
	visitors map[string]harness.Visitor
}

func newTraceCluster(t *testing.T) traceCluster {
	w := harness.NewWorld(t)
	w.Record(`_dmarc.strict.example. TXT "v=DMARC1; p=reject"`)
	w.Record(`_dmarc.wary.example. TXT "v=DMARC1; p=quarantine"`)
	w.Sink("far.example", func(s *harness.Sink) {
		s.Behave = func(line string) string {
			return map[string]string{"RCPT TO:<nobody@far.example>": "550 5.1.1 Who?",
				"RCPT TO:<busy@far.example>": "450 4.2.0 Later"}[line]
		}
	})
	cl := harness.StartCluster(t, 3, harness.ClusterOptions{Users: true, Flags: w.Flags("a.example")})
	c := traceCluster{harness.Office{Node: cl.Nodes[0]}, cl, map[string]harness.Visitor{}}
	c.Run("domain add a.example")
	c.Run("domain add b.example")
	users := []string{"ann@a.example", "bob@a.example", "cat@a.example", "dan@b.example"}
	c.Command("address,password\n"+strings.Join(append(users, ""), ","+password+"\n"),
		"account", "import", "-")
	c.Run("domain administrator b.example dan@b.example")
	cl.Settle()
	for _, user := range append(users, "admin@"+domain) {
		name, _, _ := strings.Cut(user, "@")
		c.visitors[name] = harness.Office{Node: cl.Nodes[1]}.Visitor(user)
	}
	return c
}

// offer sends a message from outside, which may be refused.
func (c traceCluster) offer(author, subject, params, to string) {
	client, err := harness.DialSMTP(c.At("smtp"))
	c.Must(err)
	defer client.Close()
	reply, err := client.Post("bounces@mailer.example", harness.PlainMessage(author, to, subject),
		[2]string{params}, to)
	c.T.Log(subject, reply, err)
}

// page waits until the results of a search contain the first of wanted, and checks the rest.
func (c traceCluster) page(user, path, search string, wanted ...string) (results string) {
	c.T.Helper()
	defer func() { c.T.Helper(); c.Has(results, wanted...) }()
	c.Wait(user+" sees "+wanted[0], func() bool {
		_, results, _ = strings.Cut(c.visitors[user].Get(path+"?q="+url.QueryEscape(search)), "last 90.")
		results = html.UnescapeString(results)
		return strings.Contains(results, wanted[0])
	})
	return results
}

// says checks a user's page, and that the administration and the command say the same.
func (c traceCluster) says(user, search string, wanted ...string) {
	c.T.Helper()
	if user != "" {
		c.page(user, "/trace", search, wanted...)
	}
	page := c.page("admin", "/admin/trace", search, wanted...)
	third := harness.Office{Node: c.cluster.Nodes[2]}
	third.Until("trace "+search, wanted[0])
	var traces []struct {
		Outcomes []struct{ Text, Remedy string }
	}
	c.Must(json.Unmarshal([]byte(third.Run("trace "+search, wanted...)), &traces))
	c.Has(page, traces[0].Outcomes[0].Text, traces[0].Outcomes[0].Remedy, "!trace.")
}

const nothingTraced = "No such message was found."

func TestWhereIsMyMail(t *testing.T) {
	t.Parallel()
	c := newTraceCluster(t)
	c.rules()
	c.outgoing()
	c.privacy()
	c.fullMailbox()
	c.refusals()
	c.spam()
	c.Has(c.visitors["admin"].Get("/admin/audit"), ">trace<")
	c.cluster.Settle()
	c.cluster.Agree()
}

func (c traceCluster) rules() {
	c.visitors["ann"].Post("/mail/settings/filters", "do=add&subject=other&seen=1")
	c.visitors["ann"].Post("/mail/settings/filters", "do=add&subject=sale&where=discard")
	c.cluster.Settle()
	c.offer("news@mail.shop.example", "=?utf-8?q?Gro=C3=9Fer_sale_=C3=9Cbersee?=", "", "ann@a.example")
	for _, search := range []string{"übersee SALE", "shop.example", "news@mail.shop.example"} {
		c.says("ann", search, "Delivered to ann@a.example, and moved to Trash by rule 2.",
			"change the rule", "Großer sale Übersee")
	}
	c.IMAP("ann@a.example", password, "SELECT Trash", "MOVE 1 Archive")
	link := regexp.MustCompile(`/mail/b/\d+/\d+`).FindString(
		c.page("ann", "/trace", "", "It is now in Archive."))
	c.Has(c.visitors["ann"].Get(link), "200 OK", "Großer sale")
	c.IMAP("ann@a.example", password, "SELECT Archive", `STORE 1 +FLAGS \Deleted`, "EXPUNGE")
	c.says("ann", "sale", "since been deleted", "restore it")
}

func (c traceCluster) outgoing() {
	c.Mail("ann@a.example", "offer", "good@far.example", "nobody@far.example", "busy@far.example")
	c.says("ann", "good@far.example", "Sent to good@far.example: the server mx.far.example accepted it.",
		"spam folder")
	c.says("ann", "offer far.example",
		"Bounced: it could not be delivered to nobody@far.example. The address does not exist",
		"check the spelling", "Who?")
	c.says("ann", "busy@far.example", "queue for busy@far.example. The last attempt failed.",
		"keeps trying", "Later")
	c.Run("queue hold --to busy@far.example")
	c.says("ann", "busy@far.example", "Held in the queue for busy@far.example.")
	c.Run("queue remove --to busy@far.example --silent")
	c.says("ann", "busy@far.example", "cancelled the delivery to busy@far.example.")
}

func (c traceCluster) privacy() {
	c.Run("forward add bob@a.example private@far.example --keep")
	c.Run("group add team@a.example cat@a.example member@far.example --senders anyone")
	c.Mail("ann@a.example", "inside", "bob@a.example", "team@a.example", "blind@far.example")
	c.Mail(harness.Stranger, "outside", "bob@a.example", "team@a.example", "ann@a.example")
	c.page("ann", "/trace", "inside", "Sent to blind@", "Delivered to bob@a.example.",
		"Delivered to team@a.example.", "!private@", "!cat@", "!member@", "!Inbox")
	c.page("ann", "/trace", "outside", "in Inbox", "!bob@", "!team@", "!recipients", "!far.example")
	for _, subject := range []string{"inside", "outside"} {
		c.says("bob", subject, "Mail for bob@a.example was forwarded to private@far.example.")
		c.page("bob", "/trace", subject, "Sent to private@", "!blind@", "!team@", "!cat@", "!ESMTP")
		c.page("cat", "/trace", subject, "Delivered to cat@a.example, in Inbox.", "!bob@", "!far.example")
		c.page("dan", "/admin/trace", subject, nothingTraced)
	}
	// A search does not confirm a guess either.
	for user, guess := range map[string]string{"bob": "blind@far.example", "ann": "private",
		"cat": "far.example", "dan": c.Value(c.Run("trace inside"), "id"), "admin": "inside"} {
		c.page(user, "/trace", guess, nothingTraced)
	}
	c.Has(c.visitors["ann"].Get("/admin/trace?q=inside"), "403 Forbidden")

	c.visitors["dan"].Post("/mail/settings/filters", "do=add&subject=chain&forward=bob@a.example")
	c.cluster.Settle()
	c.Mail(harness.Stranger, "chain", "dan@b.example")
	c.page("dan", "/trace", "chain", "passed on", "Delivered to bob@a.example.", "!private@")
}

func (c traceCluster) fullMailbox() {
	c.Run("account quota cat@a.example --size 1")
	c.offer("a@shop.example", "alone", "", "cat@a.example")
	c.says("cat", "mailer.example cat@", "Refused temporarily for cat@", "was full", "larger quota")
	c.Mail(harness.Stranger, "waiting", "team@a.example")
	c.says("cat", "waiting", "Waiting in the queue for cat@a.example. The mailbox was full.")
	c.Run("account quota cat@a.example --size 1GiB")
	c.says("cat", "waiting", "Delivered to cat@a.example, in Inbox.", "!Waiting in")
	if traces := c.Trace("waiting"); len(traces) != 1 {
		c.T.Errorf("the delayed copy has a trace of its own: %+v", traces)
	}
}

func (c traceCluster) refusals() {
	c.offer("a@shop.example", "typo", "", "dna@b.example")
	c.offer("a@shop.example", "large", " SIZE=99999999999", "ann@a.example")
	c.offer("boss@strict.example", "forged", "", "ann@a.example")
	c.says("", "dna@b.example", "Refused for dna@b.example. The address does not exist")
	c.says("ann", "forged strict.example", "Refused for ann@a.example.", "(DMARC)", "an exception")
	c.says("", "mailer.example", "before a recipient was named. The message is too large.")
	c.page("dan", "/admin/trace", "mailer.example", "dna@b.example", "!ann@", "!too large")
	c.page("bob", "/trace", "mailer.example", nothingTraced)
}

func (c traceCluster) spam() {
	c.offer("boss@wary.example", "doubtful", "", "ann@a.example")
	c.says("ann", "doubtful", "Delivered to ann@a.example, in Junk.", "(DMARC)")
	c.Run("spam settings --local none")
	c.offer("a@shop.example", "early", "", "ann@a.example")
	c.says("ann", "early", "Greylisted for ann@a.example.", "most servers retry")
	c.Run("spam settings --greylist off")
	c.Run("spam policy ann@a.example --junk 0.5")
	c.offer("a@shop.example", "unwanted", "", "ann@a.example")
	c.says("ann", "unwanted", "in Junk. The filter classified it as spam. Reasons: ", "filter learns")
	c.Run("spam policy ann@a.example --junk 0.5 --reject 0.5")
	c.offer("a@shop.example", "worse", "", "ann@a.example")
	c.says("ann", "worse", "Refused for ann@a.example. The filter classified it as spam. Reasons: ")
}

// Traces follow an account through a rename, are not inherited with its address, and are erased.
func TestTracesBelongToTheAccount(t *testing.T) {
	t.Parallel()
	n := harness.NewOffice(t, "ann@a.example", "bob@a.example")
	n.Run("alias add sales@a.example ann@a.example")
	n.Mail(harness.Stranger, "incoming", "ann@a.example")
	client, err := n.Login("ann@a.example")
	n.Must(err)
	defer client.Close()
	_, err = client.Post("sales@a.example", harness.PlainMessage("sales@a.example", "bob@a.example", "quotation"),
		[2]string{}, "bob@a.example")
	n.Must(err)
	n.Run("account rename ann@a.example anna@b.example")
	n.Has(n.Visitor("anna@b.example").Get("/trace"), "incoming", "quotation")

	n.Run("account remove bob@a.example")
	n.Run("account add bob@a.example --password-stdin")
	n.Has(n.Visitor("bob@a.example").Get("/trace"), nothingTraced)
	n.Run("alias remove sales@a.example")
	n.Run("account erase anna@b.example")
	n.Run("trace incoming", "!incoming")
	n.Run("trace quotation", "!quotation")
}
