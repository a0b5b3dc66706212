package mail

import (
	"context"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strings"
	"time"

	service "trivet/internal/mail"
	"trivet/internal/mail/acl"
	"trivet/storage"
	"trivet/web"
	"trivet/web/mail/label"
)

// maxOpenHits is how many messages that match a search are shown in full.
const maxOpenHits = 10

// conversation is the thread in the reading pane, with its messages in all folders.
type conversation struct {
	ID        string // as that of its row
	Subject   string
	Messages  []messageView
	Omitted   int           // messages beyond [MaxThread]
	copies    []messageView // of Messages, which are not shown
	Drafts    []draftLink   // the visitor's unfinished replies
	Scheduled []draftLink   // the replies that wait to be sent, also those of colleagues
	Folder    folder        // of the requested message
	Selection string        // names its messages in forms
	Flagged   bool          // one of the messages is flagged
	Labels    label.Set     // of all messages

	UID          uint32 // of the requested message
	Name         string // of the requested message
	Here         string // the path of this page
	Back         string // the path of the list
	Newer, Older string // the paths of the neighbours in the list, or of the neighbouring pages
	Next         string // the path of the conversation that takes its place, if any

	Team    *teamwork        // nil unless the folder is shared
	Waiting storage.Outgoing // outbox entry of a scheduled draft
}

// draftLink leads to a draft.
type draftLink struct {
	Path, Preview string // Path is empty for a colleague's
	Date          time.Time
}

// messageRun is a sequence of messages in a conversation.
type messageRun struct {
	Folded   bool // they appear after a click
	Messages []messageView
}

// minFoldedRun is how many collapsed messages in a row are folded, except the first and the last.
const minFoldedRun = 5

// Runs splits the messages so that long sequences of collapsed ones can be folded.
func (c *conversation) Runs() []messageRun {
	var runs []messageRun
	for rest := c.Messages; len(rest) > 0; {
		collapsed := slices.IndexFunc(rest, func(m messageView) bool { return m.Open })
		if collapsed < 0 {
			collapsed = len(rest)
		}
		if collapsed >= minFoldedRun {
			runs = append(runs, messageRun{Messages: rest[:1]},
				messageRun{Folded: true, Messages: rest[1 : collapsed-1]},
				messageRun{Messages: rest[collapsed-1 : collapsed]})
			rest = rest[collapsed:]
			continue
		}
		end := min(len(rest), collapsed+1)
		runs, rest = append(runs, messageRun{Messages: rest[:end]}), rest[end:]
	}
	return runs
}

// Last returns the message above the buttons that answer and forward.
func (c *conversation) Last() *messageView { return &c.Messages[len(c.Messages)-1] }

// Collapsed reports whether any message is not shown in full.
func (c *conversation) Collapsed() bool {
	return slices.ContainsFunc(c.Messages, func(m messageView) bool { return !m.Open })
}

// showConversation shows the thread of a message beside a list.
func (m *reader) showConversation(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
	requested, err := m.user(v).Follow(r.Context(), requestedMessage(r), parseID(r.URL.Query().Get("m")))
	if err != nil {
		return err
	}
	if requested.Ref() != requestedMessage(r) {
		return redirect(w, r, movedPath(r.URL, &requested))
	}
	p, err := m.pageWithList(r, v, requested.Ref())
	if err != nil {
		return err
	}
	if p.Thread, err = m.readConversation(r, v, p, &requested); err != nil {
		return err
	}
	// Reading works without a majority, but marking does not.
	if v.Problem == "" && askedByPerson(r) && m.markSeen(r.Context(), v, p) {
		if p.Folders, err = m.folders(r.Context(), v); err != nil {
			return err
		}
	}
	return m.render(w, r, v, p, p.Thread.Subject, http.StatusOK)
}

// askedByPerson reports whether somebody has opened a page. A prefetch or a refresh in the background
// names its purpose.
func askedByPerson(r *http.Request) bool {
	return r.Method == http.MethodGet && r.Header.Get("Purpose") == "" && r.Header.Get("Sec-Purpose") == ""
}

