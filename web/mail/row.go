package mail

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	service "trivet/internal/mail"
	"trivet/storage"
	"trivet/storage/message"
	"trivet/web"
	"trivet/web/mail/label"
)

const (
	maxSummarized = 50 // the newest messages of a thread that give its row names and labels
	maxRowPeople  = 3  // names in a row
)

// row is one conversation or draft in a list.
type row struct {
	ID         string // stays the same when its messages are moved
	Selection  string // names its messages in forms
	Path       string
	Who        string
	Face       person // whose initial a phone shows
	Subject    string
	Preview    string
	Date       time.Time
	Count      int
	Unseen     bool
	Flagged    bool
	Answered   bool
	Attachment bool
	Open       bool   // the row's conversation is shown beside the list
	Where      folder // in a list that spans folders
	Labels     label.Set
	Assignee   string    // the assigned colleague, in a shared folder
	Due        time.Time // when it is sent, or returns to the inbox
	Returned   bool      // Date is the time at which its snooze ended
	Refused    bool      // the row is a draft that could not be sent
	Draft      bool      // the visitor has begun a reply
	Replying   time.Time // when a reply of the visitor or a colleague is sent
	MayMove    destinations

	hits     []service.Ref     // the messages that put it into the list, in the list's order
	messages []service.Message // the summarized ones, oldest first
}

// lead returns the message that gives the row its place, date and preview.
func (r *row) lead() service.Ref { return r.hits[0] }

// Tagged reports whether any tag precedes the subject.
func (r *row) Tagged() bool {
	return len(r.Labels) > 0 || r.Assignee != "" || !r.Due.IsZero() || r.Returned || r.Refused ||
		r.Draft || !r.Replying.IsZero() || r.Where.ID != 0
}

// Name returns the row's description for screen readers.
func (r *row) Name() string { return strings.TrimSpace(r.Who + ": " + r.Subject) }

// readRows makes the list's rows from the result of its query. A row describes its whole
// conversation, not only the messages that are in the list.
func (l *listing) readRows(
	ctx context.Context, v *web.Visit, u *service.User, folders folderList, page service.Page,
) (err error) {
	if l.replies, err = u.DraftReplies(ctx); err != nil {
		return err
	}
	l.Rows = make([]row, len(page.Rows))
	leads := make([]service.Ref, len(page.Rows))
	for i, hits := range page.Rows {
		l.Rows[i].hits, leads[i] = hits, hits[0]
	}
	var threads map[service.Ref]service.MarkedThread
	if l.query.Conversations {
		if threads, err = u.MarkedThreads(ctx, leads...); err != nil {
			return err
		}
	}
	var wanted []service.Ref
	rowOf := map[service.Ref]*row{}
	for i, lead := range leads {
		row, thread := &l.Rows[i], threads[lead].Refs
		row.Unseen, row.Flagged = threads[lead].Unseen, threads[lead].Flagged
		row.Count, row.Selection = len(thread), conversationName(folders, row.hits, thread)
		for _, ref := range newestWith(thread, maxSummarized, lead) {
			wanted, rowOf[ref] = append(wanted, ref), row
		}
	}
	messages, err := u.Messages(ctx, wanted)
	for _, m := range messages {
		rowOf[m.Ref()].messages = append(rowOf[m.Ref()].messages, m)
	}
	for i := range l.Rows {
		l.summarize(&l.Rows[i], v, folders, page.Returned)
	}
	l.Rows = slices.DeleteFunc(l.Rows, func(r row) bool { return r.ID == "" }) // moved meanwhile
	return err
}

// newestWith returns up to n of the newest messages of a thread, and one that must be among them.
func newestWith(thread []service.Ref, n int, required service.Ref) []service.Ref {
	if thread = thread[max(0, len(thread)-n):]; slices.Contains(thread, required) {
		return thread
	}
	return slices.Concat([]service.Ref{required}, thread[min(1, len(thread)):])
}

// conversationID returns the id by which scripts recognize a conversation on different pages.
func conversationID(m *service.Message, in folder) string {
	if in.Drafts() {
		return refName(m.Ref())
	}
	return idText(in.AccountID) + "-" + m.ThreadID()
}

