package mail

import (
	"context"
	"embed"
	"html/template"
	"io"
	"log/slog"
	"net/http"
	"time"

	"trivet/groupware"
	"trivet/rule"
	"trivet/storage"
	"trivet/web"
	"trivet/web/mail/pdf"
	"trivet/web/mail/sanitize"
	"trivet/web/mail/threading"
)

//go:embed templates
var templates embed.FS

//go:embed assets
var assets embed.FS

// Store is what the webmail needs of [storage.Store].
type Store interface {
	Mailboxes(ctx context.Context, account int64) ([]storage.Mailbox, error)
	MailboxByID(ctx context.Context, id int64) (storage.Mailbox, error)
	CreateMailbox(ctx context.Context, account int64, name string, use storage.SpecialUse) (storage.Mailbox, error)
	RenameMailbox(ctx context.Context, account int64, from, to string) error
	DeleteMailbox(ctx context.Context, account int64, name string) error

	Select(ctx context.Context, mailbox int64) (storage.View, error)
	Items(ctx context.Context, mailbox int64, uids []storage.Range, fields storage.Fields, limit int) ([]storage.Item, error)
	Narrow(ctx context.Context, mailbox int64, q storage.SearchQuery) ([]uint32, bool, error)
	OpenBody(ctx context.Context, messageID int64) (*storage.Body, error)
	Watch(account, mailbox int64) *storage.Watch

	StoreFlags(ctx context.Context, mailbox int64, ch storage.FlagChange) (storage.Stored, error)
	Move(ctx context.Context, source int64, uids []storage.Range, dest int64) (storage.Copied, error)
	Expunge(ctx context.Context, mailbox int64, uids []storage.Range) ([]uint32, error)
	Prepare(ctx context.Context, r io.Reader) (*storage.Content, error)
	AppendAll(ctx context.Context, mailbox int64, messages []storage.NewMessage, replace int64, replaceUID uint32) ([]storage.Appended, error)

	Account(ctx context.Context, id int64) (storage.Account, error)
	Aliases(ctx context.Context) ([]storage.Alias, error)
	Resolve(ctx context.Context, address string) (storage.Recipient, error)

	PutOutbox(ctx context.Context, o storage.Outgoing) (int64, error)
	ClaimOutbox(ctx context.Context, id int64, patience time.Duration) error
	EndOutbox(ctx context.Context, id int64, problem string) error
	RecallOutbox(ctx context.Context, account, id int64) error
	DueOutbox(ctx context.Context, now time.Time, limit int) ([]storage.Outgoing, error)
	Outbox(ctx context.Context, account int64) ([]storage.Outgoing, error)

	Filters(ctx context.Context, account int64) ([]storage.Filter, error)
	SetFilters(ctx context.Context, account int64, filters []storage.Filter) error
	Vacation(ctx context.Context, account int64) (storage.Vacation, error)
	SetVacation(ctx context.Context, v storage.Vacation) error
	SpamVerdict(ctx context.Context, message, account int64) (storage.SpamVerdict, error)
	Preferences(ctx context.Context, account int64) (map[string]string, error)
	SetPreference(ctx context.Context, account int64, name, value string) error
	Contacts(ctx context.Context, account int64) ([]storage.AddressBookEntry, error)
	SetContacts(ctx context.Context, account int64, contacts []storage.AddressBookEntry) error
}

// FullStore is a [Store] with what rules, snoozing, templates and sharing need.
type FullStore interface {
	Store
	SetAccountName(ctx context.Context, address, name string) error
	AccountByAddress(ctx context.Context, address string) (storage.Account, error)
	Mailbox(ctx context.Context, account int64, name string) (storage.Mailbox, error)
	Subscribe(ctx context.Context, account int64, name string, on bool) error
	Copy(ctx context.Context, from int64, uids []storage.Range, to int64) (storage.Copied, error)
	LocateMessages(ctx context.Context, mailbox int64, ids []int64) ([]uint32, error)

	Rules(ctx context.Context, account int64) ([]rule.Rule, error)
	SetRules(ctx context.Context, account int64, rules []rule.Rule) error

	SetSnooze(ctx context.Context, z storage.Snooze) error
	EndSnooze(ctx context.Context, z storage.Snooze) error
	DueSnoozes(ctx context.Context, now time.Time, limit int) ([]storage.Snooze, error)
	Snoozes(ctx context.Context, mailbox int64, ids []int64) ([]storage.Snooze, error)

	SetSnippet(ctx context.Context, s storage.Snippet) error
	SnippetNames(ctx context.Context, account int64, kind string) ([]string, error)
	Snippet(ctx context.Context, account int64, kind, name string) (storage.Snippet, error)

	Grants(ctx context.Context, mailbox int64) ([]storage.Grant, error)
	RightsOf(ctx context.Context, mailbox int64, address string) (storage.Rights, error)
	SetRights(ctx context.Context, mailbox int64, who string, change byte, r storage.Rights) error
	SharedMailboxes(ctx context.Context, account int64, address string) ([]storage.Shared, error)
	SetMailDelegate(ctx context.Context, account, delegate int64, allowed bool) error
	MailDelegates(ctx context.Context, account int64) ([]storage.Colleague, error)
	MailDelegators(ctx context.Context, delegate int64) ([]storage.Colleague, error)

	Assign(ctx context.Context, account int64, thread []int64, from, to int64) error
	Assignments(ctx context.Context, account int64, ids []int64) ([]storage.Assignment, error)
	AddMessageNote(ctx context.Context, account, id, author int64, text string) error
	RemoveMessageNote(ctx context.Context, account, author, note int64) error
	MessageNotes(ctx context.Context, account int64, ids []int64) ([]storage.MessageNote, error)
}

