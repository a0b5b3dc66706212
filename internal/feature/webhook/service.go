// Package webhook posts an account's events to its URLs, as https://www.standardwebhooks.com
// describes.
//
// The leader calls [Service.Deliver] for each hook that has work, each in its own goroutine. An event
// leaves the replicated backlog only after its receiver has accepted it, so a new leader may repeat
// events, but neither loses nor reorders them.
//
// Package node/automation has the operations, jobs and findings, and web/automation the pages.
package webhook

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/base64"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"time"

	"trivet/egress"
	"trivet/internal/base/memory"
	"trivet/internal/feature/webhook/state"
	"trivet/internal/pgsql/namespace"
	"trivet/storage"
)

// The types of the state that callers use.
type (
	Hook    = state.Hook
	Change  = state.Change
	Attempt = state.Attempt
)

// MailEvents lists the types of events about mail.
var MailEvents = []string{state.MailReceived, state.MailDelivered, state.MailBounced, state.MailComplained}

// ReportsNewMail says whether the hook is called for mail that its owner receives.
func ReportsNewMail(h Hook) bool { return slices.Contains(h.Events, state.MailReceived) }

// Limits of a hook's settings.
const (
	maxURL    = 2000
	maxTables = 50
)

const secretPrefix = "whsec_"

// Config holds the dependencies of a [Service].
type Config struct {
	Store  *storage.Store
	Egress *egress.Dialer
	Memory *memory.Budget // nil: no limit
	Now    func() time.Time
	// Notify tells the owner of a hook's Notice.
	Notify func(context.Context, state.Hook) error
}

// Service manages and delivers webhooks.
type Service struct {
	Config
	client *http.Client
}

// New returns a service.
func New(cfg Config) *Service {
	s := &Service{cfg, cfg.Egress.Client()}
	s.client.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	return s
}

// Request describes a new hook.
type Request struct {
	Name     string   `json:"name"`
	URL      string   `json:"url"`
	Events   []string `json:"event" help:"mail.received, mail.delivered, mail.bounced or mail.complained"`
	Database string   `json:"database" help:"send the changed rows of this database"`
	Tables   []string `json:"table" help:"send only the rows of this table"`

	NoAttachments bool `json:"no_attachments" help:"leave out the content of attachments"`
}

var validName = regexp.MustCompile(`^[a-z0-9][a-z0-9_-]{0,62}$`)

func invalid(format string, args ...any) error {
	return &storage.Error{Op: "webhook", Kind: storage.KindInvalid, Err: fmt.Errorf(format, args...)}
}

func (r Request) check() error {
	switch {
	case !validName.MatchString(r.Name):
		return invalid("the name must have 1 to 63 lower-case letters, digits, - or _")
	case len(r.Events) == 0 && r.Database == "":
		return invalid("choose an event or a database")
	case r.Database == "" && (len(r.Tables) > 0 || slices.Contains(r.Events, state.RowsChanged)):
		return invalid("name the database whose rows are to be sent")
	case len(r.Tables) > maxTables:
		return invalid("name at most %d tables, or none for all", maxTables)
	}
	for _, event := range r.Events {
		if !slices.Contains(MailEvents, event) && event != state.RowsChanged {
			return invalid("unknown event %.40q; choose from %s", event, strings.Join(MailEvents, ", "))
		}
	}
	return nil
}

// Add creates a hook and returns its secret.
func (s *Service) Add(ctx context.Context, owner storage.Account, r Request) (secret string, err error) {
	if err := r.check(); err != nil {
		return "", err
	}
	if err := s.checkURL(ctx, r.URL); err != nil {
		return "", err
	}
	h := state.Settings{Key: state.Key{Account: owner.ID}, Name: r.Name, URL: r.URL,
		Secrets: []string{newSecret()}, Events: slices.Clone(r.Events), Tables: r.Tables, NoAttachments: r.NoAttachments}
	if r.Database != "" {
		if h.Source, err = s.follow(ctx, owner, r); err != nil {
			return "", err
		}
		h.Events = append(h.Events, state.RowsChanged)
	}
	slices.Sort(h.Events)
	h.Events = slices.Compact(h.Events)
	return h.Secrets[0], s.Store.Webhooks.Add(ctx, h)
}

