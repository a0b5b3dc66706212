package web

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/chromedp/chromedp"
)

// thread is a conversation with Kim, a customer.
type thread struct{ subject, id string }

// shownMessage is a message as its page shows it.
type shownMessage struct {
	From              string
	Recipients, Words []string
}

// shownForm is a compose form as its page shows it.
type shownForm struct {
	Draft, Subject       string
	To, Cc, Words, Files []string
}

// promise is a message that a page has confirmed as sent.
type promise struct {
	shownForm
	author string
	mark   string // a word of no other message
	step   int
}

func (o *randomOffice) webmail() section {
	prepare := func() {
		for range 3 {
			o.customerWrites()
		}
	}

	return section{path: "/mail", prepare: prepare, stored: o.allMail,
		events: []event{{"Kim writes", o.customerWrites}, {"a private note arrives", o.colleagueWrites}},
		moves: []move{
			{"open a conversation", "main:not(:has(#write)) .mail > a", 6, open},
			{"open a conversation while writing", "main:has(#write) .mail > a", 1, open},
			{"unfold a message", folded, 2, unfold},
			{"open a folder", `.side [data-key="gi"], .side [data-key="gd"]`, 1, click},
			{"open a draft", `a.folded.draft, .thread a[href*="compose?draft="]`, 8, open},
			{"star", ".mail .star", 1, click},
			{"archive", `main:not(:has(#write)) .reader [value="archive"]`, 1, click},
			{"undo", ".toast > button", 2, click},
			{"reply", `main:not(:has(.draft)) .answer [data-key="r"]`, 8, answer("r", onlyAuthor)},
			{"reply to all", `main:not(:has(.draft)) .answer [data-key="a"]`, 4, answer("a", everybody)},
			{"forward", `.answer [data-key="f"]`, 3, forward},
			{"compose", "main:not(:has(#write)) #compose", 1, click},
			{"write", ".paper", 6, typeWord},
			{"address", "#write mail-people:not(:has(.recipient)) > [name=to]", 12, typeText("lee@" + domain + ",")},
			{"name a subject", "#write [name=subject][value='']", 4, typeWord},
			{"attach", ".paper", 1, attach},
			{"save", `#write [value="save"]`, 2, click},
			{"continue in the other tab", `html:has(#user-menu [title^="ann@"]) #write:has(.recipient) .paper`, 6, continueElsewhere},
			{"send", `#write [value="send"]`, 4, send},
		}}
}

func (o *randomOffice) customerWrites() {
	t := &thread{o.word("subject"), o.word("id")}
	o.threads = append(o.threads, t)
	for _, person := range []string{"ann", "bob"} {
		o.deliver(person, fmt.Sprintf("From: Kim <kim@%s>\nTo: ann@%[1]s, bob@%[1]s\nSubject: %s\nMessage-ID: <%s@x>\n",
			domain, t.subject, t.id))
	}
}

func (o *randomOffice) colleagueWrites() { o.colleagueWritesIn(pick(o, o.tabs[:2])) }

// colleagueWritesIn adds a note from Bob to Ann alone, if possible to the conversation of a tab.
func (o *randomOffice) colleagueWritesIn(b *tab) {
	open := ask[string](b, `document.querySelector(".thread h1")?.textContent ?? ""`)
	t := pick(o, o.threads)
	if i := slices.IndexFunc(o.threads, func(t *thread) bool { return strings.Contains(open, t.subject) }); i >= 0 {
		t = o.threads[i]
	}
	o.deliver("ann", fmt.Sprintf("From: Bob <bob@%s>\nTo: ann@%[1]s\nSubject: Re: %s\nMessage-ID: <%s@x>\nReferences: <%s@x>\n",
		domain, t.subject, o.word("id"), t.id))
}

func (o *randomOffice) deliver(person, header string) {
	o.imap[person].Append("INBOX", strings.ReplaceAll(header+"\nSays "+o.word("body")+"\n", "\n", "\r\n"))
}

// readOn lets a note arrive, now and then, in the conversation that Ann is about to answer.
func (b *tab) readOn() {
	if b.person != "ann" || b.office.rand.IntN(2) == 0 {
		return
	}

	b.office.colleagueWritesIn(b)
	b.checkContent()
}

