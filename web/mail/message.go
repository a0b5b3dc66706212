package mail

import (
	"cmp"
	"context"
	"html/template"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"trivet/storage"
	"trivet/storage/message"
	"trivet/web"
	"trivet/web/mail/label"
	"trivet/web/mail/threading"
)

// conversation is what the reading pane shows: a thread.
type conversation struct {
	Subject   string
	Selection string // all its messages in this mailbox
	Messages  []letter
	Junk      bool
	Trash     bool
	Flagged   bool
	Back      string
	Newer     string // the thread above in the list; empty: none
	Older     string
	UID       uint32
	Name      string // of the message that was asked for
	Here      string // its address
	Box       box
	Labels    label.Set
	Team      *teamwork        // nil: it is not shared
	Waiting   storage.Outgoing // of a draft that is to be sent later
}

// run is some messages in a row of a thread.
type run struct {
	Folded   bool // they are seen after a click
	Messages []letter
}

// longRun is how many closed messages in a row are folded away; the first and the last of them stay.
const longRun = 5

// Runs are the messages, with long rows of closed ones folded.
func (c *conversation) Runs() []run {
	var out []run
	for rest := c.Messages; len(rest) > 0; {
		closed := slices.IndexFunc(rest, func(l letter) bool { return l.Open })
		if closed < 0 {
			closed = len(rest)
		}
		if closed >= longRun {
			out = append(out, run{Messages: rest[:1]}, run{Folded: true, Messages: rest[1 : closed-1]}, run{Messages: rest[closed-1 : closed]})
			rest = rest[closed:]
			continue
		}
		end := min(len(rest), closed+1)
		out, rest = append(out, run{Messages: rest[:end]}), rest[end:]
	}
	return out
}

// letter is a message that is read.
type letter struct {
	Mailbox int64
	UID     uint32
	Name    string // names it in forms and addresses
	Path    string // below which its parts are
	ID      int64  // of its content
	Link    string // its permalink
	Receipt string // who asks for a read receipt
	From    person
	To, Cc  []person
	Others  int // recipients that are not shown
	Date    time.Time
	Preview string
	Open    bool // it is shown whole; others by their first line
	Unseen  bool
	Flagged bool
	Draft   bool
	Sent    bool // it was found in the mailbox of what was sent
	display
	Blocked int  // pictures elsewhere that were not fetched
	Remote  bool // they are fetched now
	Why     *why
	Leave   *leave // how to get off the list that it came from; nil: it is from none
	// the key of the text that says how it is encrypted or signed; empty: it is not
	Seal  string
	Event *invitation // nil: it has none
}

// person is an address with its name.
type person struct{ Name, Address string }

// Shown is the name, or the address.
func (p person) Shown() string {
	if p.Name != "" {
		return p.Name
	}
	return p.Address
}

// Initial is one letter for somebody.
func (p person) Initial() string {
	for _, r := range p.Shown() {
		if r > ' ' && !strings.ContainsRune(`"'<(`, r) {
			return strings.ToUpper(string(r))
		}
	}
	return "?"
}

// Hue is one of twelve colours, the same for an address always.
func (p person) Hue() int {
	sum := 0
	for _, c := range strings.ToLower(p.Address) {
		sum = sum*31 + int(c)
	}
	return (sum%12 + 12) % 12
}

// block is a piece of what a message says.
type block struct {
	Text   template.HTML // of a text; empty: it is HTML in a frame
	Frame  string        // where that is
	Height int           // about how high, in pixels
	Native bool          // it has no colours of its own, and takes those of the page
	Cut    bool          // there is more than is shown
	Source string        // where the rest is
}

// file is a part that can be kept.
type file struct {
	Name    fileName
	Size    int64 // octets, about: of what it is when decoded
	Path    string
	Picture bool
	Inside  *enclosed // what it says, if it is a message
	source  numbered  // its part; none for a file within one
}

