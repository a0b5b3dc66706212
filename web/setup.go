package web

import (
	"context"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"html/template"
	"net/http"
	"slices"
	"strings"
	"time"

	"trivet/auth"
	"trivet/internal/auth/choose"
	"trivet/internal/auth/weak"
	"trivet/internal/base/dnspurpose"
	"trivet/internal/base/textutil"
	"trivet/storage"
)

// SetupLife is how long the URL that 'trivet setup' prints stays valid.
const SetupLife = 24 * time.Hour

const (
	setupPath = "/setup/begin/"
	// setupTimeout bounds how long a page waits for the DNS.
	setupTimeout = 10 * time.Second
	maxArrivals  = 5 // messages that the wizard shows
	// Polling intervals while a wizard page is open. There is no notification when external DNS
	// records change.
	recordsInterval = 4 * time.Second
	mailInterval    = time.Second
)

// SetupDesk provides the node's operations that the setup wizard needs.
type SetupDesk interface {
	// CheckDomain compares the records of a domain with the DNS.
	CheckDomain(ctx context.Context, domain string) ([]SetupRecord, error)
	// SendTest sends a message from an account and returns its ID for Trace.
	SendTest(
		ctx context.Context, from storage.Account, to, subject, text string,
	) (id string, err error)
	// Trace returns the delivery history of a message, or of an address's recent messages.
	Trace(ctx context.Context, what string) ([]storage.Traced, error)
	Certificate(ctx context.Context) (SetupCertificate, error)
	// OrderCertificate agrees to the CA's terms. A certificate is ordered for each name once it
	// resolves to this server.
	OrderCertificate(ctx context.Context, by storage.Account) error
}

// SetupRecord is the result of checking one DNS record.
type SetupRecord struct {
	Record string
	Status string // ok, warn or fail
	Found  Phrase
	Paste  []string // lines for the zone

	// Purpose is mx, spf, dkim or dmarc for what mail needs, host for the server's address, or "".
	Purpose    string
	Name, Type string
	Values     []SetupValue
	Wait       Phrase // if set, what must happen before the record is published
}

// SetupValue is a record's value without quotes, as DNS providers' forms expect it.
type SetupValue struct {
	Priority string // of an MX record
	Text     string
	Todo     bool // Text is a placeholder to fill in
}

// NewSetupToken generates a single-use token for the setup wizard, and the hash to store.
func NewSetupToken() (token string, hash [sha256.Size]byte) {
	secret := auth.NewSecret()
	return base64.RawURLEncoding.EncodeToString(secret), sha256.Sum256(secret)
}

// SetupPath returns the wizard's URL path for a token from NewSetupToken.
func SetupPath(token string) string { return setupPath + token }

// wizard is the first-run wizard: a single-use link, followed by pages for the administrator.
type wizard struct {
	shell       *Shell
	backend     SetupDesk
	directory   Directory
	begin, page *template.Template
}

// MountSetup mounts the first-run wizard.
func (s *Shell) MountSetup(backend SetupDesk, directory Directory) error {
	begin := s.LazyPage(ownTemplates, "templates/setup_begin.html")
	page := s.LazyPage(ownTemplates, "templates/setup.html", "templates/programs.html")
	w := &wizard{shell: s, backend: backend, directory: directory, begin: begin, page: page}

	admin := Access{Role: Administrator, Body: maxLoginBody}
	s.Mount("GET "+setupPath+"{token}", Access{}, w.showBegin)
	s.Mount("POST "+setupPath+"{token}", Access{Body: maxLoginBody}, w.redeemToken)
	s.Mount("GET /setup", admin, w.showDomain)
	s.Mount("POST /setup/certificate", admin, w.orderCertificate)
	s.Mount("GET /setup/message", admin, w.showMessage)
	s.Mount("POST /setup/message", admin, w.send)
	s.Mount("GET /setup/phone", admin, w.showPhone)

	s.MountEvents("/setup/events/records", admin, every(recordsInterval),
		w.sendChanges(func(ctx context.Context, v *Visit) string {
			return w.records(ctx, v).state()
		}))

	s.MountEvents("/setup/events/mail", admin, every(mailInterval),
		w.sendChanges(func(ctx context.Context, v *Visit) string {
			// The page itself reports a lasting error.
			traces, _ := w.backend.Trace(ctx, v.Account.Address)
			return digest(traces)
		}))
	return nil
}