func onlyAuthor(m shownMessage) []string { return []string{m.From} }
func everybody(m shownMessage) []string  { return append(m.Recipients, m.From) }

// answer returns a move that presses a button under a conversation, and checks the form's recipients.
func answer(key string, wanted func(shownMessage) []string) func(*tab, aim) {
	return func(b *tab, _ aim) {
		b.readOn()
		at, reached := b.aimAt(`.answer [data-key="` + key + `"]`)
		if !reached {
			return
		}

		above, self := ask[shownMessage](b, "watch.above()"), b.person+"@"+domain
		form := b.formAfter(at)
		if form == nil || above.From == self {
			return
		}

		want := slices.DeleteFunc(wanted(above), func(address string) bool { return address == self })
		if got := slices.Concat(form.To, form.Cc); !sameSet(got, want) {
			b.office.fault("%s answers a message from %s to %v, and the form is addressed to %v", b.name, above.From, above.Recipients, got)
		}
	}
}

// forward checks that the draft of a forward has the message above the button.
func forward(b *tab, at aim) {
	above := ask[shownMessage](b, "watch.above()")
	if b.formAfter(at) == nil || len(above.Words) == 0 {
		return
	}

	text := ask[string](b, `Promise.all([...document.querySelectorAll("#write iframe")].map((frame) =>
		fetch(frame.src).then((answer) => answer.text()))).then((texts) => texts + document.querySelector(".paper").innerText)`)
	if !strings.Contains(text, above.Words[0]) {
		b.office.fault("%s forwards another message than %s above the button", b.name, above.Words[0])
	}
}

const folded = "a.folded:not(.draft, .waiting)"

func unfold(b *tab, at aim) {
	before := b.count(folded)
	click(b, at)

	problem := lasting(func() string {
		if b.count(folded) >= before {
			return "cannot unfold a message"
		}
		return ""
	})
	if problem != "" {
		b.office.fault("%s %s", b.name, problem)
	}
}

// open opens a conversation or a draft. If that stops a message which was about to leave, the page must say so.
func open(b *tab, at aim) {
	form := b.formAfter(at)
	if form != nil && ask[bool](b, `document.querySelector(".toasts").textContent.includes("Taken back")`) {
		b.office.promised = slices.DeleteFunc(b.office.promised, func(p promise) bool { return slices.Contains(form.Words, p.mark) })
	}
}

func (b *tab) formAfter(at aim) *shownForm {
	click(b, at)
	b.settle()
	return ask[*shownForm](b, "watch.compose()")
}

func sameSet(a, b []string) bool {
	return slices.Equal(slices.Compact(slices.Sorted(slices.Values(a))), slices.Compact(slices.Sorted(slices.Values(b))))
}

func attach(b *tab, _ aim) {
	path := filepath.Join(b.T.TempDir(), b.office.word("file")+".txt")
	if err := os.WriteFile(path, []byte("A file.\n"), 0o600); err != nil {
		b.T.Fatal(err)
	}
	b.Do("attach", chromedp.SetUploadFiles("#file", []string{path}))
}

// continueElsewhere saves a draft of Ann's, and adds to it in her other tab. The first tab stays open,
// and may send.
func continueElsewhere(b *tab, at aim) {
	i := slices.IndexFunc(b.office.tabs, func(other *tab) bool { return other != b && other.person == b.person })
	if !b.try(".paper", typeWord) || !b.try(`#write [value="save"]`, click) {
		return
	}

	other := b.office.tabs[i]
	other.reload(ask[string](b, `document.querySelector("#write").dataset.path`))
	if other.try(".paper", typeWord) {
		other.try(`#write [value="save"]`, click)
	}

	if b.office.rand.IntN(4) > 0 {
		send(b, at)
	}
}

func (b *tab) try(selector string, do func(*tab, aim)) bool {
	at, reached := b.aimAt(selector)
	if reached {
		do(b, at)
		b.settle()
	}
	return reached
}

// send presses Send. A form that leaves the page promises a message, which must not be outdated.
func send(b *tab, _ aim) {
	o, form := b.office, ask[*shownForm](b, "watch.compose()")
	outdated := b.isOutdated(form)
	mark := o.word("mark")
	if !outdated { // typing would save the text as another draft
		b.try(".paper", typeText(mark+" "))
		form = ask[*shownForm](b, "watch.compose()")
	}

	warned := b.count("#objection") > 0
	if !b.try(`#write [value="send"]`, click) || ask[*shownForm](b, "watch.compose()") != nil {
		return
	}

	if outdated && !warned {
		o.fault("%s sends %v without a question, although the draft has changed in another tab", b.name, form.Words)
	}
	if slices.Contains(form.Words, mark) {
		o.promised = append(o.promised, promise{*form, b.person, mark, len(o.trail)})
	}
}

