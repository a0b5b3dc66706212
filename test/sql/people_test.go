package sql

import (
	"encoding/json"
	"fmt"
	"html"
	"math/rand/v2"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"trivet/internal/testkit/seeds"
	"trivet/test/internal/harness"
)

// These addresses reach both Ann and Bob.
const (
	sharedAlias = "info@" + domain
	teamGroup   = "sales@" + domain // anyone may write, and its members answer as it
	staffList   = "staff@" + domain // a mailing list
)

// people make their mail by SMTP, the webmail and IMAP, and keep the truth about it.
type people struct {
	mailOffice
	*rand.Rand
	web     map[string]harness.Visitor
	written int
}

var colleagues = []string{"ann", "bob"}

func newPeople(t *testing.T) *people {
	n := mailOffice{harness.NewOffice(t, "ann@"+domain, "bob@"+domain), t, map[string]letters{}, map[string]builtIn{}}
	n.listQueries()

	both := " ann@" + domain + " bob@" + domain
	n.Run("alias add " + sharedAlias + both)
	n.Run("group add " + teamGroup + both + " --senders anyone --send-as")
	n.Run("group add " + staffList + both + " --senders local")

	p := &people{mailOffice: n, Rand: seeds.Rand(0), web: map[string]harness.Visitor{}}
	for _, who := range colleagues {
		p.web[who] = n.Visitor(who + "@" + domain)
		n.Run("alias add " + who + ".desk@" + domain + " " + who + "@" + domain)
		n.RawIMAP(who).Must("CREATE Work")
	}
	return p
}

func (p *people) oneOf(all ...string) string { return all[p.IntN(len(all))] }

// keep records a message in a folder of an account.
func (p *people) keep(owner string, l letter, folder string) *letter {
	l.owner, l.folders, l.received = owner, []string{folder}, time.Now()
	p.mail[owner] = append(p.mail[owner], &l)
	return &l
}

// deliver records a message in the inboxes that its address reaches.
func (p *people) deliver(l letter, to string) (copies []*letter) {
	l.direction, l.automatic = "in", l.automatic || to == staffList
	for _, who := range colleagues {
		if strings.HasPrefix(to, who) || to == sharedAlias || to == teamGroup || to == staffList {
			copies = append(copies, p.keep(who, l, "INBOX"))
		}
	}
	return copies
}

func (p *people) newSubject() string {
	p.written++
	return fmt.Sprint("topic", p.written)
}

// receive has a customer or a newsletter write to an address.
func (p *people) receive(to string, isNewsletter bool) []*letter {
	l := letter{subject: p.newSubject(), from: p.oneOf(correspondents...), automatic: isNewsletter}
	fields := ""
	if isNewsletter {
		l.from, fields = "news@deals.test", "List-Unsubscribe: <https://deals.test/leave>\r\n"
	}

	p.MustReceive(l.from, to, l.subject, fields)
	return p.deliver(l, to)
}

var formField = regexp.MustCompile(`<input[^>]* name="(account|draft|letter|inreplyto|references|source|to)" value="([^"]*)"`)

// compose fills in the webmail's form at an address, and presses a button.
func (p *people) compose(who, query, button string, fields url.Values) {
	for _, found := range formField.FindAllStringSubmatch(p.Has(p.web[who].Get("/mail/compose"+query), "200 OK"), -1) {
		if !fields.Has(found[1]) {
			fields.Set(found[1], html.UnescapeString(found[2]))
		}
	}

	fields.Set("text", "A word")
	fields.Set("do", button)
	p.Has(p.web[who].Post("/mail/compose", fields.Encode()), "200 OK")
}

// locate waits for a message in a folder, and returns the numbers of the folder and of the message.
func (p *people) locate(l *letter, folder string) (mailbox, uid any) {
	p.Wait(l.subject+" in "+folder, func() bool {
		rows := p.ask(l.owner, "mail", "SELECT mailbox_id || '' AS mailbox_id, uid FROM message WHERE subject = :s AND mailbox = :m",
			map[string]string{"s": l.subject, "m": folder})
		if rows != nil {
			mailbox, uid = rows[0]["mailbox_id"], rows[0]["uid"]
		}
		return rows != nil
	})
	return mailbox, uid
}

