package mail

import (
	"cmp"
	"embed"
	"html/template"
	"log/slog"
	"net/http"
	"strings"
	"time"

	"trivet/groupware"
	"trivet/internal/base/memory"
	"trivet/internal/feature/challenge"
	"trivet/internal/feature/correction"
	service "trivet/internal/mail"
	"trivet/internal/mail/imageproxy"
	"trivet/internal/mail/later"
	"trivet/internal/mail/pdfchild"
	"trivet/storage"
	"trivet/web"
	"trivet/web/mail/sanitize"
)

//go:embed templates
var templates embed.FS

//go:embed assets
var assets embed.FS

// Limits of the webmail.
const (
	PageSize      = 50                    // threads on a page
	MaxText       = 512 << 10             // bytes of a message's text that are shown
	MaxHTML       = sanitize.MaxHTML      // bytes of a message's HTML that are shown
	MaxInline     = sanitize.MaxInline    // bytes of the images within that HTML
	MaxUpload     = 36 << 20              // bytes of one request that saves a draft
	MaxPaste      = 4 << 20               // bytes of pasted HTML
	UploadTime    = 10 * time.Minute      // time limit for receiving an upload
	DownloadTime  = time.Hour             // time limit for sending a message's files
	MaxThread     = 100                   // messages of a thread that are shown: the opened one and the newest
	MaxSelected   = 5000                  // messages in one action or search
	UndoTime      = 10 * time.Second      // delay before a message is sent, during which it can be recalled
	MaxRecipients = service.MaxRecipients // per message
)

// Config holds the dependencies of a [Room].
type Config struct {
	Shell   *web.Shell
	Store   Store
	Replies AutoReplies
	Service *service.Service // on the same store
	Mover   Mover
	Logger  *slog.Logger     // nil: slog.Default
	Clock   func() time.Time // nil: time.Now
	// Scheduled lists and cancels the mail that waits to be sent.
	Scheduled *later.Service
	// Corrections undoes what a move into or out of Junk has taught.
	Corrections *correction.Service
	// Calendars records the answers to invitations. If it is nil, they are only mailed.
	Calendars *groupware.Service
	// Images fetches remote images. If it is nil, the webmail creates a proxy for a single node.
	Images *imageproxy.Proxy
	Memory *memory.Budget // nil: no limit
	// Challenged lists and releases challenged mail. If it is nil, that has no page.
	Challenged *challenge.Service
}

// Room is the webmail. Pages that need more than the backend belong to one of its parts.
type Room struct {
	*backend
	reader   *reader
	composer *composer
	settings *settingsPages
}

// backend holds the dependencies that all parts share.
type backend struct {
	shell      *web.Shell
	mail       *service.Service
	store      Store
	calendars  *groupware.Service
	later      *later.Service
	senders    *correction.Service
	challenged *challenge.Service // may be nil
	budget     *memory.Budget
	log        *slog.Logger
	now        func() time.Time
	page       *template.Template
}

// user returns the mail service as the visitor sees it.
func (m *backend) user(v *web.Visit) *service.User { return m.mail.For(v.Account) }

// reader lists, searches and shows messages.
type reader struct {
	*backend
	clean     *sanitize.Cleaner
	images    *imageproxy.Proxy
	pdf       *pdfchild.Renderer
	unzipping chan struct{} // a semaphore for previews of office files
}

// composer edits and sends drafts and replies.
type composer struct {
	*backend
	reader *reader
}

// settingsPages shows and changes an account's settings, and imports and exports its mail.
type settingsPages struct {
	*backend
	replies AutoReplies
	mover   Mover
	maxMbox int64 // MaxMbox, except in tests
}

func newRoom(cfg Config) *Room {
	b := &backend{shell: cfg.Shell, mail: cfg.Service, store: cfg.Store, budget: cfg.Memory,
		later: cfg.Scheduled, senders: cfg.Corrections,
		calendars: cfg.Calendars, challenged: cfg.Challenged, log: cmp.Or(cfg.Logger, slog.Default()), now: cfg.Clock}
	if b.now == nil {
		b.now = time.Now
	}
	r := &reader{backend: b, clean: sanitize.NewCleaner(), pdf: pdfchild.NewRenderer(),
		unzipping: make(chan struct{}, maxUnzipping), images: cfg.Images}
	if r.images == nil {
		r.images = localImageProxy(b.now)
	}

	return &Room{
		backend:  b,
		reader:   r,
		composer: &composer{b, r},
		settings: &settingsPages{backend: b, replies: cfg.Replies, mover: cfg.Mover, maxMbox: MaxMbox},
	}
}

// New mounts the webmail on its shell.
func New(cfg Config) (*Room, error) {
	m := newRoom(cfg)
	if err := m.shell.AddAssets(assets, "assets"); err != nil {
		return nil, err
	}
	m.page = m.shell.LazyPage(templates, "templates/*.html")
	m.mountPages()
	m.mountTransfers()
	m.shell.Mount("GET "+imageproxy.Path+"{token}", web.Access{}, m.reader.serveImage)
	m.shell.MountEvents("/mail/events", web.Access{Role: web.User}, m.watch, m.eventSender)
	m.shell.AddNav(web.NavItem{Path: "/mail", Label: "mail.title", Role: web.User, First: true})
	m.addSettings()
	m.shell.AddSearch(m.searchSource())
	return m, nil
}

const changeSettings = "POST /mail/settings/{tab}"