// isOutdated reports whether a form has nothing unsaved, and a newer draft has replaced its own.
func (b *tab) isOutdated(form *shownForm) bool {
	_, uid, saved := strings.Cut(form.Draft, ".")
	if !saved || len(form.Words) == 0 {
		return false
	}

	c := b.office.imap[b.person]
	c.Must("EXAMINE Drafts")
	exists := strings.Contains(string(c.Command("UID FETCH %s UID", uid)), "UID "+uid)
	drafts := string(c.Command("UID FETCH 1:* BODY.PEEK[]"))
	return !exists && !slices.ContainsFunc(form.Words, func(word string) bool { return !strings.Contains(joinLines(drafts), word) })
}

// joinLines takes out the soft line breaks of quoted-printable text.
func joinLines(text string) string { return strings.ReplaceAll(text, "=\r\n", "") }

var fetchedMessage = regexp.MustCompile(`(?m)^\* \d+ FETCH `)

// messagesOf returns the messages in some folders of an account.
func (o *randomOffice) messagesOf(person string, folders ...string) (messages []string) {
	c := o.imap[person]
	for _, folder := range folders {
		c.Must("EXAMINE " + folder)
		messages = append(messages, fetchedMessage.Split(joinLines(string(c.Command("UID FETCH 1:* BODY.PEEK[]"))), -1)...)
	}
	return messages
}

func (o *randomOffice) allMail() string {
	return fmt.Sprint(o.messagesOf("ann", "Drafts", "Sent"), o.messagesOf("bob", "Drafts", "Sent"))
}

var seenFlag = regexp.MustCompile(`\\Seen`)

// readMessages counts the received messages that a person has read.
func (o *randomOffice) readMessages(person string) (count int) {
	c := o.imap[person]
	for _, folder := range []string{"INBOX", "Archive"} {
		c.Must("EXAMINE " + folder)
		count += len(seenFlag.FindAll(c.Command("UID FETCH 1:* FLAGS"), -1))
	}
	return count
}

// checkDeliveries checks that each sent message has reached the recipients of its form and nobody else,
// with that form's text and files.
func (o *randomOffice) checkDeliveries() {
	for _, p := range o.promised {
		if problem := lasting(func() string { return o.problemOf(p) }); problem != "" {
			o.t.Errorf("the message of step %d, %+v: %s\nthen: %s", p.step, p.shownForm, problem,
				strings.Join(o.trail[p.step-1:min(len(o.trail), p.step+stepsPerVisit/2)], "; "))
		}
	}
}

func (o *randomOffice) problemOf(p promise) string {
	for _, person := range []string{"ann", "bob", "kim", "lee"} {
		// A reply quotes the mark below its own.
		messages := o.messagesOf(person, "INBOX", "Archive", "Junk")
		i := slices.IndexFunc(messages, func(m string) bool { return firstMark.FindString(m) == p.mark })
		if wanted := slices.Contains(slices.Concat(p.To, p.Cc), person+"@"+domain); wanted != (i >= 0) {
			isDraft := strings.Contains(fmt.Sprint(o.messagesOf(p.author, "Drafts")), p.mark)
			return fmt.Sprintf("%s is a recipient: %t, and has it: %t; it is a draft: %t", person, wanted, i >= 0, isDraft)
		}

		for _, word := range slices.Concat(p.Words, p.Files) {
			if i >= 0 && !strings.Contains(messages[i], word) {
				return fmt.Sprintf("%s has it without %s", person, word)
			}
		}
		if i >= 0 && !sameSet(fileWord.FindAllString(messages[i], -1), p.Files) {
			return fmt.Sprintf("%s has it with the files %v", person, fileWord.FindAllString(messages[i], -1))
		}
	}
	return ""
}

var (
	firstMark = regexp.MustCompile(`mark\d+x`)
	fileWord  = regexp.MustCompile(`file\d+x`)
)