// enclosed is a message within a message.
type enclosed struct {
	Subject, Date string
	From          person
	display
}

// display is what is shown of the body of a message.
type display struct {
	Blocks []block
	Files  files
}

// files are those of a message.
type files struct {
	Shown []file
	More  int // that are only to be had with all others
}

// All is how many there are.
func (f files) All() int { return len(f.Shown) + f.More }

// How much of a header is shown.
const (
	maxPeople  = 50   // recipients of each kind
	maxSubject = 1000 // octets
	maxName    = 200  // octets of the name of a person
)

// shownHeader is a text of a header as it is shown, at most so many octets of it.
func shownHeader(text string, most int) string {
	text = strings.TrimSpace(message.DecodeHeader(text))
	if len(text) > most {
		text = strings.ToValidUTF8(text[:most], "") + "…"
	}
	return text
}

// maxFiles is how many files of a message are shown.
const maxFiles = 100

// maxEnclosed is how many messages within a message are shown; the others are files only.
const maxEnclosed = 10

// messageFields are what a message is shown by.
const messageFields = storage.FieldEnvelope | storage.FieldStructure | storage.FieldPreview | storage.FieldThread

// read shows a message with its thread, beside its mailbox or what was found.
func (m *reader) read(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
	f, err := m.newFrame(r, v)
	if err != nil {
		return err
	}
	b, it, err := m.item(r, v, messageFields)
	if isGone(err) && r.URL.Query().Has("m") {
		return m.relocate(w, r, f)
	}
	if err != nil {
		return err
	}
	if strings.HasPrefix(r.URL.Path, "/mail/search/") {
		f.Query = r.URL.Query().Get("q")
		if f.List, err = m.found(r, v, f); err != nil {
			return err
		}
		f.List.Open = it.UID
		for i := range f.List.Rows {
			row := &f.List.Rows[i]
			row.Open = row.Mailbox == b.ID && row.UID == it.UID
		}
	} else {
		f.Current = b.ID
		f.List, err = m.listed(r, f, b, it.UID)
	}
	if err != nil {
		return err
	}
	if f.Thread, err = m.conversation(r.Context(), f, b, it, r.URL.Query().Get("images") == messageName(b.ID, it.UID)); err != nil {
		return err
	}
	// Without a majority it is read all the same. What the app fetches ahead, nobody has read.
	if v.Problem == "" && r.Header.Get("Purpose") != "prefetch" &&
		f.Thread.Box.rights.Has(storage.RightSeen) {
		if err := m.markSeen(r, v, f, b.ID); err != nil {
			return err
		}
	}
	for i := range f.Thread.Messages {
		if e := f.Thread.Messages[i].Event; e != nil {
			own, err := m.writers(r.Context(), v.Account)
			if err != nil {
				return err
			}
			if err := m.consultCalendar(r.Context(), v, e); err != nil {
				return err
			}
			e.say(v, own)
		}
		if l := &f.Thread.Messages[i]; l.UID == it.UID && l.Mailbox == b.ID {
			if l.Why, err = m.why(r.Context(), it.MessageID, v); err != nil {
				return err
			}
		}
	}
	return m.render(w, r, v, f, f.Thread.Subject, http.StatusOK)
}

// markSeen notes that the messages of a mailbox that a page shows whole are read, on that page too.
func (m *reader) markSeen(r *http.Request, v *web.Visit, f *frame, mailbox int64) error {
	var uids []uint32
	for _, l := range f.Thread.Messages {
		if l.Unseen && l.Mailbox == mailbox {
			uids = append(uids, l.UID)
		}
	}
	if len(uids) == 0 {
		return nil
	}
	slices.Sort(uids)
	if _, err := m.store.StoreFlags(r.Context(), mailbox, storage.FlagChange{UIDs: ranges(uids), Op: storage.FlagsAdd, Flags: storage.FlagSeen}); err != nil {
		m.log.Debug("messages are not marked as read", "error", err)
		return nil
	}
	for i := range f.List.Rows {
		f.List.Rows[i].Unseen = f.List.Rows[i].Unseen && !f.List.Rows[i].Open
	}
	return m.readBoxes(r.Context(), v, f)
}

