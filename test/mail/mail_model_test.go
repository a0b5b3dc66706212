package mail

import (
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"mime"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"trivet/internal/testkit/need"
	"trivet/internal/testkit/seeds"
	"trivet/test/internal/harness"
)

// TestMailModel fills an account at random, and expects the model's threads and the model's hits
// for equivalent searches from IMAP, the webmail and SQL. TRIVET_SEED chooses another run.
func TestMailModel(t *testing.T) {
	need.FullRun(t)
	t.Parallel()
	for _, size := range []int{1, 3} {
		t.Run(fmt.Sprintf("nodes=%d", size), func(t *testing.T) {
			t.Parallel()
			m := newMailModel(t, harness.NewCluster(t, size), seeds.Rand(uint64(size)))
			m.fill()
			for range 60 { // these stay outside the search index for now
				m.change()
			}
			m.cluster.Settle()
			m.checkSearches()
			for _, r := range m.readers {
				m.checkThreads(r)
			}
			m.checkThreadCommand()
		})
	}
}

// modelMessage is the content of a message. Its copies share it.
type modelMessage struct {
	number, thread int      // a thread has the number of its first message
	references     []string // the ids of its ancestors, the oldest first
	answered       bool
	from, to       modelPerson
	subject, text  string
	file           string // the name of its attachment, if it has one
	large          bool
	received       time.Time
}

func (m *modelMessage) id() string { return fmt.Sprintf("<%d@model.example>", m.number) }

// modelCopy is a message in a mailbox.
type modelCopy struct {
	*modelMessage
	mailbox       string
	uid           int
	seen, flagged bool
}

// key names a copy in the results of all three interfaces.
func (c *modelCopy) key() string { return copyKey(c.mailbox, c.uid) }

func copyKey(mailbox, uid any) string {
	if number, fromJSON := uid.(float64); fromJSON {
		uid = int(number)
	}
	return fmt.Sprintf("%v/%v", mailbox, uid)
}

type modelPerson struct{ name, address string }

// The vocabulary. No word occurs in the markup of a message, or differs from another by accents.
var (
	modelMailboxes = []string{"INBOX", "Archive", "Sent"}
	modelPeople    = []modelPerson{
		{"Zoë Quist", "quist@north.example"}, {"Yuri Volkov", "volkov@north.example"},
		{"Wanda Okafor", "okafor@south.example"}, {"Xavier Jong", "jong@south.example"},
	}
	modelTopics = []string{"budget", "holiday", "roadmap", "picnic", "lease"}
	modelWords  = []string{"walnut", "glacier", "Größe", "привет", "東京都", "harbour", "budget", "plum"}
	modelFiles  = []string{"Invoice-4711.pdf", "Kündigung.pdf", "счёт.pdf", "walnut-tree.pdf"}
	modelStart  = time.Date(2024, 3, 1, 12, 0, 0, 0, time.UTC)
)

// mailModel is the administrator's account as it should be.
type mailModel struct {
	t        *testing.T
	cluster  *harness.Cluster
	random   *rand.Rand
	readers  []*mailReader // one for each node
	messages []*modelMessage
	copies   []*modelCopy
	lastUID  map[string]int
}

func newMailModel(t *testing.T, c *harness.Cluster, random *rand.Rand) *mailModel {
	c.Nodes[0].Command("", "alert", "set", "--mail", "") // the model knows every message of the administrator

	m := &mailModel{t: t, cluster: c, random: random, lastUID: map[string]int{}}
	for _, n := range c.Nodes {
		m.readers = append(m.readers, newMailReader(t, n))
	}
	for _, mailbox := range modelMailboxes {
		m.lastUID[mailbox] = m.readers[0].useUID(mailbox)
	}
	return m
}

func pickOne[T any](random *rand.Rand, list []T) T { return list[random.IntN(len(list))] }