// beginPage holds the data of the page that the setup link opens.
type beginPage struct {
	Name    string // as it was typed
	Address string // empty if the link is no longer valid
	Problem string
}

// checkToken returns the hash and the account of the request's setup token. It fails with KindNotFound
// if the token is unknown or used.
func (w *wizard) checkToken(
	r *http.Request,
) (hash [sha256.Size]byte, account storage.Account, err error) {
	secret, err := base64.RawURLEncoding.DecodeString(r.PathValue("token"))
	if err != nil || len(secret) != secretBytes {
		return hash, account, &storage.Error{Op: "set up", Kind: storage.KindNotFound}
	}

	hash = sha256.Sum256(secret)
	pending, err := w.shell.store.Pending(r.Context(), hash, storage.PendingSetup)
	if err != nil {
		return hash, account, err
	}

	account, err = w.shell.store.Account(r.Context(), pending.Account)
	return hash, account, err
}

func (w *wizard) showBegin(rw http.ResponseWriter, r *http.Request, v *Visit) error {
	_, account, err := w.checkToken(r)
	return w.renderBegin(rw, r, v, beginPage{Address: account.Address}, err, http.StatusOK)
}

// renderBegin shows the page of the setup link. If err is of KindNotFound, the page says that the link
// is no longer valid; any other error is returned.
func (w *wizard) renderBegin(
	rw http.ResponseWriter, r *http.Request, v *Visit, page beginPage, err error, status int,
) error {
	if err != nil {
		if storage.KindOf(err) != storage.KindNotFound {
			return err
		}
		page = beginPage{}
		status = http.StatusNotFound
	}

	return w.shell.Render(rw, r, v, View{
		Title:   "wizard.title",
		Page:    w.begin,
		Data:    page,
		Narrow:  true,
		Status:  status,
		Refusal: refusalOf(page.Problem),
	})
}

// redeemToken consumes the setup link and logs in its first user, on any node. A GET does not consume it,
// because programs prefetch links.
func (w *wizard) redeemToken(rw http.ResponseWriter, r *http.Request, v *Visit) error {
	hash, account, err := w.checkToken(r)
	name := strings.TrimSpace(r.PostFormValue("name"))
	refuse := func(problem string) error {
		page := beginPage{Name: name, Address: account.Address, Problem: problem}
		return w.renderBegin(rw, r, v, page, nil, http.StatusBadRequest)
	}

	if err != nil {
		return w.renderBegin(rw, r, v, beginPage{}, err, http.StatusNotFound)
	}

	password := r.PostFormValue("new")
	if password != r.PostFormValue("again") {
		return refuse("account.passwords-differ")
	}

	var verifier storage.Verifier
	if password != "" {
		if verifier, err = auth.NewVerifier(password); err != nil {
			return refuse(choose.Problem(err))
		}
		if weak.Password(password, account.Address) {
			return refuse("account.password-weak")
		}
	}

	if name != "" {
		if err := w.shell.store.SetAccountName(r.Context(), account.Address, name); err != nil {
			return err
		}
	}

	if err := w.shell.store.EndPending(r.Context(), hash, storage.PendingSetup); err != nil {
		return w.renderBegin(rw, r, v, beginPage{}, err, http.StatusNotFound)
	}

	if password != "" {
		if err := w.shell.store.SetPassword(r.Context(), account.Address, verifier); err != nil {
			return err
		}
	}

	// The link replaces the password, but not the second factor.
	return w.shell.continueLogin(rw, r, auth.Identity{
		AccountID: account.ID,
		Address:   account.Address,
		Admin:     account.Admin,
	}, "/setup")
}

// setupPage holds the data of one step of the wizard.
type setupPage struct {
	Step    string // domain, message or phone
	State   string // digest of the page's data, which events also carry
	Domain  string
	Records records

	To       string
	Sent     []deliveryTrace
	Arrivals []deliveryTrace
	Problem  string
	Blocked  bool // a test message has reached no server, as when port 25 is blocked

	Services Services
	Apple    string
}