// conversation makes the thread of a message.
func (m *reader) conversation(ctx context.Context, f *frame, b storage.Mailbox, it storage.Item, remote bool) (*conversation, error) {
	view, err := m.store.Select(ctx, b.ID)
	if err != nil {
		return nil, err
	}
	var uids []uint32
	if err := m.threads.With(ctx, view, func(k *threading.Mailbox) { uids = k.Group(view.UIDs, it.UID) }); err != nil {
		return nil, err
	}
	shown := f.around(b.ID).Box(b.ID)
	c := &conversation{Junk: shown.Use == storage.UseJunk, Trash: shown.Use == storage.UseTrash, Back: f.List.Back, UID: it.UID}
	c.Box, c.Name, c.Here = shown, messageName(b.ID, it.UID), permalink(b.ID, it.UID, it.MessageID)
	if err := m.addWork(ctx, c, b, uids); err != nil {
		return nil, err
	}
	if shown.Use == storage.UseDrafts || f.List.Search {
		uids = []uint32{it.UID}
	}
	c.Selection = selection{b.ID, uids}.String()
	items, err := m.thread(ctx, b.ID, uids)
	if err != nil {
		return nil, err
	}
	for i := range items {
		c.Labels = c.Labels.With(items[i].Keywords)
		if err := m.addLetter(ctx, c, b.ID, &items[i], items[i].UID == it.UID, remote); err != nil {
			return nil, err
		}
	}
	sent := f.around(b.ID).With(storage.UseSent)
	if sent.ID != 0 && sent.ID != b.ID && !f.List.Search {
		if err := m.addAnswers(ctx, c, sent.ID, items); err != nil {
			return nil, err
		}
	}
	e, err := message.ReadEnvelope(it.Envelope, it.Structure)
	if err == nil {
		c.Subject = shownHeader(e.Subject, maxSubject)
	}
	c.neighbours(f.List)
	return c, nil
}

// addWork adds what is being done about a thread: by colleagues, or by the outbox.
func (m *reader) addWork(
	ctx context.Context, c *conversation, b storage.Mailbox, uids []uint32,
) error {
	if c.Box.Use == storage.UseDrafts && c.Box.Owner == "" {
		all, err := m.store.Outbox(ctx, b.AccountID)
		for _, o := range all {
			if o.Mailbox == b.ID && o.UID == c.UID && o.Problem == "" {
				c.Waiting = o
			}
		}
		return err
	}
	s := selection{b.ID, uids[max(0, len(uids)-MaxSelected):]}
	ids, err := m.contentIDs(ctx, s)
	if err != nil {
		return err
	}
	if c.Team, err = m.teamwork(ctx, b, ids); c.Team != nil {
		c.Team.Selection = s.String()
	}
	return err
}

// neighbours are the threads above and below in the list.
func (c *conversation) neighbours(l *listing) {
	for i := range l.Rows {
		if !l.Rows[i].Open {
			continue
		}
		if l.Rows[i].UID == c.UID {
			c.Here = l.Rows[i].Path
		}
		if i > 0 {
			c.Newer = l.Rows[i-1].Path
		}
		if i+1 < len(l.Rows) {
			c.Older = l.Rows[i+1].Path
		}
	}
}

// thread reads the newest messages of a thread.
func (m *reader) thread(ctx context.Context, mailbox int64, uids []uint32) ([]storage.Item, error) {
	uids = uids[max(0, len(uids)-MaxThread):]
	var all []storage.Item
	err := m.each(ctx, mailbox, uids, messageFields, func(it *storage.Item) error {
		all = append(all, *it)
		return nil
	})
	return all, err
}