// compose returns a new message, and its bytes. Most messages answer one that still exists, and
// half of those name only their parent.
func (m *mailModel) compose() (*modelMessage, string) {
	n := len(m.messages) + 1
	msg := &modelMessage{
		number: n, thread: n, subject: fmt.Sprintf("%s %d", pickOne(m.random, modelTopics), n),
		from: pickOne(m.random, modelPeople), to: pickOne(m.random, modelPeople),
		text:  pickOne(m.random, modelWords) + " and " + pickOne(m.random, modelWords),
		large: m.random.IntN(5) == 0, received: modelStart.AddDate(0, 0, m.random.IntN(100)),
	}
	if m.random.IntN(3) == 0 {
		msg.file = pickOne(m.random, modelFiles)
	}
	links := ""
	if len(m.copies) > 0 && m.random.IntN(5) > 0 {
		parent := pickOne(m.random, m.copies[max(0, len(m.copies)-30):])
		parent.answered = true
		msg.thread, msg.subject = parent.thread, "Re: "+strings.TrimPrefix(parent.subject, "Re: ")
		msg.references = append(slices.Clone(parent.references), parent.id())
		links = "In-Reply-To: " + parent.id() + "\r\n"
		if m.random.IntN(2) == 0 {
			links += "References: " + strings.Join(msg.references, "\r\n ") + "\r\n"
		}
	}
	m.messages = append(m.messages, msg)
	return msg, fmt.Sprintf("From: %s <%s>\r\n%s: %s\r\nSubject: %s\r\nMessage-ID: %s\r\nDate: %s\r\n%s%s",
		mime.BEncoding.Encode("utf-8", msg.from.name), msg.from.address,
		pickOne(m.random, []string{"To", "Cc"}), msg.to.address, msg.subject, msg.id(),
		msg.received.Format(time.RFC1123Z), links, m.body(msg))
}

// body returns the MIME fields and the body of a message, in one of several encodings.
func (m *mailModel) body(msg *modelMessage) string {
	text := msg.text
	if msg.large {
		text += strings.Repeat("\r\n. . . . . . . . . . . . . . . . . . .", 200)
	}
	body := pickOne(m.random, []string{
		"Content-Type: text/plain; charset=utf-8\r\n\r\n" + text,
		"Content-Type: text/html; charset=utf-8\r\n\r\n<p>" + strings.ReplaceAll(text, "ö", "&ouml;"),
	}) + "\r\n"
	if msg.file == "" {
		return "MIME-Version: 1.0\r\n" + body
	}
	name := pickOne(m.random, []string{
		"filename*=utf-8''" + url.PathEscape(msg.file),
		`filename="` + mime.QEncoding.Encode("utf-8", msg.file) + `"`,
	})
	return "MIME-Version: 1.0\r\nContent-Type: multipart/mixed; boundary=b\r\n\r\n--b\r\n" + body +
		"--b\r\nContent-Type: application/pdf\r\nContent-Disposition: attachment; " + name +
		"\r\n\r\n%PDF\r\n--b--\r\n"
}

// add records a copy at the end of a mailbox.
func (m *mailModel) add(c modelCopy, mailbox string) {
	m.lastUID[mailbox]++
	c.mailbox, c.uid = mailbox, m.lastUID[mailbox]
	m.copies = append(m.copies, &c)
}

// appendSome appends n messages to a mailbox in one command, through any node.
func (m *mailModel) appendSome(n int) {
	mailbox := pickOne(m.random, modelMailboxes)
	command := "APPEND " + mailbox
	for range n {
		msg, raw := m.compose()
		seen := m.random.IntN(2) == 0
		command += fmt.Sprintf(" (%s) %q {%d+}\r\n%s", map[bool]string{true: `\Seen`}[seen],
			msg.received.Format("02-Jan-2006 15:04:05 -0700"), len(raw), raw)
		m.add(modelCopy{modelMessage: msg, seen: seen}, mailbox)
	}
	pickOne(m.random, m.readers).imap(command)
}

// fill appends enough messages for a segment of the search index, and waits for it.
func (m *mailModel) fill() {
	for range 30 {
		m.appendSome(7)
	}
	m.cluster.Settle()
	for _, n := range m.cluster.Nodes {
		n.Wait("the search index", func() bool {
			return n.Metric("trivet_search_waiting_messages") < 200
		})
	}
}

