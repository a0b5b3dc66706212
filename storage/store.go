package storage

import (
	"log/slog"
	"sync"
	"time"

	assistantstate "trivet/internal/feature/assistant/state"
	challengestate "trivet/internal/feature/challenge/state"
	correctionstate "trivet/internal/feature/correction/state"
	fetchstate "trivet/internal/feature/fetch/state"
	gatestate "trivet/internal/feature/gate/state"
	"trivet/internal/feature/imported"
	invitationstate "trivet/internal/feature/invitation/state"
	"trivet/internal/feature/level"
	"trivet/internal/feature/mirror"
	schedulestate "trivet/internal/feature/querymail/state"
	sqlmailstate "trivet/internal/feature/sqlmail/state"
	hookstate "trivet/internal/feature/webhook/state"
	"trivet/internal/mail/mailindex"
	"trivet/internal/mail/sieve/scripts"
	"trivet/internal/mail/submissions"
	"trivet/internal/protocol/jmap/jmappush/subscription"
	"trivet/internal/protocol/jmap/upload"
	"trivet/internal/storage/removal"
	"trivet/internal/storage/tier"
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

// Config configures a [Store].
type Config struct {
	Dir    string       // the node's data directory; DATA/state and DATA/local are used
	Logger *slog.Logger // nil: nothing is logged
	Node   string       // the name of this node, for the audit log

	// Readers bounds the read-only connections to each file; 0: 16.
	Readers int
	// PackBytes is the size at which a pack is sealed; 0: [DefaultPackBytes].
	PackBytes int64
	// RosterBytes limits the memory for mailbox caches; 0 means [DefaultRosterBytes].
	RosterBytes int64
	// ContentBytes limits the memory for cached envelopes and MIME structures; 0 means
	// [DefaultContentBytes].
	ContentBytes int64
	// ExpungedKept is how many expunged UIDs are remembered of each mailbox; 0:
	// [DefaultExpungedKept].
	ExpungedKept int
	// SearchSettle is how long a new message may wait before it is in the search index; 0:
	// search.DefaultSettle.
	SearchSettle time.Duration
	// SQLObserver, if set, is notified of SQL statements.
	SQLObserver SQLObserver
	// Rebuilds lets Open accept a damaged state because other nodes can replace it; see
	// [Machine.Damaged].
	Rebuilds bool
	// Failpoint, if set, is called at each of [Sites]. An error that it returns fails that step.
	Failpoint func(site string) error
	// SQL limits the resources of clients of the users' databases. Zero fields use the defaults.
	SQL SQLLimits
	// Short, if set, reports whether disk space is low. Free pages are then returned to the file
	// system.
	Short func() bool
	// Filling, if set, reports whether the disk is nearly full. Deleted mail then returns its space.
	Filling func() bool
	// Now is the clock; nil: time.Now.
	Now func() time.Time
	// Uptime returns monotonic elapsed time. It defaults to the time since Open.
	Uptime func() time.Duration
	// MayExpire reports whether data may be deleted because of its age; nil: always.
	MayExpire func() bool
}

// Store is the node's interface to the replicated state, with the methods of [Core] and of all
// parts. It is safe for concurrent use. Errors are of type [*Error].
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
	// MailIndex lists mail across mailboxes.
	MailIndex   *mailindex.Index
	Revocations *directory.Revocations
	// Fetching holds the accounts that mail is fetched from.
	Fetching *fetchstate.Store
	// Webhooks and Schedules hold webhooks and scheduled queries, likewise.
	Webhooks  *hookstate.Store
	Schedules *schedulestate.Store
	// Uploads holds the files that JMAP clients upload.
	Uploads *upload.Store
	// Submissions records what JMAP clients send.
	Submissions *submissions.Store
	// SQLMail connects mail and databases.
	SQLMail *sqlmailstate.Store
	// Sieve holds the accounts' Sieve scripts.
	Sieve *scripts.Store
	// JMAPPush holds JMAP's push subscriptions.
	JMAPPush *subscription.Store
	// Removals restores removed accounts, domains and sites.
	Removals *removal.Store
	// Tier keeps the bodies of old mail off the nodes.
	Tier *tier.Store
	// Gate says whether the cluster is a copy or a trial.
	Gate *gatestate.Store
	// Corrections holds the senders that users have allowed or blocked.
	Corrections *correctionstate.Store
	// Levels holds the feature levels of stored programs.
	Levels *level.Store
	// Assistants holds the calls of assistants.
	Assistants *assistantstate.Store
	// PasswordLinks holds invitations, and Masks masked addresses.
	PasswordLinks *invitationstate.Store
	Masks         directory.Masks
	// ImportedPasswords holds other servers' password hashes, and Mirror opens an account for a mirror. Likewise.
	ImportedPasswords directory.ImportedPasswords
	Mirror            func(account int64) mirror.Target
	// Challenged lists and releases challenged mail.
	Challenged *challengestate.Store
	// Imported records what accounts have imported.
	Imported *imported.Store
	// MayExpire reports whether data may be deleted because of its age.
	MayExpire func() bool
}