// movedPath returns an outdated permalink with the message's current place. A list that spans folders stays beside it.
func movedPath(outdated *url.URL, m *service.Message) string {
	if strings.HasPrefix(outdated.Path, "/mail/b/") {
		return permalink(m.Ref(), m.MessageID)
	}
	return path.Join(outdated.Path, "../..", refPath(m.Ref())) + "?" + outdated.RawQuery
}

func (m *reader) readConversation(
	r *http.Request, v *web.Visit, p *pageData, requested *service.Message,
) (*conversation, error) {
	ctx, u, ref := r.Context(), m.user(v), requested.Ref()
	in := p.Folders.ByID(ref.Mailbox)
	c := &conversation{ID: conversationID(requested, in), Subject: subjectOf(requested.ParseEnvelope()),
		UID: ref.UID, Folder: in, Name: refName(ref), Here: p.List.pathOf(ref, requested.MessageID)}
	threads, err := u.Threads(ctx, ref)
	if err != nil {
		return nil, err
	}
	thread, hits := threads[ref], c.placeIn(p.List)
	c.Selection = conversationName(p.Folders, slices.Concat([]service.Ref{ref}, hits), thread)
	if in.Drafts() {
		c.Selection = c.Name
	}
	if err := c.readWork(ctx, u, ref, thread); err != nil {
		return nil, err
	}
	messages, err := u.Messages(ctx, newestWith(thread, MaxThread, ref))
	if err != nil {
		return nil, err
	}
	if len(messages) == 0 { // moved meanwhile
		return nil, service.ErrNoMessage
	}
	if err := c.addScheduled(ctx, u, messages); err != nil {
		return nil, err
	}
	c.Omitted = max(0, len(thread)-MaxThread)
	c.addDrafts(messages, p.List.replies)
	open := []service.Ref{ref}
	if p.List.query.Filter != nil && p.List.Label() == "" {
		open = append(open, hits[:min(len(hits), maxOpenHits)]...)
	}
	for i, msg := range messages {
		full := slices.Contains(open, msg.Ref()) || i == len(messages)-1
		if err := m.addMessage(r, v, p, c, &msg, full); err != nil {
			return nil, err
		}
	}
	c.mergeOwnCopies(ctx, u)
	return c, nil
}

// addMessage appends a message to a conversation. It is shown in full if the caller says so, if it
// is unread, or if the parameter "show" names it or is "all". On a crowded page only the last name counts.
func (m *reader) addMessage(
	r *http.Request, v *web.Visit, p *pageData, c *conversation, msg *service.Message, full bool,
) error {
	view, shown := newMessageView(msg, p.Folders.ByID(msg.Mailbox)), r.URL.Query()["show"]
	view.Elsewhere = msg.Mailbox != p.List.Folder.ID
	view.Remote = r.URL.Query().Get("images") == view.Name
	view.Light = r.URL.Query().Get("light") == view.Name
	view.Link = withParameters(c.Here, url.Values{"show": append(slices.Clip(shown), view.Name)})
	c.Flagged, c.Labels = c.Flagged || msg.Has(storage.FlagFlagged), c.Labels.With(msg.Keywords)
	asked := full || view.Remote || slices.Contains(shown, view.Name) || slices.Contains(shown, "all")
	essential := full || view.Remote || len(shown) > 0 && shown[len(shown)-1] == view.Name
	if essential || (asked || view.Unseen) && !c.crowded() {
		// An old message that is unavailable stays collapsed, so that a new reply can be read.
		if err := m.expand(r.Context(), v, view, p.Images); err == nil {
			view.markHits(p.List.Hits.Body)
		} else if asked || storage.KindOf(err) != storage.KindUnavailable {
			return err
		}
	}
	c.Messages = append(c.Messages, *view)
	return nil
}