var _ FullStore = (*storage.Store)(nil)

// Letter is a message on its way out.
type Letter struct {
	Account storage.Account
	From    string   // reverse path
	To      []string // recipients
	Body    io.Reader
	// NullSender: it leaves with an empty reverse path, so that nothing answers it.
	NullSender bool
}

// Refused is why a letter is not sent, for its author to read. Temporary: it may be sent later.
type Refused struct {
	Text      string // in English
	Status    string // as in RFC 3463, such as 5.1.1
	Recipient string // whom it is about; empty: all
	Temporary bool
}

func (e *Refused) Error() string { return e.Text }

// refusals are what is said of a [Refused], by its status.
var refusals = map[string]string{"5.1.1": "mail.refused-unknown", "4.2.2": "mail.refused-full", "4.7.1": "mail.refused-limit", "4.3.0": "mail.refused-later"}

// Sender sends what users write: the same way as a message that is submitted over SMTP. Its errors are [Refused].
type Sender interface {
	// Check says what would keep a letter from being sent, without its Body.
	Check(l Letter) error
	// Send sends a letter, at most once within an hour.
	Send(ctx context.Context, l Letter) error
	// Unsubscribe asks a mailing list at an https address to let somebody off (RFC 8058).
	Unsubscribe(ctx context.Context, address string) error
}

// Limits of the webmail.
const (
	PageSize      = 50                 // threads of a page
	MaxText       = 512 << 10          // octets of text of a message that are shown
	MaxHTML       = sanitize.MaxHTML   // octets of HTML of a message that are shown
	MaxInline     = sanitize.MaxInline // octets of pictures within HTML
	MaxUpload     = 36 << 20           // octets of a draft with its attachments: encoded, a message of 50 MiB
	MaxPaste      = 4 << 20            // octets of formatted text that is pasted
	UploadTime    = 10 * time.Minute   // for such a request to come in
	DownloadTime  = time.Hour          // for files of a message to go out
	MaxThread     = 100                // messages of a thread that are shown, the newest
	MaxSelected   = 5000               // messages that one action names, or of a search
	UndoTime      = 10 * time.Second   // a message waits before it is sent
	MaxRecipients = 500                // of one message
)

// Config is what a [Room] is made of.
type Config struct {
	Shell  *web.Shell
	Store  Store // some features need a [FullStore]
	Sender Sender
	Mover  Mover
	Logger *slog.Logger     // nil: slog.Default
	Clock  func() time.Time // nil: time.Now
	// Leads reports whether this node sends what is due.
	Leads func() bool
	// Calendars takes the answers to invitations; nil: they are only mailed.
	Calendars *groupware.Service
}

// Room is the webmail: its parts, each with the pages of one purpose.
type Room struct {
	*backend
	reader    *reader
	organizer *organizer
	composer  *composer
	outbox    *outbox
	contacts  *contactPages
	settings  *settingsPages
	leads     func() bool
}

// backend is what all parts share: the visitor's own mailboxes and messages, and the frame of a
// page.
type backend struct {
	shell *web.Shell
	store FullStore
	log   *slog.Logger
	now   func() time.Time
	page  *template.Template

	calendars *groupware.Service
}

// reader lists, searches and shows messages.
type reader struct {
	*backend
	threads *threading.Index
	clean   *sanitize.Cleaner
	pdf     *pdf.Renderer

	unzipping chan struct{} // a place for each office file that is being previewed
}

// organizer flags, moves and deletes the messages that were chosen in a list.
type organizer struct {
	*backend
	reader *reader
}

// composer writes drafts and replies, and puts them into the outbox.
type composer struct {
	*backend
	sender Sender
	book   *contactPages
	reader *reader
}

// outbox sends the drafts that are due.
type outbox struct {
	*backend
	sender Sender
	tried  map[int64]attempts // by this node, of the messages that are still due
}

// contactPages show and change the address book.
type contactPages struct {
	*backend
	books *books
}

// settingsPages show and change an account's settings, and import and export its mail.
type settingsPages struct {
	*backend
	mover   Mover
	maxMbox int64 // MaxMbox
}

