package mail

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"reflect"
	"time"

	service "trivet/internal/mail"
	"trivet/internal/mail/submit"
	"trivet/rule"
	"trivet/storage"
	"trivet/web"
)

// basicStore adapts a [Store] to [FullStore]. It stores rules as filters. It reports no snoozes,
// templates or shared mail, and refuses to create any.
//
// Deprecated: Give [Config] a [FullStore], as the node does.
type basicStore struct{ Store }

var errUnsupported = web.Refusal(storage.KindInvalid, "mail.problem-unsupported")

func fullStore(s Store) FullStore {
	if full, is := s.(FullStore); is {
		return full
	}
	return basicStore{s}
}

func (s basicStore) Mailbox(
	ctx context.Context, account int64, name string,
) (storage.Mailbox, error) {
	all, err := s.Mailboxes(ctx, account)
	for _, b := range all {
		if b.Name == name {
			return b, err
		}
	}
	return storage.Mailbox{}, cmp.Or(err, service.ErrNoMailbox)
}

func (s basicStore) Rules(ctx context.Context, account int64) (rules []rule.Rule, err error) {
	filters, err := s.Filters(ctx, account)
	for _, f := range filters {
		rules = append(rules, f.Rule())
	}
	return rules, err
}

func (s basicStore) SetRules(ctx context.Context, account int64, rules []rule.Rule) error {
	filters := make([]storage.Filter, len(rules))
	for i, r := range rules {
		if filters[i] = filterOf(r); !reflect.DeepEqual(filters[i].Rule(), r) {
			return errUnsupported
		}
	}
	return s.SetFilters(ctx, account, filters)
}

// filterOf converts the part of a rule that a filter can express.
func filterOf(r rule.Rule) storage.Filter {
	f := storage.Filter{
		Mailbox: r.Action(rule.FileInto).Mailbox, Forward: r.Action(rule.Forward).Value,
		Flag: r.Does(rule.Flag), Seen: r.Does(rule.MarkSeen), Discard: r.Does(rule.Trash),
	}
	fields := map[string]*string{"from": &f.From, "to": &f.To, "subject": &f.Subject}
	for _, c := range r.If.Of {
		if field := fields[cmp.Or(c.Headers...)]; field != nil {
			*field = c.Value
		}
	}
	return f
}

func (basicStore) Subscribe(context.Context, int64, string, bool) error { return nil }

func (basicStore) LocateMessages(context.Context, int64, []int64) ([]uint32, error) {
	return nil, nil
}

func (basicStore) DueSnoozes(context.Context, time.Time, int) ([]storage.Snooze, error) {
	return nil, nil
}

func (basicStore) Snoozes(context.Context, int64, []int64) ([]storage.Snooze, error) {
	return nil, nil
}

func (basicStore) SnippetNames(context.Context, int64, string) ([]string, error) {
	return nil, nil
}

func (basicStore) Snippet(context.Context, int64, string, string) (storage.Snippet, error) {
	return storage.Snippet{}, nil
}

func (basicStore) Grants(context.Context, int64) ([]storage.Grant, error) { return nil, nil }

func (basicStore) RightsOf(context.Context, int64, string) (storage.Rights, error) {
	return "", nil
}

func (basicStore) SharedMailboxes(context.Context, int64, string) ([]storage.Shared, error) {
	return nil, nil
}

func (basicStore) MailDelegates(context.Context, int64) ([]storage.Colleague, error) {
	return nil, nil
}

func (basicStore) MailDelegators(context.Context, int64) ([]storage.Colleague, error) {
	return nil, nil
}

func (basicStore) Assignments(context.Context, int64, []int64) ([]storage.Assignment, error) {
	return nil, nil
}

func (basicStore) MessageNotes(context.Context, int64, []int64) ([]storage.MessageNote, error) {
	return nil, nil
}

func (basicStore) SetAccountName(context.Context, string, string) error { return errUnsupported }

func (basicStore) AccountByAddress(context.Context, string) (storage.Account, error) {
	return storage.Account{}, errUnsupported
}

func (basicStore) Copy(context.Context, int64, []storage.Range, int64) (storage.Copied, error) {
	return storage.Copied{}, errUnsupported
}

func (basicStore) SetSnooze(context.Context, storage.Snooze) error { return errUnsupported }

func (basicStore) EndSnooze(context.Context, storage.Snooze) error { return errUnsupported }

func (basicStore) SetSnippet(context.Context, storage.Snippet) error { return errUnsupported }

func (basicStore) SetRights(context.Context, int64, string, byte, storage.Rights) error {
	return errUnsupported
}

func (basicStore) SetMailDelegate(context.Context, int64, int64, bool) error {
	return errUnsupported
}

func (basicStore) Assign(context.Context, int64, []int64, int64, int64) error {
	return errUnsupported
}

func (basicStore) AddMessageNote(context.Context, int64, int64, int64, string) error {
	return errUnsupported
}

func (basicStore) RemoveMessageNote(context.Context, int64, int64, int64) error {
	return errUnsupported
}

// newService returns a mail service for a [Config] that has none.
//
// Deprecated: Set Config.Service, as the node does.
func newService(cfg Config) *service.Service {
	store := fullStore(cfg.Store)
	c := service.Config{Store: store, Logger: cfg.Logger, Now: cfg.Clock,
		Sender: senderAdapter{cfg.Sender, store}}
	if cfg.Sender != nil {
		c.Unsubscribe = cfg.Sender.Unsubscribe
	}
	if concrete, ok := cfg.Store.(*storage.Store); ok {
		c.Index = concrete.MailIndex
	}
	return service.New(c)
}

// senderAdapter lets the mail service submit through a [Sender].
type senderAdapter struct {
	sender   Sender
	accounts interface {
		Account(ctx context.Context, id int64) (storage.Account, error)
	}
}

func (a senderAdapter) Check(ctx context.Context, r submit.Request) error {
	return a.call(ctx, r, a.sender.Check)
}

func (a senderAdapter) Send(ctx context.Context, r submit.Request) error {
	return a.call(ctx, r, func(l Letter) error { return a.sender.Send(ctx, l) })
}

func (a senderAdapter) call(ctx context.Context, r submit.Request, do func(Letter) error) error {
	account, err := a.accounts.Account(ctx, r.User.ID)
	if err != nil {
		return err
	}
	err = do(Letter{account, r.Sender, r.To, r.Message, r.NullSender})
	refused, ok := errors.AsType[*Refused](err)
	if !ok {
		return err
	}
	e := &submit.Error{Code: 550, Text: refused.Text, Recipient: refused.Recipient}
	if refused.Temporary {
		e.Code = 451
	}
	// A status that is missing or malformed remains zero, which has no translated text.
	_, _ = fmt.Sscanf(refused.Status, "%d.%d.%d", &e.Enhanced[0], &e.Enhanced[1], &e.Enhanced[2])
	return e
}
