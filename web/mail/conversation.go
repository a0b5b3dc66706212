package mail

import (
	"context"
	"net/http"
	"slices"
	"strings"

	service "trivet/internal/mail"
	"trivet/storage"
	"trivet/web"
	"trivet/web/mail/label"
)

// conversation is the thread in the reading pane. It shows the messages of all folders; its toolbar
// acts on those in the folder that it was opened from.
type conversation struct {
	Subject   string
	Messages  []messageView
	Folder    folder
	Selection string    // names its messages in Folder
	Flagged   bool      // one of the selected messages is flagged
	Labels    label.Set // labels of the selected messages

	UID          uint32 // of the requested message
	Name         string // of the requested message
	Here         string // the path of this page
	Back         string // the path of the list
	Newer, Older string // the paths of the neighbours in the list, if any

	Team    *teamwork        // nil unless the folder is shared
	Waiting storage.Outgoing // outbox entry of a scheduled draft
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

// showConversation shows the thread of a message beside its folder or the search results.
func (m *reader) showConversation(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
	requested, err := m.user(v).Message(r.Context(), requestedMessage(r))
	if isNotFound(err) && r.URL.Query().Has("m") {
		return m.redirectToMoved(w, r, v)
	}
	if err != nil {
		return err
	}
	p, err := m.newPage(r, v)
	if err != nil {
		return err
	}
	if strings.HasPrefix(r.URL.Path, "/mail/search/") {
		p.Query = r.URL.Query().Get("q")
		p.List, err = m.listResults(r, v, p.Folders)
	} else {
		p.Current = requested.Mailbox
		p.List, err = m.listFolder(r, v, p.Folders.ByID(p.Current))
	}
	if err != nil {
		return err
	}
	if p.Thread, err = m.readConversation(r, v, p.Folders, &requested); err != nil {
		return err
	}
	p.Thread.placeIn(p.List, requested.Ref())
	// Reading works without a majority, but marking does not. Nobody has read a prefetched page.
	if v.Problem == "" && r.Header.Get("Purpose") != "prefetch" && m.markSeen(r.Context(), v, p) {
		if p.Folders, err = m.folders(r.Context(), v); err != nil {
			return err
		}
	}
	return m.render(w, r, v, p, p.Thread.Subject, http.StatusOK)
}

// redirectToMoved redirects from an outdated permalink to the message's current place.
func (m *reader) redirectToMoved(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
	content := parseID(r.URL.Query().Get("m"))
	ref, err := m.user(v).Locate(r.Context(), content)
	if err != nil {
		return err
	}
	return redirect(w, r, permalink(ref, content))
}

func (m *reader) readConversation(
	r *http.Request, v *web.Visit, folders folderList, requested *service.Message,
) (*conversation, error) {
	ctx, ref := r.Context(), requested.Ref()
	c := &conversation{Subject: subjectOf(requested.ParseEnvelope()), UID: ref.UID,
		Folder: folders.ByID(ref.Mailbox), Name: refName(ref),
		Here: permalink(ref, requested.MessageID)}
	threads, err := m.user(v).Threads(ctx, ref)
	if err != nil {
		return nil, err
	}
	thread := threads[ref]
	if err := c.selectLocal(ctx, m.user(v), ref, thread); err != nil {
		return nil, err
	}
	if thread = thread[max(0, len(thread)-MaxThread):]; !slices.Contains(thread, ref) {
		thread = slices.Concat([]service.Ref{ref}, thread[min(1, len(thread)):])
	}
	messages, err := m.user(v).Messages(ctx, thread)
	if err != nil {
		return nil, err
	}
	for _, msg := range messages {
		view := newMessageView(&msg, folders.ByID(msg.Mailbox))
		view.Elsewhere = msg.Mailbox != ref.Mailbox
		view.Remote = r.URL.Query().Get("images") == view.Name
		if !view.Elsewhere {
			c.Flagged, c.Labels = c.Flagged || msg.Has(storage.FlagFlagged), c.Labels.With(msg.Keywords)
		}
		if msg.Ref() == ref || view.Unseen || view.Remote {
			if err := m.expand(ctx, v, view); err != nil {
				return nil, err
			}
		}
		c.Messages = append(c.Messages, *view)
	}
	return c, nil
}

// selectLocal selects the thread's messages in the conversation's folder for the toolbar, and reads
// what colleagues or the outbox are doing with them. A draft is selected alone.
func (c *conversation) selectLocal(
	ctx context.Context, u *service.User, requested service.Ref, thread []service.Ref,
) error {
	local := []service.Ref{requested}
	for _, ref := range thread {
		if ref.Mailbox == requested.Mailbox && !c.Folder.Drafts() {
			local = append(local, ref)
		}
	}
	selection := service.Group(local)[0]
	c.Selection = selectionName(selection)
	if c.Folder.Drafts() && c.Folder.Owner == "" {
		outbox, err := u.Outbox(ctx, c.Folder.ID)
		if entry := outbox[requested.UID]; entry.Problem == "" {
			c.Waiting = entry
		}
		return err
	}
	selection.UIDs = selection.UIDs[max(0, len(selection.UIDs)-MaxSelected):]
	work, err := u.Team(selection).Read(ctx)
	if work != nil {
		c.Team = &teamwork{work, selectionName(selection)}
	}
	return err
}

// placeIn marks the conversation's row in a list, and links to the rows above and below.
func (c *conversation) placeIn(l *listing, requested service.Ref) {
	c.Back = l.Back()
	i := slices.IndexFunc(l.Rows, func(r row) bool { return slices.Contains(r.refs, requested) })
	if i < 0 {
		return
	}
	l.Rows[i].Open = true
	if l.Rows[i].newest() == requested {
		c.Here = l.Rows[i].Path
	}
	if i > 0 {
		c.Newer = l.Rows[i-1].Path
	}
	if i+1 < len(l.Rows) {
		c.Older = l.Rows[i+1].Path
	}
}

// markSeen marks the unread messages of the page's conversation as read where the visitor may, and
// updates the list. It reports whether it marked any.
func (m *reader) markSeen(ctx context.Context, v *web.Visit, p *pageData) bool {
	var unseen []service.Ref
	for _, view := range p.Thread.Messages {
		if view.Unseen && view.Folder.Rights.Has(storage.RightSeen) {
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
		row.Unseen = row.Unseen && !row.Open && !slices.Contains(unseen, row.newest())
	}
	return true
}