// assemble puts the parts together.
func assemble(cfg Config) *Room {
	b := &backend{shell: cfg.Shell, store: fullStore(cfg.Store), log: cfg.Logger, now: cfg.Clock,
		calendars: cfg.Calendars}
	if b.log == nil {
		b.log = slog.Default()
	}
	if b.now == nil {
		b.now = time.Now
	}
	m := &Room{backend: b, leads: cfg.Leads}
	m.reader = &reader{backend: b, threads: threading.New(cfg.Store), clean: sanitize.NewCleaner(),
		pdf: pdf.NewRenderer(), unzipping: make(chan struct{}, maxUnzipping)}
	m.organizer = &organizer{backend: b, reader: m.reader}
	m.contacts = &contactPages{backend: b, books: newBooks(cfg.Store)}
	m.composer = &composer{backend: b, sender: cfg.Sender, book: m.contacts, reader: m.reader}
	m.outbox = &outbox{backend: b, sender: cfg.Sender}
	m.settings = &settingsPages{backend: b, mover: cfg.Mover, maxMbox: MaxMbox}
	return m
}

// New mounts the webmail on its shell.
func New(cfg Config) (*Room, error) {
	m := assemble(cfg)
	if err := m.shell.AddAssets(assets, "assets"); err != nil {
		return nil, err
	}
	m.page = m.shell.LazyPage(templates, "templates/*.html")
	m.mount()
	m.settings.mountMoving()
	m.shell.AddNav(web.NavItem{Path: "/mail", Label: "mail.title", Role: web.User, First: true})
	return m, nil
}

// mount gives each page its address.
func (m *Room) mount() {
	user := web.Access{Role: web.User}
	upload := web.Access{Role: web.User, Body: MaxUpload, Time: UploadTime}
	for pattern, h := range map[string]web.Handler{
		"GET /mail":                             m.start,
		"GET /mail/b/{mailbox}":                 m.reader.list,
		"GET /mail/b/{mailbox}/{uid}":           m.reader.read,
		"GET /mail/search":                      m.reader.search,
		"GET /mail/search/{mailbox}/{uid}":      m.reader.read,
		"POST /mail/act":                        m.organizer.act,
		"GET /mail/m/{mailbox}/{uid}/html/{at}": m.reader.html,
		"GET /mail/m/{mailbox}/{uid}/source":    m.reader.source,
		"POST /mail/unsubscribe":                m.composer.unsubscribe,
		"POST /mail/invitation":                 m.composer.answerInvitation,
		"POST /mail/invitation/undo":            m.composer.undoAnswer,
		"POST /mail/team":                       m.organizer.collaborate,
		"POST /mail/receipt":                    m.composer.answerReceipt,
		"GET /mail/compose":                     m.composer.compose,
		"POST /mail/outbox/{id}/recall":         m.composer.recall,
		"GET /mail/contacts":                    m.contacts.contactsShown,
		"GET /mail/contacts.vcf":                m.contacts.exportContacts,
		"GET /mail/contacts/match":              m.contacts.complete,
		"GET /mail/settings":                    m.settings.settings,
		"GET /mail/settings/{tab}":              m.settings.settings,
		"POST /mail/settings/{tab}":             m.settings.change,
	} {
		m.shell.Mount(pattern, user, h)
	}
	files := web.Access{Role: web.User, Time: DownloadTime}
	m.shell.Mount("GET /mail/m/{mailbox}/{uid}/part/{at}", files, m.reader.part)
	m.shell.Mount("GET /mail/m/{mailbox}/{uid}/files.zip", files, m.reader.files)
	m.shell.Mount("GET /mail/m/{mailbox}/{uid}/raw", files, m.reader.raw)
	m.shell.Mount("POST /mail/compose", upload, m.composer.write)
	m.shell.Mount("POST /mail/share", upload, m.composer.receiveShare)
	slow := web.Access{Role: web.User, Time: UploadTime}
	m.shell.Mount("GET /mail/m/{mailbox}/{uid}/preview/{at}", slow, m.reader.preview)
	m.shell.Mount("POST /mail/rules/apply", slow, m.settings.applyRules)
	book := web.Access{Role: web.User, Body: MaxVCards, Time: UploadTime}
	m.shell.Mount("POST /mail/contacts", book, m.contacts.changeContacts)
	m.shell.Mount("POST /mail/tidy", web.Access{Role: web.User, Body: MaxPaste}, m.composer.tidied)
	m.shell.MountEvents("/mail/events", user, m.watch, m.tell)
}

// start leads to INBOX.
func (m *backend) start(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
	boxes, err := m.store.Mailboxes(r.Context(), v.Account.ID)
	if err != nil {
		return err
	}
	for _, b := range boxes {
		if b.Name == storage.Inbox {
			http.Redirect(w, r, boxPath(b.ID), http.StatusSeeOther)
			return nil
		}
	}
	return web.ErrNotFound
}