// These aliases give the embedded types distinct field names.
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

// assemble registers all parts. Triggers run in this order and may allocate IDs, so add a new part
// at the end, before Revocations.
func assemble(e *engine.Engine, cfg Config) *Store {
	s := &Store{Core: e, Gate: gatestate.New(e), MayExpire: e.MayExpire}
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
	s.Sieve = s.Scripts()
	s.Collections = collection.New(e, s.queueStore)
	s.sqlStore = sql.New(e, sql.Config{
		Limits: cfg.SQL, Observer: cfg.SQLObserver, Short: cfg.Short,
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
	s.Webhooks = hookstate.New(e)
	s.Schedules = schedulestate.New(e, s.queueStore)
	s.Fetching = fetchstate.New(e, s.queueStore)
	s.Removals = removal.New(e)
	s.Tier = tier.New(e, mailbox.Index(s.mailboxStore), cfg.Short)
	s.JMAPPush = subscription.New(e)
	s.Uploads = upload.New(e)
	s.Submissions = submissions.New(e, s.queueStore)
	s.SQLMail = sqlmailstate.New(e, s.queueStore)
	s.Corrections = correctionstate.New(e)
	s.Levels = level.New(e)
	s.Assistants = assistantstate.New(e)
	s.PasswordLinks = invitationstate.New(e)
	s.Masks = directory.NewMasks(s.directoryStore)
	s.ImportedPasswords = directory.NewImportedPasswords(s.directoryStore)
	s.Mirror = mailbox.Mirrors(s.mailboxStore)
	s.Challenged = challengestate.New(e, s.queueStore)
	s.Imported = imported.New(e)
	s.Revocations = directory.NewRevocations(e, sql.CatalogueChanged, site.Changed) // stays last
	return s
}

// Open opens the state in cfg.Dir, making it if there is none.
func Open(cfg Config) (*Store, error) {
	e := engine.New(engine.Config{
		Dir: cfg.Dir, Logger: cfg.Logger, Readers: cfg.Readers, PackBytes: cfg.PackBytes,
		Rebuilds: cfg.Rebuilds, Failpoint: cfg.Failpoint, Short: cfg.Short, Filling: cfg.Filling,
		Now: cfg.Now, Uptime: cfg.Uptime, MayExpire: cfg.MayExpire,
	})
	s := assemble(e, cfg)
	if err := e.Open(); err != nil {
		return nil, err
	}
	return s, nil
}

// declared returns an unopened engine, for inspecting what the parts declare.
var declared = sync.OnceValue(func() *engine.Engine {
	e := engine.New(engine.Config{})
	assemble(e, Config{})
	return e
})

// Sites names the points of the state where a fault can be injected.
func Sites() []string { return declared().Sites() }

// FreesRoom reports whether a node accepts command even when its disk is full, because the command
// helps to free space.
func FreesRoom(command []byte) bool { return declared().FreesRoom(command) }
