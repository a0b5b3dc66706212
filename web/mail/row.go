package mail

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	service "trivet/internal/mail"
	"trivet/storage"
	"trivet/storage/message"
	"trivet/web/mail/label"
)

const (
	maxSummarized = 50 // the newest messages of a thread that its row is made from
	maxRowPeople  = 3  // names in a row
)

// row is one thread or message in a list.
type row struct {
	Selection  string // names its messages in forms
	Path       string
	Who        string
	Subject    string
	Preview    string
	Date       time.Time
	Count      int
	Unseen     bool
	Flagged    bool
	Answered   bool
	Attachment bool
	Open       bool   // the row's conversation is shown beside the list
	Where      folder // the folder of a search result
	Labels     label.Set
	Assignee   string    // the assigned colleague, in a shared folder
	Due        time.Time // when it is sent, or returns to the inbox
	Refused    bool      // the row is a draft that could not be sent

	refs     []service.Ref // the row's messages, all in one mailbox, newest first
	contents []int64       // the content ids of the summarized ones
}

func (r *row) newest() service.Ref       { return r.refs[0] }
func (r *row) contentID() int64          { return cmp.Or(r.contents...) }
func (r *row) summarized() []service.Ref { return r.refs[:min(len(r.refs), maxSummarized)] }

// Tagged reports whether any tag precedes the subject.
func (r *row) Tagged() bool {
	return len(r.Labels) > 0 || r.Assignee != "" || !r.Due.IsZero() || r.Refused || r.Where.ID != 0
}

// Name returns the row's description for screen readers.
func (r *row) Name() string { return strings.TrimSpace(r.Who + ": " + r.Subject) }

// readRows turns the rows of a query into those of the list of a folder. The folder is zero for a
// search.
func readRows(
	ctx context.Context, u *service.User, threads [][]service.Ref, in folder,
) ([]row, error) {
	rows := make([]row, len(threads))
	var wanted []service.Ref
	rowOf := map[service.Ref]int{}
	for i, refs := range threads {
		rows[i] = row{refs: refs, Count: len(refs), Selection: selectionName(service.Group(refs)[0])}
		for _, ref := range rows[i].summarized() {
			wanted, rowOf[ref] = append(wanted, ref), i
		}
	}
	messages, err := u.Messages(ctx, wanted)
	names := make([][]string, len(rows))
	for _, m := range messages {
		i, e := rowOf[m.Ref()], m.ParseEnvelope()
		rows[i].add(&m, e)
		addresses := e.From
		if in.Drafts() || in.Use() == storage.UseSent {
			addresses = slices.Concat(e.To, e.Cc, e.Bcc)
		}
		for _, p := range people(addresses) {
			if len(names[i]) <= maxRowPeople && !slices.Contains(names[i], p.Shown()) {
				names[i] = append(names[i], p.Shown())
			}
		}
	}
	for i := range rows {
		rows[i].Who = joinNames(names[i])
	}
	return rows, err
}

// add merges a message into the row. The newest must be added first.
func (r *row) add(m *service.Message, e *message.Envelope) {
	if len(r.contents) == 0 {
		r.Date, r.Preview, r.Subject = m.InternalDate, m.Preview, subjectOf(e)
		r.Answered = m.Has(storage.FlagAnswered)
	}
	r.contents, r.Labels = append(r.contents, m.MessageID), r.Labels.With(m.Keywords)
	r.Unseen = r.Unseen || !m.Has(storage.FlagSeen)
	r.Flagged = r.Flagged || m.Has(storage.FlagFlagged)
	if !r.Attachment {
		root, err := message.ParseStructure(m.Structure)
		r.Attachment = err == nil && root.HasFile()
	}
}

// joinNames lists up to maxRowPeople names. If there are several, it uses first names.
func joinNames(names []string) string {
	if len(names) > maxRowPeople {
		names = append(names[:maxRowPeople], "…")
	}
	for i, name := range names {
		if len(names) > 1 && !strings.Contains(name, "@") {
			first, _, _ := strings.Cut(name, " ")
			names[i] = strings.TrimSuffix(first, ",")
		}
	}
	return strings.Join(names, ", ")
}
