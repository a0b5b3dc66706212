package groupware

import (
	"context"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/semaphore"

	"trivet/storage"
	"trivet/storage/collection"
)

// Types of package [collection], which documents them and has their constants.
type (
	Collection = collection.Collection
	Object     = collection.Object
	Query      = collection.Query
)

// Config is what a [Service] needs.
type Config struct {
	Store  *storage.Store
	Logger *slog.Logger
	Now    func() time.Time
	// Submit turns a user's message into deliveries, as submission does, without storing them.
	Submit func(context.Context, Message) ([]storage.Delivery, error)
	// Translate returns a text of the catalogue in an account's language; nil: subjects of mail
	// are the events' titles alone.
	Translate func(ctx context.Context, account int64, key string) string
	// Client fetches the URLs that users give.
	Client *http.Client
	// Audit is told who has shared, published or removed a collection of whom; nil: nobody is.
	Audit func(by, operation, owner string, err error)
}

// Service is for any number of goroutines.
type Service struct {
	cfg   Config
	store *collection.Store
	// A calendar file is parsed as a whole, which takes many times its size.
	importing *semaphore.Weighted
	mailed    mailCount
}

// New returns a service.
func New(cfg Config) *Service {
	return &Service{cfg: cfg, store: cfg.Store.Collections,
		importing: semaphore.NewWeighted(MaxFile)}
}

// Available reports whether all nodes are new enough. Until then nothing can be saved.
func (s *Service) Available() bool { return s.store.Available() }

// User is the service as one account has it.
type User struct {
	Account storage.Account
	service *Service
	store   *collection.Store
	audit   func(by, operation, owner string, err error)
}

// For returns the service for an account that is authenticated.
func (s *Service) For(a storage.Account) *User { return &User{a, s, s.store, s.cfg.Audit} }

// OnBehalfOf is For where the caller has an entry of its own in the audit log, as an operator has.
func (s *Service) OnBehalfOf(a storage.Account) *User { return &User{a, s, s.store, nil} }

func (u *User) audited(operation string, c Collection, err error) error {
	if subject := "calendar."; u.audit != nil {
		if c.Kind == collection.Cards {
			subject = "contact."
		}
		u.audit(u.Account.Address, subject+operation, c.OwnerAddress, err)
	}
	return err
}

// party is what an address stands for.
type party struct {
	account   storage.Account // whose alone it is; zero: nobody's here
	reachable bool            // mail to it would be accepted
}

func (s *Service) resolve(ctx context.Context, address string) (p party, err error) {
	r, err := s.cfg.Store.Resolve(ctx, address)
	if storage.KindOf(err) == storage.KindInvalid {
		return p, nil
	}
	const invitation = 64 << 10 // bytes
	p.reachable = (!r.Local || r.Known()) && !r.Full(invitation)
	if len(r.Owners) == 1 && len(r.Groups) == 0 {
		p.account, err = s.cfg.Store.Account(ctx, r.Owners[0])
	} else if len(r.Owners) > 0 { // an account that forwards to a group is still itself
		p.account, err = s.cfg.Store.AccountByAddress(ctx, address)
		if storage.KindOf(err) == storage.KindNotFound {
			return party{reachable: p.reachable}, nil
		}
	}
	return p, err
}

// Is reports whether an address is the user's and nobody else's.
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

func domainOf(address string) string { return address[strings.LastIndexByte(address, '@')+1:] }