// reply answers a message in the webmail, and then sends, saves or discards the answer.
func (p *people) reply(to *letter, from, button string) {
	mailbox, uid := p.locate(to, "INBOX")
	l := letter{subject: p.newSubject(), from: from, direction: "draft"}
	p.compose(to.owner, fmt.Sprint("?reply=", mailbox, ".", uid), button, url.Values{"from": {from}, "subject": {l.subject}})

	if button == "send" {
		l.direction, to.answered = "out", true
	}
	p.keep(to.owner, l, map[string]string{"send": "Sent", "save": "Drafts", "discard": "Trash"}[button])
}

// write sends a new message that comes back to its author.
func (p *people) write(who, from, field, to string) {
	l := letter{subject: p.newSubject(), from: from, direction: "out"}
	fields := url.Values{"from": {from}, "subject": {l.subject}, "to": {"pat@far.test"}}
	fields.Set(field, to)
	p.compose(who, "", "send", fields)

	p.keep(who, l, "Sent")
	for _, copy := range p.deliver(l, to) {
		copy.isOwn = copy.owner == who
	}
}

// file moves or copies a message by IMAP.
func (p *people) file(l *letter, verb, folder string) {
	_, uid := p.locate(l, l.folders[0])
	p.RawIMAP(l.owner).Must("SELECT "+l.folders[0], fmt.Sprint("UID ", verb, " ", uid, " ", folder))

	if verb == "MOVE" {
		l.folders = nil
	}
	l.folders = append(l.folders, folder)
}

// work goes through each kind of address with each kind of reaction.
func (p *people) work() {
	for _, to := range []string{"ann@" + domain, "bob.desk@" + domain, sharedAlias, teamGroup} {
		p.receive(to, true)
		p.receive(to, false)
		for _, button := range []string{"send", "save", "discard", "send"} {
			copies := p.receive(to, false)
			l := copies[p.IntN(len(copies))]
			p.reply(l, l.owner+p.oneOf("", ".desk")+"@"+domain, button)
		}
	}
	p.reply(p.receive(teamGroup, false)[0], teamGroup, "discard")

	form := letter{subject: p.newSubject(), from: "ann@" + domain} // a site elsewhere writes in her name
	p.MustReceive(form.from, form.from, form.subject, "")
	p.deliver(form, form.from)

	for _, to := range []string{sharedAlias, teamGroup, staffList} {
		who := p.oneOf(colleagues...)
		p.write(who, who+p.oneOf("", ".desk")+"@"+domain, "to", to)
	}
	p.write("ann", "ann@"+domain, "bcc", "ann@"+domain)
	p.write("bob", "bob.desk@"+domain, "bcc", "bob@"+domain)

	for _, l := range slices.Concat(p.mail["ann"], p.mail["bob"]) {
		p.locate(l, l.folders[0])
	}
}

// tidy files and deletes some replies and drafts, and labels some of what has come.
func (p *people) tidy() {
	for _, l := range slices.Concat(p.mail["ann"], p.mail["bob"]) {
		switch {
		case p.IntN(2) == 0, l.in("Trash"):
		case l.direction == "in":
			p.file(l, "COPY", "Work")
		default:
			p.file(l, "MOVE", p.oneOf("Trash", "Work"))
		}
	}
}

func (p *people) check() {
	for _, who := range colleagues {
		own := p.mail[who]
		truths := truthsOfMail(own, nil)
		p.checkBuiltIn(who, map[string]truth{"unanswered": truths["unanswered"], "writers": truths["writers"]})

		facts := truth{"subject direction answered automatic", own.each(func(l *letter) string {
			return fmt.Sprintf("%s %s %t %t", l.subject, l.direction, l.answered, l.automatic)
		})}
		facts.check(p.t, who+": my_email", p.ask(who, "mail.postgresql", "SELECT * FROM my_email", nil))
	}
}

func TestMailViewsFollowWhatPeopleDo(t *testing.T) {
	t.Parallel()
	p := newPeople(t)
	p.work()
	p.check()

	p.tidy()
	p.check()
}

// listQueries reads the built-in queries.
func (n mailOffice) listQueries() {
	var all []builtIn
	n.Must(json.Unmarshal([]byte(n.Run("sql --query list")), &all))
	for _, q := range all {
		n.queries[q.Name] = q
	}
}
