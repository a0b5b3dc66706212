// Package invitation makes the links at which people choose their own password.
package invitation

import (
	"cmp"
	"context"
	"time"

	"trivet/internal/mail/notice"
	"trivet/storage"
	"trivet/storage/directory"
)

// Path is that of the page. The token is in the query, which no log records.
const Path = "/invitation"

const (
	defaultValidity = 7 * 24 * time.Hour
	maxValidity     = 30 * 24 * time.Hour
)

// Service makes and mails invitations.
type Service struct {
	Store   *storage.Store
	Now     func() time.Time
	PageURL func(path string) (string, error)
	Actor   func(context.Context) string
	// Mail queues a text from the postmaster of a domain.
	Mail func(ctx context.Context, domain, to, subject, text string) error
}

// Request asks for an invitation.
type Request struct {
	Address string        `json:"address"`
	To      string        `json:"to" help:"mail the link to this address"`
	Valid   time.Duration `json:"valid" default:"168h" help:"how long the link works; at most 720h"`
}

// Made is a new invitation.
type Made struct {
	Link    string    `json:"link,omitempty" help:"shown only once"`
	Expires time.Time `json:"expires,omitzero"`
	To      string    `json:"to,omitempty" help:"the address for which a mail is queued"`
	Problem string    `json:"problem,omitempty" help:"why the link or its mail is missing"`
}

// Check fails for a request that cannot succeed. The account need not exist yet.
func (s *Service) Check(ctx context.Context, in Request) error {
	refuse := func(hint string) error {
		return &storage.Error{Op: "invite " + in.Address, Kind: storage.KindInvalid, Hint: hint}
	}
	if in.Valid < 0 || in.Valid > maxValidity {
		return refuse("a link can be valid for up to 720h")
	}
	if _, err := s.PageURL(Path); err != nil {
		return refuse(err.Error())
	}

	address, err := directory.NewAddress(in.Address)
	if err := cmp.Or(err, s.Store.PasswordLinks.Check(ctx, address)); err != nil || in.To == "" {
		return err
	}

	to, err := directory.NewRecipient(in.To)
	if err != nil {
		return err
	}
	resolved, err := s.Store.Resolve(ctx, to)
	if to == address || resolved.Local && !resolved.Route.Assigned() {
		return refuse("mail the link to another address that the person can read")
	}
	return err
}

// Invite makes a link, which replaces the account's earlier one. A failure to mail it is in the result.
func (s *Service) Invite(ctx context.Context, in Request) (Made, error) {
	account, err := s.Store.AccountByAddress(ctx, in.Address)
	if err := cmp.Or(err, s.Check(ctx, in)); err != nil {
		return Made{}, err
	}

	made := Made{Expires: s.Now().Add(cmp.Or(in.Valid, defaultValidity)).UTC()}
	token, err := s.Store.PasswordLinks.Invite(ctx, account.Address, s.Actor(ctx), made.Expires)
	if err != nil {
		return Made{}, err
	}
	if made.Link, err = s.PageURL(Path + "?token=" + token); err != nil || in.To == "" {
		return made, err
	}

	if err := s.mail(ctx, account, in.To, made); err != nil {
		made.Problem = "the link was not mailed; pass it on yourself: " + err.Error()
	} else {
		made.To = in.To
	}
	return made, nil
}

// InviteNew is Invite for an account that has just been created, and stays whatever happens here.
func (s *Service) InviteNew(ctx context.Context, in Request) *Made {
	made, err := s.Invite(ctx, in)
	if err != nil {
		made.Problem = "no link was made; repeat that with 'trivet account invite': " + err.Error()
	}
	return &made
}

func (s *Service) mail(ctx context.Context, a storage.Account, to string, made Made) error {
	to, err := directory.WrittenRecipient(to)
	if err != nil {
		return err
	}

	t := notice.Texts(ctx, s.Store, a.ID)
	return s.Mail(ctx, directory.DomainOf(a.Address), to, t("invitation.subject", a.Address),
		t("invitation.text", a.Address, made.Link, made.Expires.Format("2006-01-02 15:04 MST")))
}
