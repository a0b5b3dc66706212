package sieve

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"

	"trivet/internal/mail"
	"trivet/internal/mail/mailtrace"
	"trivet/internal/mail/sieve"
	"trivet/internal/mail/sieve/scripts"
	"trivet/storage/message"
	"trivet/web/mail/query"
)

const maxSamples = 10

// trial is the part of the editor that tries the script on messages.
type trial struct {
	Folders mail.Mailboxes
	Folder  int64
	Search  string
	Samples []sample
	Tried   bool
}

// sample is a message that the user can choose, with the result for it.
type sample struct {
	Key, From, Subject string
	Skipped            bool
	Actions            []sieve.Action
	Edited             bool // the script changes the header
	Failure            error
}

// listSamples finds the newest messages that match the search, and tries the script if that is wanted.
func (p *page) listSamples() error {
	messages, err := p.findMessages(&p.Editor.trial)
	for _, m := range messages {
		envelope := m.ParseEnvelope()
		s := sample{Key: fmt.Sprint(m.Mailbox, "-", m.UID), Subject: message.DecodeHeader(envelope.Subject)}
		if len(envelope.From) > 0 {
			s.From = envelope.From[0].Addr()
		}
		s.Skipped = slices.Contains(p.form["listed"], s.Key) && !slices.Contains(p.form["chosen"], s.Key)
		if p.Editor.Tried && !s.Skipped {
			o, err := p.try(m.Ref())
			s.Actions, s.Edited, s.Failure = o.Actions, o.Header != nil, err
		}
		p.Editor.Samples = append(p.Editor.Samples, s)
	}
	return err
}

func (p *page) findMessages(t *trial) ([]mail.Message, error) {
	all, err := p.user.Mailboxes(p.ctx)
	if err != nil {
		return nil, err
	}
	t.Folders = slices.DeleteFunc(all, func(b mail.Mailbox) bool { return b.Owner != "" })
	chosen, _ := strconv.ParseInt(p.form.Get("folder"), 10, 64) // anything else means the inbox
	t.Folder = cmp.Or(t.Folders.ByID(chosen).ID, t.Folders.ByUse(p.account, mail.UseInbox).ID)
	t.Search = fmt.Sprintf("%.200s", p.form.Get("search"))
	q := mail.Query{Mailboxes: []int64{t.Folder}, Order: mail.NewestFirst, Limit: maxSamples}
	if search := query.Parse(t.Search, p.visit.Zone); !search.Empty() {
		q.Filter = search.Filter()
	}
	found, err := p.user.Query(p.ctx, q)
	if err != nil {
		return nil, err
	}
	return p.user.Messages(p.ctx, slices.Concat(found.Rows...))
}

func (p *page) try(ref mail.Ref) (sieve.Outcome, error) {
	c, err := p.user.Open(p.ctx, ref)
	if err != nil {
		return sieve.Outcome{}, err
	}
	defer c.Close()
	return p.store.Try(p.ctx, p.account,
		scripts.Trial{Name: p.Editor.Name, Source: p.Editor.Source, Message: c.Body, Size: c.Size})
}

// FolderName returns the name of a folder as the webmail shows it.
func (p *page) FolderName(name string) string {
	return mailtrace.MailboxName(p.visit, name)
}