// mountPages mounts the routes that have the default limits on size and time.
func (m *Room) mountPages() {
	for pattern, h := range map[string]web.Handler{
		"GET /mail":                             m.redirectToFolder,
		"GET /mail/b/{mailbox}":                 m.reader.showList,
		"GET /mail/b/{mailbox}/{uid}":           m.reader.showConversation,
		"GET /mail/starred":                     m.reader.showList,
		"GET /mail/starred/{mailbox}/{uid}":     m.reader.showConversation,
		"GET /mail/all":                         m.reader.showList,
		"GET /mail/all/{mailbox}/{uid}":         m.reader.showConversation,
		"POST /mail/order":                      m.reader.changeOrder,
		"GET /mail/search":                      m.reader.showList,
		"GET /mail/search/{mailbox}/{uid}":      m.reader.showConversation,
		"GET /mail/m/{mailbox}/{uid}/html/{at}": markingHits(m.reader.serveHTML),
		"GET /mail/m/{mailbox}/{uid}/source":    m.reader.showSource,
		"POST /mail/act":                        m.act,
		"POST /mail/team":                       m.collaborate,
		"POST /mail/unsubscribe":                m.composer.unsubscribe,
		"POST /mail/invitation":                 m.composer.answerInvitation,
		"POST /mail/invitation/apply":           m.composer.applyInvitation,
		"POST /mail/invitation/undo":            m.composer.undoAnswer,
		"POST /mail/receipt":                    m.composer.answerReceipt,
		"GET /mail/compose":                     m.composer.compose,
		"GET /mail/compose/sent":                m.composer.confirmSent,
		"POST /mail/compose/restore":            m.composer.restore,
		"GET /mail/m/{mailbox}/{uid}/quotation": m.composer.serveQuotation,
		"POST /mail/outbox/{id}/recall":         m.composer.recall,
		"GET /mail/challenged":                  m.listChallenged,
		"POST /mail/challenged/{id}/release":    m.releaseChallenged,
		"POST /mail/challenged/{id}/dismiss":    m.dismissChallenged,
		"GET /mail/scheduled":                   m.composer.listScheduled,
		"POST /mail/scheduled/{id}/cancel":      m.composer.cancelScheduled,
		"GET /mail/contacts":                    m.listContacts,
		"GET /mail/contacts.vcf":                m.exportContacts,
		"GET /mail/contacts/match":              m.complete,
		"GET /mail/settings":                    m.settings.settings,
		"GET /mail/settings/{tab}":              m.settings.settings,
		changeSettings:                          m.settings.change,
		"POST /mail/import/stop":                m.settings.stopImport,
	} {
		m.mount(pattern, 0, 0, h)
	}
}

// mountTransfers mounts the routes that take more bytes or time.
func (m *Room) mountTransfers() {
	m.mount("GET /mail/m/{mailbox}/{uid}/part/{at}", 0, DownloadTime, m.reader.servePart)
	m.mount("GET /mail/m/{mailbox}/{uid}/files.zip", 0, DownloadTime, m.reader.serveZIP)
	m.mount("GET /mail/m/{mailbox}/{uid}/raw", 0, DownloadTime, m.reader.serveRaw)
	m.mount("GET /mail/m/{mailbox}/{uid}/preview/{at}", 0, UploadTime, m.reader.preview)
	m.mount("POST /mail/compose", MaxUpload, UploadTime, m.composer.handleForm)
	m.mount("POST /mail/share", MaxUpload, UploadTime, m.composer.receiveShare)
	m.mount("POST /mail/recipients", 3*maxHeader, 0, m.composer.splitRecipients)
	m.mount("POST /mail/tidy", MaxPaste, memory.RequestTime, m.composer.tidy)
	m.mount("POST /mail/rules/apply", 0, UploadTime, m.settings.applyRules)
	m.mount("POST /mail/contacts", MaxVCards, UploadTime, m.changeContacts)
	m.mount("POST /mail/import/server", 0, time.Minute, m.settings.importServer)
	m.mount("POST /mail/import/file", MaxMbox+web.DefaultBody, MboxTime, m.settings.importFile)
	m.mount("GET /mail/export/{mailbox}", 0, ExportTime, m.settings.export)
}

// mount mounts a route for users, and translates its errors. A limit of 0 is the shell's default.
func (m *Room) mount(pattern string, maxBody int64, timeout time.Duration, h web.Handler) {
	if strings.HasPrefix(pattern, "GET ") {
		timeout = max(timeout, memory.RequestTime)
	}
	edits := pattern == changeSettings
	m.shell.Mount(pattern, web.Access{Role: web.User, Body: maxBody, Time: timeout, Edits: edits},
		func(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
			return translate(m.withinBudget(w, r, v, cmp.Or(maxBody, web.DefaultBody), h))
		})
}

// redirectToFolder opens the inbox, or the folder that a shortcut asks for.
func (m *backend) redirectToFolder(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
	all, err := m.user(v).Mailboxes(r.Context())
	if err != nil {
		return err
	}
	id := all.ByUse(v.Account.ID, service.UseInbox).ID
	uses := map[string]storage.SpecialUse{"sent": storage.UseSent, "drafts": storage.UseDrafts}
	if use, named := uses[r.URL.Query().Get("folder")]; named {
		id = cmp.Or(all.ByUse(v.Account.ID, use).ID, id)
	}
	return redirect(w, r, folderPath(id))
}
