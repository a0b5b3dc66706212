package sql

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"trivet/test/internal/harness"
)

// letter is a generated message, with the truth about it.
type letter struct {
	owner     string // a local part
	subject   string // unique
	from, to  string // in lower case
	direction string
	received  time.Time
	folders   []string
	parent    *letter // the message that it refers to
	list      string
	file      string
	size      int

	seen, answered, automatic bool
	isOwn                     bool // it came back to its author
}

func (l *letter) in(folder string) bool { return slices.Contains(l.folders, folder) }

func (l *letter) id() string { return "<" + strings.ReplaceAll(l.subject, " ", ".") + "@test>" }

func (l *letter) root() *letter {
	if l.parent == nil {
		return l
	}
	return l.parent.root()
}

// mailGenerator fills an account by IMAP.
type mailGenerator struct {
	*rand.Rand
	imap    *harness.RawIMAP
	owner   string
	letters []*letter
}

var correspondents = []string{"pat@far.test", "sam@far.test", "kim@other.test", "lee@other.test"}

// generateMail gives an account conversations with labels, replies, aliases and capitals.
func generateMail(n harness.Office, r *rand.Rand, owner string) []*letter {
	n.Run("alias add " + owner + ".sales@" + domain + " " + owner + "@" + domain)
	g := &mailGenerator{Rand: r, imap: n.RawIMAP(owner), owner: owner}
	g.imap.Must("CREATE Work", "CREATE Home")

	for i := range 40 {
		age := time.Duration(i*i/4+2)*24*time.Hour + time.Duration(60+g.IntN(600))*time.Minute
		g.converse(i%8, time.Now().Add(-age).UTC().Truncate(time.Second))
	}
	return g.letters
}

func (g *mailGenerator) oneOf(all ...string) string { return all[g.IntN(len(all))] }

func (g *mailGenerator) me() string { return g.owner + g.oneOf("", "+tag", ".sales") + "@" + domain }

// converse adds one of eight kinds of conversation.
func (g *mailGenerator) converse(kind int, at time.Time) {
	other := g.oneOf(correspondents...)
	came := letter{direction: "in", from: other, to: g.me(), received: at}
	left := letter{direction: "out", from: g.me(), to: other, received: at}
	inbox, sent := g.oneOf("INBOX", "INBOX", "INBOX", "Archive"), g.oneOf("Sent", "Sent", "Archive")

	switch kind {
	case 0:
		came.file = g.oneOf("Übersicht.pdf", "ÜBERSICHT 2.pdf")
		g.add(came, "INBOX", "")
	case 1:
		came.answered = true
		left.parent = g.add(came, inbox, "")
		g.add(left, sent, "")
	case 2: // a forward is no answer
		left.parent = g.add(came, inbox, "")
		left.to = "colleague@far.test"
		g.add(left, sent, "")
	case 3: // nor is a draft
		left.parent = g.add(came, inbox, "")
		left.direction = "draft"
		g.add(left, "Drafts", "")
	case 4:
		left.answered = true
		left.file = "offer.pdf"
		came.parent = g.add(left, sent, "")
		g.add(came, inbox, "")
	case 5:
		came.automatic = true
		came.parent = g.add(left, sent, "")
		g.add(came, inbox, "Auto-Submitted: auto-replied\n")
	case 6:
		came.automatic = true
		came.list = "<club.far.test>"
		g.add(came, inbox, "List-Id: <club.far.test>\n")
		came.from, came.list = "news@deals.test", "news@deals.test"
		g.add(came, inbox, "List-Unsubscribe: <https://deals.test/leave>\n")
	case 7:
		came.from = g.oneOf(g.me(), "prize@spam.test")
		g.add(came, "Junk", "")
	}
}

func (g *mailGenerator) spelt(address string) string {
	return g.oneOf(address, strings.ToUpper(address), strings.ToUpper(address[:1])+address[1:])
}

// add stores a message in a folder, and perhaps under labels.
func (g *mailGenerator) add(l letter, folder, fields string) *letter {
	l.owner = g.owner
	l.subject = fmt.Sprint(g.oneOf("Invoice", "invoice", "Question"), " ", g.owner, len(g.letters))
	l.folders = append([]string{folder}, strings.Fields(g.oneOf("", "Work", "Work Home"))...)
	l.seen = g.IntN(2) == 0
	if l.parent != nil {
		l.received = l.received.Add(10 * time.Minute)
		fields += "In-Reply-To: " + l.parent.id() + "\n"
	}

	body := "\nHello\n"
	if l.file != "" {
		body = "Content-Type: multipart/mixed; boundary=b\n\n--b\n\nA trivet and a stool\n--b\n" +
			"Content-Type: application/pdf; name=\"" + l.file + "\"\n\n%PDF\n--b--\n"
	}
	raw := fmt.Sprintf("From: %s\nTo: %s\nSubject: %s\nMessage-ID: %s\n%s%s", g.spelt(l.from), g.spelt(l.to), l.subject, l.id(), fields, body)
	l.size = len(raw) + strings.Count(raw, "\n")

	read := g.oneOf(l.folders...)
	for _, folder := range l.folders {
		if l.seen && folder == read {
			folder += ` (\Seen)`
		}
		g.imap.Append(folder+l.received.Format(` "02-Jan-2006 15:04:05 -0700"`), raw)
	}

	g.letters = append(g.letters, &l)
	return &l
}