func (w *wizard) render(
	rw http.ResponseWriter, r *http.Request, v *Visit, page setupPage, status int,
) error {
	page.Domain = textutil.DomainOf(v.Account.Address)
	return w.shell.Render(rw, r, v, View{
		Title:   "wizard.title",
		Page:    w.page,
		Data:    page,
		Narrow:  true,
		Status:  status,
		Refusal: refusalOf(page.Problem),
		Styles:  []string{"setup.css"},
	})
}

// records holds the results of checking a domain's DNS records and the certificate.
type records struct {
	All         []SetupRecord
	Certificate SetupCertificate
	Failed      string // why the check failed, or empty
}

// For returns the records that have a purpose.
func (r records) For(purpose string) []SetupRecord {
	return slices.DeleteFunc(slices.Clone(r.All), func(record SetupRecord) bool {
		return record.Purpose != purpose
	})
}

// ForMail returns the records that route or authenticate the domain's mail.
func (r records) ForMail() []SetupRecord {
	return slices.DeleteFunc(slices.Clone(r.All), func(record SetupRecord) bool {
		return !dnspurpose.IsMail(record.Purpose)
	})
}

// Right counts the given records that are correct.
func (records) Right(some []SetupRecord) (n int) {
	for _, record := range some {
		if record.Status == "ok" {
			n++
		}
	}
	return n
}

// Zone returns the zone file lines for all missing or wrong records.
func (r records) Zone() (lines []string) {
	for _, record := range r.All {
		lines = append(lines, record.Paste...)
	}
	return lines
}

func (r records) state() string { return digest(r) }

// digest returns a short hash of a page's data, to detect changes.
func digest(shown any) string {
	sum := sha256.Sum256(fmt.Append(nil, shown))
	return base64.RawURLEncoding.EncodeToString(sum[:9])
}

// records checks the DNS records of the visitor's domain, and the node's certificate.
func (w *wizard) records(ctx context.Context, v *Visit) (r records) {
	ctx, cancel := context.WithTimeout(ctx, setupTimeout)
	defer cancel()

	var err error
	r.All, err = w.backend.CheckDomain(ctx, textutil.DomainOf(v.Account.Address))
	if err == nil {
		r.Certificate, err = w.backend.Certificate(ctx)
	}
	if err != nil {
		r.Failed = PlainError(err)
	}
	return r
}

func (w *wizard) showDomain(rw http.ResponseWriter, r *http.Request, v *Visit) error {
	found := w.records(r.Context(), v)
	return w.render(rw, r, v, setupPage{Step: "domain", Records: found, State: found.state()},
		http.StatusOK)
}

// every returns a Watcher that wakes its stream at a fixed interval.
func every(interval time.Duration) Watcher {
	return func(*Visit) (<-chan struct{}, func()) {
		wake, stop := make(chan struct{}), make(chan struct{})
		go func() {
			t := time.NewTicker(interval)
			defer t.Stop()

			for {
				select {
				case <-stop:
					return
				case <-t.C:
				}

				select {
				case <-stop:
					return
				case wake <- struct{}{}:
				}
			}
		}()
		return wake, func() { close(stop) }
	}
}

// sendChanges returns a Teller that sends the digest of a page's data whenever it changes, so that the
// page can detect that it is out of date.
func (w *wizard) sendChanges(look func(context.Context, *Visit) string) Teller {
	return func(v *Visit) func(context.Context, *Stream) error {
		last := ""
		return func(ctx context.Context, s *Stream) error {
			state := look(ctx, v)
			if state == last || ctx.Err() != nil {
				return ctx.Err()
			}
			last = state
			return s.Send("state", state)
		}
	}
}

func (w *wizard) showPhone(rw http.ResponseWriter, r *http.Request, v *Visit) error {
	page := setupPage{Step: "phone", Apple: w.shell.AppleURL(r, v.Account.Address)}
	services, known, err := w.directory(r.Context(), textutil.DomainOf(v.Account.Address))
	if err != nil {
		return err
	}

	if known {
		page.Services = services
	}
	return w.render(rw, r, v, page, http.StatusOK)
}