// change appends, delivers, flags, copies, moves or expunges a message, through any node.
func (m *mailModel) change() {
	r, i, to := pickOne(m.random, m.readers), m.random.IntN(len(m.copies)), pickOne(m.random, modelMailboxes)
	c := m.copies[i]
	on := func(command string, args ...any) {
		r.imap("SUBSCRIBE INBOX") // after a write, the node has applied everything before it
		r.imap("SELECT " + c.mailbox)
		r.imap(fmt.Sprintf(command, append([]any{c.uid}, args...)...))
	}
	switch kind := m.random.IntN(7); {
	case kind == 0:
		m.appendSome(1)
	case kind == 1:
		m.deliver()
	case kind == 2:
		on("UID COPY %d %s", to)
		m.add(*c, to)
	case kind == 3 && to != c.mailbox:
		on("UID MOVE %d %s", to)
		m.copies = slices.Delete(m.copies, i, i+1)
		m.add(*c, to)
	case kind == 4 && !c.answered: // THREAD needs the messages that link others
		on(`UID STORE %d +FLAGS (\Deleted)`)
		r.imap("EXPUNGE")
		m.copies = slices.Delete(m.copies, i, i+1)
	default:
		on(`UID STORE %d +FLAGS (\Flagged)`)
		c.flagged = true
	}
}

// deliver sends a message to the account by SMTP.
func (m *mailModel) deliver() {
	msg, raw := m.compose()
	msg.received = time.Now()
	c, err := harness.DialSMTP(pickOne(m.random, m.cluster.Nodes).At("smtp"))
	if err != nil {
		m.t.Fatal(err)
	}
	defer c.Close()
	if _, err := c.Post("relay@example.net", []byte(raw), [2]string{}, "admin@"+domain); err != nil {
		m.t.Fatal(err)
	}
	m.add(modelCopy{modelMessage: msg}, "INBOX")
}

// groups maps names, such as thread ids, to their members.
type groups map[string][]string

// list returns the groups without their names.
func (g groups) list() (list []string) {
	for _, members := range g {
		list = append(list, fmt.Sprint(slices.Sorted(slices.Values(members))))
	}
	return list
}

// threads returns the threads of the copies in a mailbox, or in all for "".
func (m *mailModel) threads(mailbox string) []string {
	g := groups{}
	for _, c := range m.copies {
		name := strconv.Itoa(c.thread)
		if mailbox == "" || c.mailbox == mailbox {
			g[name] = append(g[name], c.key())
		}
	}
	return g.list()
}

// same expects two lists to have the same elements, equally often.
func (m *mailModel) same(what string, got, want []string) {
	m.t.Helper()
	var extra []string
	missing := slices.Clone(want)
	for _, element := range got {
		if i := slices.Index(missing, element); i >= 0 {
			missing = slices.Delete(missing, i, i+1)
		} else {
			extra = append(extra, element)
		}
	}
	if len(extra)+len(missing) > 0 {
		m.t.Errorf("%s: extra %v, missing %v", what, extra, missing)
	}
}

func (m *mailModel) checkThreads(r *mailReader) {
	byID := r.imapThreads(modelMailboxes...)
	ids := slices.Sorted(maps.Keys(byID))
	m.same("THREADID", byID.list(), m.threads(""))
	m.same("the THREADIDs of two nodes", ids,
		slices.Collect(maps.Keys(m.readers[0].imapThreads(modelMailboxes...))))
	id := pickOne(m.random, ids)
	m.same("SEARCH THREADID", r.imapSearch("THREADID "+id), byID[id])

	byRoot, roots := groups{}, []string{}
	for _, row := range r.sql("SELECT thread, mailbox, uid FROM message") {
		root := fmt.Sprint(row[0])
		byRoot[root] = append(byRoot[root], copyKey(row[1], row[2]))
	}
	m.same("the threads of SQL", byRoot.list(), m.threads(""))
	for _, row := range r.sql("SELECT thread FROM thread") {
		roots = append(roots, fmt.Sprint(row[0]))
	}
	m.same("the view thread", roots, slices.Collect(maps.Keys(byRoot)))
	c := pickOne(m.random, m.copies)
	m.same("one thread in SQL", r.sqlSearch("thread = '"+m.messages[c.thread-1].id()+"'"),
		m.matching(func(other *modelCopy) bool { return other.thread == c.thread }))

	for _, mailbox := range modelMailboxes {
		m.checkRows("the webmail's list of "+mailbox, r.webRows("/mail/b/"+r.ids[mailbox]+"?"),
			func(c *modelCopy) bool { return c.mailbox == mailbox })
	}
	for range 5 {
		m.checkConversation(r, pickOne(m.random, m.copies))
	}
}

