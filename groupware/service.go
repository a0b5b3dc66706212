package groupware

import (
	"context"
	"log/slog"
	"net/http"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"trivet/internal/mail/route"
	"trivet/storage"
	"trivet/storage/collection"
)

// Types of package [collection], which documents them and has their constants.
type (
	Collection = collection.Collection
	Object     = collection.Object
	Query      = collection.Query
)

// Config holds the dependencies of a [Service].
type Config struct {
	Store  *storage.Store
	Logger *slog.Logger
	Now    func() time.Time
	// Submit turns a user's message into deliveries, as submission does, without storing them.
	Submit func(context.Context, Message) ([]storage.Delivery, error)
	// Admits reports whether an account may send to a group. If it is nil, groups are invited only by mail.
	Admits func(ctx context.Context, a storage.Account, group string) (bool, error)
	// Translate returns a catalogue text in an account's language. If it is nil, a mail's subject
	// is just the event's title.
	Translate func(ctx context.Context, account int64, key string) string
	// Client fetches user-supplied URLs.
	Client *http.Client
	// Audit, if not nil, is called when a collection is shared, published or removed.
	Audit func(by, operation, owner string, err error)
}

// Service provides calendars and contacts for all accounts. It is safe for concurrent use.
type Service struct {
	zonesChecked atomic.Int64 // Unix time of the last [Service.followZones]

	cfg   Config
	store *collection.Store
	// importing limits the bytes of calendar files being parsed, which takes many times their size.
	importing *semaphore.Weighted
	mailed    mailCount
}

// New returns a service.
func New(cfg Config) *Service {
	return &Service{cfg: cfg, store: cfg.Store.Collections,
		importing: semaphore.NewWeighted(MaxFile)}
}

// User is one account's view of the service.
type User struct {
	Account storage.Account
	service *Service
	store   *collection.Store
	audit   func(by, operation, owner string, err error)
	// onBehalf gives full access to a collection that the account holds only for its readers.
	onBehalf bool
	partial  bool // see [User.Partial]
}

// For returns the service for an authenticated account.
func (s *Service) For(a storage.Account) *User {
	return &User{a, s, s.store, s.cfg.Audit, false, false}
}

// OnBehalfOf is like [Service.For] but does not audit. It is for callers, such as operator
// commands, that write their own audit entry.
func (s *Service) OnBehalfOf(a storage.Account) *User { return &User{a, s, s.store, nil, true, false} }

func (u *User) audited(operation string, c Collection, err error) error {
	subject := "calendar."
	if u.audit != nil {
		if c.Kind == collection.Cards {
			subject = "contact."
		}
		u.audit(u.Account.Address, subject+operation, c.OwnerAddress, err)
	}
	return err
}

// party is the result of resolving an address.
type party struct {
	account   storage.Account // the local account that solely owns the address, or zero
	reachable bool            // mail to it would be accepted
	group     string          // the group that it names, or empty
	leaves    bool            // mail to it goes to another server too
	alias     []int64         // the accounts behind group, if that is an alias
}

func (s *Service) resolve(ctx context.Context, address string) (p party, err error) {
	r, err := s.cfg.Store.Resolve(ctx, address)
	if storage.KindOf(err) == storage.KindInvalid {
		return p, nil
	}
	const invitation = 64 << 10 // bytes
	p.reachable = (!r.Local || r.Known()) && !r.Full(invitation)
	_, p.leaves = r.Route.Ends()
	if p.group = r.Route.Group(); p.group != "" {
		return p, err
	}
	if len(r.Owners) == 1 && len(r.Groups) == 0 {
		p.account, err = s.cfg.Store.Account(ctx, r.Owners[0])
	} else if len(r.Owners) > 0 { // an account that forwards to a group still owns its address
		p.account, err = s.cfg.Store.AccountByAddress(ctx, address)
		if storage.KindOf(err) == storage.KindNotFound {
			return s.aliasParty(r, p), nil
		}
	}
	return p, err
}

// aliasParty completes the party of an address that leads to several accounts.
func (s *Service) aliasParty(r storage.Recipient, p party) party {
	i := slices.IndexFunc(r.Route, func(step route.Step) bool { return len(step.Next) > 1 })
	if i < 0 || r.Route[i].Kind != route.Alias || len(r.Groups) > 0 {
		return party{reachable: p.reachable}
	}
	return party{reachable: p.reachable, leaves: p.leaves, group: r.Route[i].Address, alias: r.Owners}
}

// Is reports whether an address belongs to the user alone.
func (u *User) Is(ctx context.Context, address string) (bool, error) {
	if address == u.Account.Address {
		return true, nil
	}
	p, err := u.service.resolve(ctx, address)
	return p.account.ID == u.Account.ID, err
}

// Addresses returns the user's address, and the aliases that are theirs alone.
func (u *User) Addresses(ctx context.Context) ([]string, error) {
	aliases, err := u.service.cfg.Store.Aliases(ctx)
	own := []string{u.Account.Address}
	for _, a := range aliases {
		if slices.Equal(a.Targets, own[:1]) {
			own = append(own, a.Address)
		}
	}
	return own, err
}
