package storage

import (
	"log/slog"
	"sync"
	"time"

	"trivet/internal/mailindex"
	"trivet/storage/app"
	"trivet/storage/archive"
	"trivet/storage/cluster"
	"trivet/storage/collection"
	"trivet/storage/directory"
	"trivet/storage/engine"
	"trivet/storage/erasure"
	"trivet/storage/identity"
	"trivet/storage/journal"
	"trivet/storage/mailbox"
	"trivet/storage/push"
	"trivet/storage/queue"
	"trivet/storage/report"
	"trivet/storage/site"
	"trivet/storage/spam"
	"trivet/storage/sql"
	"trivet/storage/webmail"
)

// Config is what a [Store] needs to know.
type Config struct {
	Dir    string       // the node's data directory; DATA/state and DATA/local are used
	Logger *slog.Logger // nil: nothing is logged
	Node   string       // the name of this node, for the audit log

	// Readers bounds the read-only connections to each file; 0: 16.
	Readers int
	// PackBytes is the size at which a pack is sealed; 0: [DefaultPackBytes].
	PackBytes int64
	// RosterBytes is how much memory the mailboxes take that somebody has open; 0:
	// [DefaultRosterBytes].
	RosterBytes int64
	// ContentBytes is how much memory the envelopes and structures take that were read lately; 0:
	// [DefaultContentBytes].
	ContentBytes int64
	// ExpungedKept is how many expunged UIDs are remembered of each mailbox; 0:
	// [DefaultExpungedKept].
	ExpungedKept int
	// SearchSettle is how long a new message may wait before it is in the search index; 0:
	// search.DefaultSettle.
	SearchSettle time.Duration
	// SQLObserver is told of SQL statements; nil: nobody is.
	SQLObserver SQLObserver
	// Rebuilds opens a damaged state as well: other nodes have it, see [Machine.Damaged].
	Rebuilds bool
	// Failpoint is called at each of [Sites]; what it returns becomes that step's error. nil: no
	// faults.
	Failpoint func(site string) error
	// SQL bounds what a client of the users' databases can cost; zero fields are the defaults.
	SQL SQLLimits
	// Short reports whether the disk is short of room, so that what is free in the files is given
	// back to it; nil: it never is.
	Short func() bool
	// Now is the clock; nil: time.Now.
	Now func() time.Time
	// Uptime is how much time has passed since some moment, whatever the clock was set to
	// meanwhile; nil: since Open.
	Uptime func() time.Duration
}

// Store is the replicated state as the rest of the node uses it: the methods of [Core] and of all
// parts. They may be called from any goroutine. Errors are of type [*Error].
type Store struct {
	Core
	*clusterStore
	*journalStore
	*directoryStore
	*logins
	*pushStore
	*reportStore
	*mailboxStore
	*spamStore
	*queueStore
	*sqlStore
	*webmailStore
	Sites *site.Store
	Apps  *app.Store

	// Collections are calendars and address books. Users reach them through package groupware.
	Collections *collection.Store
	People      *directory.People
	Lists       directory.Lists
	Identities  *identity.Store
	Archive     *archive.Store
	Erasures    *erasure.Store
	// MailIndex lists mail across mailboxes. It is for Trivet's own packages, and may change.
	MailIndex   *mailindex.Index
	Revocations *directory.Revocations
}

// Embedded types need names that differ.
type (
	clusterStore   = cluster.Store
	journalStore   = journal.Store
	directoryStore = directory.Store
	logins         = directory.Logins
	pushStore      = push.Store
	reportStore    = report.Store
	mailboxStore   = mailbox.Store
	spamStore      = spam.Store
	queueStore     = queue.Store
	sqlStore       = sql.Store
	webmailStore   = webmail.Store
)

// assemble is the list of parts. Their triggers run in this order, and those may take ids: a new
// part goes to the end.
func assemble(e *engine.Engine, cfg Config) *Store {
	s := &Store{Core: e}
	s.clusterStore = cluster.New(e)
	s.journalStore = journal.New(e)
	s.directoryStore = directory.New(e)
	s.logins = directory.NewLogins(s.directoryStore)
	s.reportStore = report.New(e)
	s.mailboxStore = mailbox.New(e, mailbox.Config{
		CacheBytes: cfg.RosterBytes, ContentBytes: cfg.ContentBytes,
		ExpungedKept: cfg.ExpungedKept, SearchSettle: cfg.SearchSettle,
	})
	s.MailIndex = mailindex.New(e)
	s.spamStore = spam.New(e)
	s.queueStore = queue.New(e, s.mailboxStore)
	s.Collections = collection.New(e, s.queueStore)
	s.sqlStore = sql.New(e, sql.Config{
		Limits: cfg.SQL, Observer: cfg.SQLObserver,
		Directory: s.directoryStore, Mailboxes: s.mailboxStore, Spam: s.spamStore,
		Collections: s.Collections, MailIndex: s.MailIndex,
		Journal: s.journalStore, Node: cfg.Node,
	})
	s.Sites = site.New(e)
	s.Apps = app.New(e)
	s.pushStore = push.New(e)
	s.People = directory.NewPeople(s.directoryStore)
	s.Lists = directory.NewLists(s.directoryStore)
	s.Identities = identity.New(e)
	s.Archive = archive.New(e, s.mailboxStore)
	s.Erasures = erasure.New(e, s.mailboxStore)
	s.webmailStore = webmail.New(e)
	s.Revocations = directory.NewRevocations(e, sql.CatalogueChanged, site.Changed) // stays last
	return s
}

// Open opens the state in cfg.Dir, making it if there is none.
func Open(cfg Config) (*Store, error) {
	e := engine.New(engine.Config{
		Dir: cfg.Dir, Logger: cfg.Logger, Readers: cfg.Readers, PackBytes: cfg.PackBytes,
		Rebuilds: cfg.Rebuilds, Failpoint: cfg.Failpoint, Short: cfg.Short,
		Now: cfg.Now, Uptime: cfg.Uptime,
	})
	s := assemble(e, cfg)
	if err := e.Open(); err != nil {
		return nil, err
	}
	return s, nil
}

// declared is an engine that is never opened: it knows what the parts declare.
var declared = sync.OnceValue(func() *engine.Engine {
	e := engine.New(engine.Config{})
	assemble(e, Config{})
	return e
})

// Sites names the points of the state where a fault can be injected.
func Sites() []string { return declared().Sites() }

// FreesRoom reports whether a command is one that a node accepts although its disk is full: in the
// end it frees room.
func FreesRoom(command []byte) bool { return declared().FreesRoom(command) }
