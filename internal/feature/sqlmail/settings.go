package sqlmail

import (
	"context"
	"maps"
	"slices"
	"time"

	"trivet/internal/feature/sqlmail/state"
	"trivet/storage"
)

// maxGrants limits the senders of a database, and its inbox addresses.
const maxGrants = 50

// Operator is the actor behind the control socket.
var Operator = storage.Account{Admin: true}

// Status describes how a database is connected to mail.
type Status struct {
	Database   string          `json:"database"`
	Senders    []string        `json:"senders"`
	Inboxes    []string        `json:"inboxes"`
	Suspended  []string        `json:"suspended,omitempty"` // inboxes that a lock-out has switched off
	Paused     bool            `json:"paused"`              // by a restore of the server or the lock-out of a sender
	Held       int64           `json:"held"`                // rows of mail_outbox
	Problems   []string        `json:"problems"`
	Failed     int             `json:"failed"`
	Failures   []state.Failure `json:"failures"`    // the oldest
	FailedRows int64           `json:"failed_rows"` // how many of Failed are rows that were not sent
}

// owned returns the link of a database that the actor owns or administers.
func (s *Service) owned(ctx context.Context, actor storage.Account, name string) (state.Link, error) {
	d, err := s.cfg.Store.DatabaseByName(ctx, name)
	if err != nil && storage.KindOf(err) != storage.KindNotFound {
		return state.Link{}, err
	}
	if err != nil || !actor.Admin && d.Owner != actor.Address &&
		!slices.Contains(d.Grants, storage.DatabaseGrant{Address: actor.Address, Privilege: "own"}) {
		return state.Link{}, refuse(storage.KindNotFound, "you own no database %.70q; see 'trivet database list'", name)
	}
	return s.state.Link(ctx, d.ID)
}

// Status returns the status of a database.
func (s *Service) Status(ctx context.Context, actor storage.Account, name string) (Status, error) {
	l, err := s.owned(ctx, actor, name)
	if err != nil {
		return Status{}, err
	}
	status, err := s.status(ctx, l)
	if err == nil {
		err = s.addRows(ctx, l, &status)
	}
	return status, err
}

func (s *Service) status(ctx context.Context, l state.Link) (Status, error) {
	if err := s.checkInboxes(ctx, l); err != nil {
		return Status{}, err
	}
	failures, total, err := s.state.Failures(ctx, l.Database)
	return Status{Database: l.Name, Senders: addressesOf(l.Senders), Inboxes: addressesOf(l.Inboxes),
		Paused: l.Paused, Suspended: l.Suspended, Failed: total, Failures: append([]state.Failure{}, failures...),
		Problems: slices.Compact(append(removedAccounts(l), slices.Sorted(maps.Values(l.Problems))...))}, err
}

func addressesOf(grants []state.Grant) []string {
	list := []string{}
	for _, g := range grants {
		list = append(list, g.Address)
	}
	return list
}

// Troubled returns the names of the databases that need attention, and the number that use mail.
func (s *Service) Troubled(ctx context.Context) (names []string, total int, _ error) {
	linked, err := s.state.Linked(ctx)
	for _, id := range linked {
		l, err := s.state.Link(ctx, id)
		if err != nil {
			return nil, 0, err
		}
		status, err := s.status(ctx, l)
		if err != nil {
			return nil, 0, err
		}
		unreadable := len(l.Senders) > 0 && s.addRows(ctx, l, &status) != nil
		if unreadable || l.Locked || status.Failed+len(status.Problems) > 0 {
			names = append(names, l.Name)
		}
	}
	return names, len(linked), err
}

// Connect replaces the addresses of a database in one role, and creates the tables for it. Unless the
// actor is an administrator, new addresses must be the actor's own.
func (s *Service) Connect(ctx context.Context, actor storage.Account, name string, role Role, addresses []string) error {
	grant, err := s.Prepare(ctx, actor, name, role, addresses)
	if grant == nil {
		return err
	}
	return grant(ctx)
}

// Prepare is [Service.Connect] up to its last write, which grant makes. grant is nil after an error, and
// if there are no addresses.
func (s *Service) Prepare(
	ctx context.Context, actor storage.Account, name string, role Role, addresses []string,
) (grant func(context.Context) error, _ error) {
	l, err := s.owned(ctx, actor, name)
	switch {
	case err != nil:
		return nil, err
	case len(addresses) > maxGrants:
		return nil, invalid("a database can have %d addresses of each kind", maxGrants)
	}
	grants := make([]state.Grant, len(addresses))
	for i, address := range addresses {
		if grants[i], err = s.grantFor(ctx, actor, l, role, address); err != nil {
			return nil, err
		}
	}
	if len(grants) == 0 { // nothing in the database may prevent this
		if err := s.state.Grant(ctx, l.Database, role, nil); err != nil || role == Receive {
			return nil, err
		}
	}
	if err := s.setUp(ctx, l, role, grants); err != nil || len(grants) == 0 {
		return nil, err
	}
	return func(ctx context.Context) error { return s.state.Grant(ctx, l.Database, role, grants) }, nil
}

func (s *Service) setUp(ctx context.Context, l state.Link, role Role, grants []state.Grant) error {
	db, err := s.open(ctx, l, 5*time.Second)
	if err != nil {
		return err
	}
	defer db.Close()
	if role == Receive {
		return db.setUpInbox(ctx)
	}

	present, err := db.definition(ctx, "mail_outbox")
	if err != nil || present == "" && len(grants) == 0 {
		return err
	}

	if l.Paused && present != "" {
		if err := s.endPause(ctx, l, db); err != nil {
			return err
		}
	}

	// Without senders this may be a copy of a database, whose original sends the pending rows.
	// After a lock-out, or if all senders were removed, naming new ones holds the waiting rows.
	return db.setUpOutbox(ctx, l.Origin, grants, l.Locked || len(l.Senders) == 0)
}

// grantFor returns the present grant of an address, or a new one if the actor may give it.
func (s *Service) grantFor(
	ctx context.Context, actor storage.Account, l state.Link, role Role, address string,
) (g state.Grant, _ error) {
	local, domain, err := storage.CanonicalAddress(address)
	if err != nil {
		return g, err
	}
	address = local + "@" + domain
	to, err := s.cfg.Store.Resolve(ctx, address)
	if err != nil {
		return g, err
	}
	accounts, present := to.Owners, l.Senders
	if role == Receive {
		keeping, _ := to.Route.Ends()
		accounts, present = slices.Concat(to.Owners, keeping), l.Inboxes
	}
	for _, g := range present {
		if g.Address == address && slices.Contains(accounts, g.Account) {
			return g, nil
		}
	}
	g = state.Grant{Account: actor.ID, Address: address, Original: address, Personal: !actor.Admin}
	switch {
	case slices.Contains(accounts, actor.ID) && slices.Contains(to.Owners, actor.ID):
	case !actor.Admin:
		return g, refuse(storage.KindDenied, "%s is not your address; ask an administrator", address)
	case len(accounts) == 0:
		return g, invalid("%s leads to no account; create one with 'trivet account add %[1]s', or an alias", address)
	default:
		g.Account = accounts[0]
	}
	return g, nil
}

// Retry repeats the writes that a database has refused or, if discard is not 0, gives up that one.
func (s *Service) Retry(ctx context.Context, actor storage.Account, name string, discard int64) error {
	l, err := s.owned(ctx, actor, name)
	if err != nil {
		return err
	}
	return s.state.Retry(ctx, l.Database, discard)
}