func (l *listing) summarize(
	r *row, v *web.Visit, folders folderList, returned map[int64]time.Time,
) {
	var authors, recipients []string
	var latestReturn time.Time
	received := false
	for _, m := range r.messages {
		e, in := m.ParseEnvelope(), folders.ByID(m.Mailbox)
		r.add(&m)
		r.Draft = r.Draft || l.replies[e.MessageID] != nil
		if m.Ref() == r.lead() {
			r.ID, r.Path = conversationID(&m, in), l.pathOf(m.Ref(), m.MessageID)
			r.Date, r.Preview, r.Subject = m.InternalDate, m.Preview, subjectOf(e)
			r.MayMove = in.MayMove
			r.Answered, r.Face = m.Has(storage.FlagAnswered), authorOf(e)
			if in.outgoing() {
				r.Face = cmp.Or(people(e.To)...)
			}
		}
		if at := returned[m.MessageID]; at.After(latestReturn) && m.Mailbox == l.Folder.ID {
			latestReturn = at
		}
		if l.Folder.ID == 0 && (r.Where.ID == 0 || in.outranks(r.Where)) {
			r.Where = in
		}
		author := authorOf(e).Shown()
		if in.outgoing() {
			recipients = addNames(recipients, people(slices.Concat(e.To, e.Cc, e.Bcc))...)
		}
		if in.outgoing() && in.Owner == "" {
			author = v.T("mail.me")
		}
		authors, received = addNames(authors, person{Name: author}), received || !in.outgoing()
	}
	r.Who = joinNames(authors)
	switch {
	case l.Folder.outgoing() || len(recipients) == 0 && !received:
		r.Who = joinNames(recipients)
	case !received:
		r.Who = v.T("mail.to-people", joinNames(recipients))
	}
	if r.Returned = latestReturn.After(r.Date); r.Returned {
		r.Date = latestReturn
	}
	if l.Folder.Drafts() && l.Folder.Owner == "" {
		r.Path = draftPath(r.lead(), "")
	}
}

// add merges the flags and attachments of a message into the row.
func (r *row) add(m *service.Message) {
	r.Labels = r.Labels.With(m.Keywords)
	r.Unseen = r.Unseen || !m.Has(storage.FlagSeen)
	r.Flagged = r.Flagged || m.Has(storage.FlagFlagged)
	if !r.Attachment {
		root, err := message.ParseStructure(m.Structure)
		r.Attachment = err == nil && root.HasFile()
	}
}

// addNames appends names to a list. One that is there already moves to the end, unless it is the
// first.
func addNames(names []string, more ...person) []string {
	for _, p := range more[:min(len(more), maxPeople)] {
		switch i := slices.Index(names, p.Shown()); {
		case p.Shown() == "" || i == 0:
		case i > 0:
			names = append(slices.Delete(names, i, i+1), p.Shown())
		default:
			names = append(names, p.Shown())
		}
	}
	return names
}

// joinNames lists the first and the last names, maxRowPeople in all. If there are several, it uses
// first names.
func joinNames(names []string) string {
	for i, name := range names {
		if len(names) > 1 && !strings.Contains(name, "@") {
			first, _, _ := strings.Cut(name, " ")
			names[i] = strings.TrimSuffix(first, ",")
		}
	}
	if len(names) > maxRowPeople {
		return names[0] + " … " + strings.Join(names[len(names)-maxRowPeople+1:], ", ")
	}
	return strings.Join(names, ", ")
}

// addOutbox marks the drafts that are scheduled or were refused.
func (l *listing) addOutbox(ctx context.Context, u *service.User) error {
	if !l.Folder.Drafts() {
		return nil
	}
	outbox, err := u.Outbox(ctx, l.Folder.ID)
	for i := range l.Rows {
		entry := outbox[l.Rows[i].lead().UID]
		l.Rows[i].Due, l.Rows[i].Refused = entry.Due, entry.Problem != ""
	}
	return err
}

// addScheduledReplies marks the conversations whose answer waits to be sent.
func (l *listing) addScheduledReplies(ctx context.Context, u *service.User) error {
	replies, err := u.ScheduledReplies(ctx, l.Folder.ID)
	for _, reply := range replies {
		for i := range l.Rows {
			if slices.ContainsFunc(l.Rows[i].messages, reply.Answers) {
				l.Rows[i].Replying = reply.Due
			}
		}
	}
	return err
}

// inFolder returns the summarized messages that are in the list's folder, with the row of each
// content.
func (l *listing) inFolder() (shown service.Selection, rowOf map[int64]*row) {
	shown, rowOf = service.Selection{Mailbox: l.Folder.ID}, map[int64]*row{}
	for i := range l.Rows {
		for _, m := range l.Rows[i].messages {
			if m.Mailbox == l.Folder.ID {
				shown.UIDs, rowOf[m.MessageID] = append(shown.UIDs, m.UID), &l.Rows[i]
			}
		}
	}
	return shown, rowOf
}

func (l *listing) addSnoozeTimes(ctx context.Context, u *service.User) error {
	if !l.Folder.Snoozed() {
		return nil
	}
	_, rowOf := l.inFolder()
	times, err := u.SnoozeTimes(ctx, l.Folder.ID, slices.Collect(maps.Keys(rowOf)))
	for content, due := range times {
		if row := rowOf[content]; row.Due.IsZero() || due.Before(row.Due) {
			row.Due = due
		}
	}
	return err
}

// addAssignees shows who has taken each thread of a shared folder.
func (l *listing) addAssignees(ctx context.Context, u *service.User) error {
	if l.Folder.ID == 0 {
		return nil
	}
	shown, rowOf := l.inFolder()
	assignments, err := u.Assignments(ctx, shown)
	for _, a := range slices.Backward(assignments) { // the newest message decides
		if row := rowOf[a.Message]; row != nil {
			row.Assignee = cmp.Or(a.Assignee.Name, a.Assignee.Address)
		}
	}
	return err
}