// checkRows expects one row for each thread with a matching message. A row opens such a message, and
// selects all of them and at least one copy of the thread's other messages.
func (m *mailModel) checkRows(what string, rows [][]string, matches func(*modelCopy) bool) {
	hits, got, want := m.matching(matches), groups{}, groups{}
	for _, row := range rows {
		if !slices.Contains(hits, row[0]) {
			m.t.Errorf("%s: a row opens %s, which does not match", what, row[0])
		}
		got[row[0]] = m.contents(func(c *modelCopy) bool { return slices.Contains(row, c.key()) })
	}
	for _, c := range m.copies {
		if thread := strconv.Itoa(c.thread); want[thread] == nil && matches(c) {
			want[thread] = m.contents(func(other *modelCopy) bool { return other.thread == c.thread })
		}
	}
	m.same(what, got.list(), want.list())
	m.same("the hits of "+what, slices.DeleteFunc(slices.Concat(rows...), func(key string) bool {
		return !slices.Contains(hits, key)
	}), hits)
}

// contents returns the Message-IDs of the chosen copies, each once.
func (m *mailModel) contents(chosen func(*modelCopy) bool) (ids []string) {
	for _, c := range m.copies {
		if chosen(c) {
			ids = append(ids, c.id())
		}
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}

// checkConversation expects the page of a message to show its thread from all mailboxes.
func (m *mailModel) checkConversation(r *mailReader, c *modelCopy) {
	shown := r.webConversation(c)
	want := m.conversation(c)
	m.same("the conversation of "+c.key(), // a content is shown once for all its copies
		m.contents(func(other *modelCopy) bool { return slices.Contains(shown, other.key()) }),
		m.contents(func(other *modelCopy) bool { return slices.Contains(want, other) }))
}

// maxConversation is the number of places on the page of a conversation.
const maxConversation = 100

// conversation returns the opened copy and the newest of its thread. Each copy in its mailbox takes a place, and
// so does each message that is only elsewhere.
func (m *mailModel) conversation(opened *modelCopy) []*modelCopy {
	var others []*modelCopy
	for _, c := range m.copies {
		here := func(o *modelCopy) bool { return o.number == c.number && o.mailbox == opened.mailbox }
		same := func(o *modelCopy) bool { return o.number == c.number }
		if c.thread == opened.thread && c != opened &&
			(here(c) || !slices.ContainsFunc(m.copies, here) && !slices.ContainsFunc(others, same)) {
			others = append(others, c)
		}
	}

	slices.SortFunc(others, func(a, b *modelCopy) int { return cmp.Or(b.received.Compare(a.received), b.number-a.number) })
	return append(others[:min(len(others), maxConversation-1)], opened)
}

// checkThreadCommand copies all messages into one mailbox, since THREAD sees only one.
func (m *mailModel) checkThreadCommand() {
	r, old := m.readers[0], m.copies
	r.imap("CREATE Everything")
	for _, mailbox := range modelMailboxes {
		r.imap("SELECT " + mailbox)
		r.imap("COPY 1:* Everything")
		for _, c := range old {
			if c.mailbox == mailbox {
				m.add(*c, "Everything")
			}
		}
	}
	m.same("THREADID of the copies", r.imapThreads("Everything").list(), m.threads("Everything"))
	got, depth, tree := groups{}, 0, 0
	line, _, _ := strings.Cut(r.imap("UID THREAD REFERENCES UTF-8 ALL"), "\r\n")
	for _, token := range regexp.MustCompile(`[()]|\d+`).FindAllString(line, -1) {
		name := strconv.Itoa(tree)
		switch token {
		case "(":
			depth++
		case ")":
			if depth--; depth == 0 {
				tree++
			}
		default:
			got[name] = append(got[name], copyKey("Everything", token))
		}
	}
	m.same("THREAD", got.list(), m.threads("Everything"))
}

// modelSearch is one search in the three languages, and in Go.
type modelSearch struct {
	imap, web, sql string
	matches        func(*modelCopy) bool
}

func containsFold(text, part string) bool {
	return strings.Contains(strings.ToLower(text), strings.ToLower(part))
}

// term returns a simple search.
func (m *mailModel) term() modelSearch {
	word := pickOne(m.random, slices.Concat(modelWords, modelFiles, []string{"ZOË", "invoice-47", "ALNU"}))
	topic, person := pickOne(m.random, modelTopics), pickOne(m.random, modelPeople).address
	file, day := pickOne(m.random, modelFiles), modelStart.AddDate(0, 0, m.random.IntN(100))
	date := day.Format(time.DateOnly)
	anywhere := modelSearch{`TEXT "` + word + `"`, word,
		"(mailbox_id, uid) IN (SELECT mailbox_id, uid FROM search('" + word + "'))",
		func(c *modelCopy) bool { return containsFold(c.from.name+" "+c.subject+" "+c.text+" "+c.file, word) }}
	return pickOne(m.random, []modelSearch{
		anywhere, anywhere, anywhere, anywhere,
		{"SUBJECT " + topic, "subject:" + topic, "subject LIKE '%" + strings.ToUpper(topic) + "%'",
			func(c *modelCopy) bool { return strings.Contains(c.subject, topic) }},
		{"FROM " + person, "from:" + person, "from_address = '" + person + "'",
			func(c *modelCopy) bool { return c.from.address == person }},
		{"OR TO " + person + " CC " + person, "to:" + person, "recipients LIKE '%" + person + "%'",
			func(c *modelCopy) bool { return c.to.address == person }},
		{`TEXT "` + file + `"`, "filename:" + file,
			"id IN (SELECT id FROM attachment WHERE name = '" + file + "')",
			func(c *modelCopy) bool { return c.file == file }},
		{"UNSEEN", "is:unread", "NOT seen", func(c *modelCopy) bool { return !c.seen }},
		{"FLAGGED", "is:flagged", "flagged", func(c *modelCopy) bool { return c.flagged }},
		{"LARGER 6000", "larger:6k", "size > 6000", func(c *modelCopy) bool { return c.large }},
		{"SINCE " + day.Format("2-Jan-2006"), "after:" + date, "received >= '" + date + "'",
			func(c *modelCopy) bool { return !c.received.Before(day) }},
	})
}

// literal returns a term, or its negation.
func (m *mailModel) literal() modelSearch {
	s := m.term()
	if m.random.IntN(4) > 0 {
		return s
	}
	return modelSearch{"NOT " + s.imap, "-" + s.web, "NOT (" + s.sql + ")",
		func(c *modelCopy) bool { return !s.matches(c) }}
}

// clause returns a literal, or the disjunction of two.
func (m *mailModel) clause() modelSearch {
	a, b := m.literal(), m.literal()
	if m.random.IntN(3) > 0 {
		return a
	}
	return modelSearch{"OR " + a.imap + " " + b.imap, a.web + " OR " + b.web,
		"(" + a.sql + " OR " + b.sql + ")", func(c *modelCopy) bool { return a.matches(c) || b.matches(c) }}
}

// search returns a clause, or the conjunction of two.
func (m *mailModel) search() modelSearch {
	a, b := m.clause(), m.clause()
	if m.random.IntN(2) > 0 {
		return a
	}
	return modelSearch{a.imap + " " + b.imap, a.web + " " + b.web, a.sql + " AND " + b.sql,
		func(c *modelCopy) bool { return a.matches(c) && b.matches(c) }}
}

func (m *mailModel) matching(matches func(*modelCopy) bool) (keys []string) {
	for _, c := range m.copies {
		if matches(c) {
			keys = append(keys, c.key())
		}
	}
	return keys
}

func (m *mailModel) checkSearches() {
	const searches = 60
	selective := 0
	for i := range searches {
		s, r := m.search(), m.readers[i%len(m.readers)]
		want := m.matching(s.matches)
		m.same("SEARCH "+s.imap, r.imapSearch(s.imap), want)
		m.checkRows("the search box with "+s.web, r.webSearch(s.web), s.matches)
		m.same("WHERE "+s.sql, r.sqlSearch(s.sql), want)
		if len(want) > 0 && len(want) < len(m.copies) {
			selective++
		}
	}
	if selective < searches/2 {
		m.t.Errorf("only %d of %d searches find some messages and not all", selective, searches)
	}
}