func newSecret() string {
	var key [32]byte
	rand.Read(key[:])
	return secretPrefix + base64.StdEncoding.EncodeToString(key[:])
}

// checkURL refuses a URL that no attempt could reach now. Each connection is checked again.
func (s *Service) checkURL(ctx context.Context, text string) error {
	ports := map[string]string{"http": "80", "https": "443"}
	u, err := url.Parse(text)
	if err != nil || len(text) > maxURL || ports[u.Scheme] == "" || u.Hostname() == "" || u.User != nil {
		return invalid("give an http or https URL of at most %d bytes, without a password", maxURL)
	}
	if _, err := s.Egress.Resolve(ctx, net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), ports[u.Scheme]))); err != nil {
		return invalid("%w", err)
	}
	return nil
}

// follow returns the ID of a request's database, and enables its change feed.
func (s *Service) follow(ctx context.Context, a storage.Account, r Request) (int64, error) {
	if err := s.checkTables(ctx, a, r); err != nil {
		return 0, err
	}
	d, err := s.Store.DatabaseByName(ctx, r.Database)
	if err != nil || d.Feed {
		return d.ID, err
	}
	if !a.Admin && d.Owner != a.Address &&
		!slices.Contains(d.Grants, storage.DatabaseGrant{Address: a.Address, Privilege: "own"}) {
		return 0, invalid("the change feed of %s is off; ask for 'trivet database feed %[1]s on'", d.Name)
	}
	d, err = s.Store.SetDatabaseFeed(ctx, d.Name, true)
	return d.ID, err
}

// checkTables fails unless the account may read a request's database, and that has the tables.
func (s *Service) checkTables(ctx context.Context, a storage.Account, r Request) error {
	session, err := s.Store.OpenSQL(ctx, storage.SQLUser{AccountID: a.ID, Admin: a.Admin}, r.Database, "")
	if err != nil {
		return err
	}
	defer session.Close()
	for _, table := range r.Tables {
		stored := table
		if space, name, dotted := strings.Cut(table, "."); dotted { // as the feed names a table outside public
			stored = namespace.Join(space, name)
		}
		rows, err := session.Inspect(ctx, storage.SQLStatement{Args: []any{table, stored},
			SQL: "SELECT 1 FROM sqlite_schema WHERE type = 'table' AND name COLLATE NOCASE IN (?, ?)"})
		if err != nil {
			return err
		} else if len(rows) == 0 || strings.Contains(table, "\n") {
			return invalid("%s has no table %.70q", r.Database, table)
		}
	}
	return nil
}

// Change applies c, after checking its URL.
func (s *Service) Change(ctx context.Context, c state.Change) error {
	if c.URL != "" {
		if err := s.checkURL(ctx, c.URL); err != nil {
			return err
		}
	}
	return s.Store.Webhooks.Change(ctx, c)
}

// Rotate gives a hook a new secret. The old one also signs for a day.
func (s *Service) Rotate(ctx context.Context, h state.Hook) (string, error) {
	secret := newSecret()
	return secret, s.Change(ctx, state.Change{Key: h.Key, Secrets: []string{secret, h.Secrets[0]}})
}

// Send calls [state.Store.Send] for a hook that can deliver.
func (s *Service) Send(ctx context.Context, h state.Hook, event int64) error {
	if h.Paused || h.Disabled {
		return invalid("%s is paused, or its account is disabled; resume it first", h.Name)
	}
	return s.Store.Webhooks.Send(ctx, h.Key, event)
}

// Skip gives up the first event of the backlog, which must have the given number.
func (s *Service) Skip(ctx context.Context, h state.Hook, event int64) error {
	first, err := s.Store.Webhooks.Backlog(ctx, h.Key, 1)
	if err != nil {
		return err
	} else if len(first) == 0 || first[0].Number != event {
		return invalid("event %d is not the next to be sent; see the log", event)
	}
	return s.Store.Webhooks.Record(ctx, state.Progress{Key: h.Key, Revision: h.Revision, Status: &state.Status{},
		Results: []state.Result{{Of: first[0].Position, Outcome: state.Skipped}}})
}