// addAnswers adds what the account sent in a thread.
func (m *reader) addAnswers(ctx context.Context, c *conversation, sent int64, items []storage.Item) error {
	view, err := m.store.Select(ctx, sent)
	if err != nil || len(view.UIDs) == 0 {
		return err
	}
	var ids []uint64
	for i := range items {
		ids = append(ids, m.threads.IDs(&items[i])...)
	}
	var uids []uint32
	if err := m.threads.With(ctx, view, func(k *threading.Mailbox) { uids = k.Naming(view.UIDs, ids) }); err != nil {
		return err
	}
	answers, err := m.thread(ctx, sent, uids)
	if err != nil {
		return err
	}
	for i := range answers {
		if err := m.addLetter(ctx, c, sent, &answers[i], false, false); err != nil {
			return err
		}
		c.Messages[len(c.Messages)-1].Sent = true
	}
	slices.SortStableFunc(c.Messages, func(a, b letter) int { return a.Date.Compare(b.Date) })
	return nil
}

// addLetter adds a message; only those that are shown whole are read.
func (m *reader) addLetter(ctx context.Context, c *conversation, mailbox int64, it *storage.Item, open, remote bool) error {
	l := letter{Mailbox: mailbox, UID: it.UID, Name: messageName(mailbox, it.UID), Date: it.InternalDate, Preview: it.Preview,
		Open: open || it.Flags&storage.FlagSeen == 0, Unseen: it.Flags&storage.FlagSeen == 0, Flagged: it.Flags&storage.FlagFlagged != 0,
		Draft: it.Flags&storage.FlagDraft != 0, Remote: remote && open}
	l.ID, l.Link = it.MessageID, permalink(mailbox, it.UID, it.MessageID)
	l.Path = "/mail/m/" + strconv.FormatInt(mailbox, 10) + "/" + strconv.FormatUint(uint64(it.UID), 10)
	if e, err := message.ReadEnvelope(it.Envelope, it.Structure); err == nil {
		if from := persons(e.From); len(from) > 0 {
			l.From = from[0]
		}
		l.To, l.Cc = persons(e.To), persons(e.Cc)
		l.Others = max(0, len(l.To)-maxPeople) + max(0, len(l.Cc)-maxPeople)
		l.To, l.Cc = l.To[:min(len(l.To), maxPeople)], l.Cc[:min(len(l.Cc), maxPeople)]
	}
	c.Flagged = c.Flagged || l.Flagged
	var err error
	if l.Open {
		err = m.readLetter(ctx, &l, it)
	}
	c.Messages = append(c.Messages, l)
	return err
}

func persons(list []message.Address) []person {
	var out []person
	for _, a := range list {
		if a.Kind == message.Mailbox {
			out = append(out, person{shownHeader(a.Name, maxName), a.Addr()})
		}
	}
	return out
}

// readLetter reads what a message says, and which files it has.
func (m *reader) readLetter(ctx context.Context, l *letter, it *storage.Item) error {
	root, err := message.ReadStructure(it.Structure)
	if err != nil {
		return &storage.Error{Op: "read message", Err: err}
	}
	body, err := m.store.OpenBody(ctx, it.MessageID)
	if err != nil {
		return err
	}
	defer body.Close()
	header, err := readHeader(body, root)
	if err != nil {
		return err
	}
	l.Leave, l.Seal, l.Receipt = leaveOf(header), sealOf(root), receiptTo(header, it)
	l.Event = invitationOf(body, root, strings.Fields(it.Keywords))
	r := &rendering{reader: m, letter: l, id: it.MessageID, root: root, body: body, left: MaxText}
	if l.display, err = r.display(ctx, plan(root)); err != nil {
		return err
	}
	inside := 0
	for i, f := range l.Files.Shown {
		if p := f.source.part; p == nil || !p.Enclosed() || len(p.Children) == 0 ||
			inside == maxEnclosed {
			continue
		}
		inside++
		if l.Files.Shown[i].Inside, err = r.enclosed(ctx, f.source); err != nil {
			return err
		}
	}
	return nil
}