// addDrafts links to the unfinished replies to some messages.
func (c *conversation) addDrafts(messages []service.Message, replies map[string]*service.Message) {
	linked := map[*service.Message]bool{}
	for _, m := range messages {
		if d := replies[m.ParseEnvelope().MessageID]; d != nil && !linked[d] {
			linked[d] = true
			path := withParameters(draftPath(d.Ref(), sourceName(&m, service.MarkAnswered)),
				url.Values{"id": {d.ParseEnvelope().MessageID}, "back": {c.Here}})
			c.Drafts = append(c.Drafts, draftLink{path, d.Preview, d.InternalDate})
		}
	}
}

// addScheduled lists the waiting replies to some messages, except one that is among those.
func (c *conversation) addScheduled(ctx context.Context, u *service.User, messages []service.Message) error {
	replies, err := u.ScheduledReplies(ctx, c.Folder.ID)
	for _, reply := range replies {
		switch d := reply.Draft; {
		case !slices.ContainsFunc(messages, reply.Answers):
		case d == nil:
			c.Scheduled = append(c.Scheduled, draftLink{Preview: reply.Author, Date: reply.Due})
		case !slices.ContainsFunc(messages, func(m service.Message) bool { return m.Ref() == d.Ref() }):
			c.Scheduled = append(c.Scheduled, draftLink{permalink(d.Ref(), d.MessageID), d.Preview, reply.Due})
		}
	}
	return err
}

// readWork reads what the outbox is doing with a draft, or what colleagues are doing with the
// thread's messages in the conversation's folder.
func (c *conversation) readWork(
	ctx context.Context, u *service.User, requested service.Ref, thread []service.Ref,
) error {
	if c.Folder.Drafts() && c.Folder.Owner == "" {
		outbox, err := u.Outbox(ctx, c.Folder.ID)
		if entry := outbox[requested.UID]; entry.Problem == "" {
			c.Waiting = entry
		}
		return err
	}
	local := []service.Ref{requested}
	for _, ref := range thread {
		if ref.Mailbox == requested.Mailbox && !c.Folder.Drafts() {
			local = append(local, ref)
		}
	}
	selection := service.Group(local)[0]
	selection.UIDs = selection.UIDs[max(0, len(selection.UIDs)-MaxSelected):]
	work, err := u.Team(selection).Read(ctx)
	if work != nil {
		c.Team = &teamwork{Teamwork: work, Selection: selectionName(selection)}
	}
	return err
}

// placeIn marks the conversation's row in a list, and links to the rows above and below. It returns
// the messages that put the conversation into the list.
func (c *conversation) placeIn(l *listing) (hits []service.Ref) {
	c.Back = l.Back()
	i := slices.IndexFunc(l.Rows, func(r row) bool { return r.ID == c.ID })
	if i < 0 {
		return nil
	}
	l.Rows[i].Open, c.Newer, c.Older = true, l.Previous(), l.Next()
	if i > 0 {
		c.Newer = l.Rows[i-1].Path
	}
	switch {
	case i+1 < len(l.Rows):
		c.Older, c.Next = l.Rows[i+1].Path, l.Rows[i+1].Path
	case i > 0 && c.Older == "":
		c.Next = c.Newer
	}
	return l.Rows[i].hits
}

// markSeen marks the unread messages of the page's conversation as read where the visitor may, and
// updates the list. It reports whether it marked any.
func (m *reader) markSeen(ctx context.Context, v *web.Visit, p *pageData) bool {
	var unseen []service.Ref
	for _, view := range slices.Concat(p.Thread.Messages, p.Thread.copies) {
		if view.Unseen && view.Open && view.Folder.Rights.Has(acl.MarkSeen) {
			unseen = append(unseen, view.ref)
		}
	}
	if len(unseen) == 0 {
		return false
	}
	err := m.user(v).ChangeFlags(ctx, service.AddFlags(storage.FlagSeen), service.Group(unseen)...)
	if err != nil {
		m.log.Debug("cannot mark messages as read", "error", err)
		return false
	}
	for i := range p.List.Rows {
		row := &p.List.Rows[i]
		row.Unseen = row.Unseen && !row.Open
	}
	return true
}