// numbered is a part with its number (RFC 9051 section 6.4.5).
type numbered struct {
	part *message.Part
	at   string
}

// reading is how a message is shown: what it says, and its files.
type reading struct {
	texts, files []numbered
	inline       []numbered // pictures that HTML may show by their Content-ID
}

// plan finds out what of a message is shown.
func plan(root *message.Part) reading { return planFrom(root, "") }

// planFrom does so for a message that is part at of another one.
func planFrom(root *message.Part, at string) reading {
	var r reading
	if root.Multipart() {
		r.walk(root, at)
	} else {
		r.leaf(numbered{root, numberOf(at, 0)})
	}
	return r
}

func (r *reading) walk(p *message.Part, at string) {
	if len(p.Children) == 1 && p.Children[0].End() == p.Children[0].HeaderOffset {
		// Earlier releases stored an empty part for a body without the boundary that it names.
		text := *p.Children[0]
		text.BodyOffset, text.BodySize = p.BodyOffset, p.BodySize
		r.leaf(numbered{&text, numberOf(at, 0)})
		return
	}
	if p.Subtype == "alternative" {
		r.alternative(p, at)
		return
	}
	for i, child := range p.Children {
		r.part(child, numberOf(at, i))
	}
}

func (r *reading) part(p *message.Part, at string) {
	if p.Multipart() {
		r.walk(p, at)
		return
	}
	r.leaf(numbered{p, at})
}

func numberOf(at string, i int) string {
	if at != "" {
		at += "."
	}
	return at + strconv.Itoa(i+1)
}

// alternative takes the text of the last of several forms that has one (RFC 2046 section 5.1.4),
// and the files of all: an invitation stands beside the text, and a photo may be in any form.
func (r *reading) alternative(p *message.Part, at string) {
	var texts []numbered
	for i, child := range p.Children {
		if i > 0 && child.Type == "text" && !isText(child) && child.Subtype != "calendar" {
			continue // the text once more, in a form that is not shown
		}
		var form reading
		if form.part(child, numberOf(at, i)); len(form.texts) > 0 {
			texts = form.texts
		}
		r.files, r.inline = append(r.files, form.files...), append(r.inline, form.inline...)
	}
	r.texts = append(r.texts, texts...)
}

func (r *reading) leaf(n numbered) {
	p := n.part
	switch {
	case isText(p):
		r.texts = append(r.texts, n)
	case p.ID != "" && p.IsPicture() && p.Disposition != "attachment":
		r.inline = append(r.inline, n)
	default:
		r.files = append(r.files, n)
	}
}

// isText reports whether a part is shown as what the message says.
func isText(p *message.Part) bool {
	return p.Type == "text" && (p.Subtype == "plain" || p.Subtype == "html") &&
		p.Disposition != "attachment"
}

// decodedSize is about how large a part is without its encoding.
func decodedSize(p *message.Part) int64 {
	if p.Encoding == "base64" {
		return p.BodySize * 3 / 4 * 76 / 78
	}
	return p.BodySize
}

// nameOf is what a part is called as a file.
func nameOf(p *message.Part, at string) string {
	if name := cleanName(p.Filename()); name != "" {
		return name
	}
	switch {
	case p.Enclosed():
		return cmp.Or(cleanName(message.DecodeHeader(p.Envelope.Subject)), "message-"+at) + ".eml"
	case p.Type == "text" && p.Subtype == "calendar":
		return "invitation.ics"
	case p.Subtype == "plain":
		return "part-" + at + ".txt"
	}
	if p.Type == "message" { // like delivery-status: people can open it
		return cleanName(p.Subtype) + ".txt"
	}
	return "part-" + at + "." + p.Subtype
}
