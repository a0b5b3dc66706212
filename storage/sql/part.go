package sql

import (
	"context"
	"crypto/sha256"
	"sync"
	"sync/atomic"
	"time"

	"trivet/internal/base/footprint"
	"trivet/internal/base/memo"
	"trivet/internal/mail/mailindex"
	"trivet/internal/pgsql/mailview"
	"trivet/internal/storage/removal"
	"trivet/internal/storage/sqlhook"
	"trivet/internal/storage/summary"
	"trivet/storage/collection"
	"trivet/storage/database"
	"trivet/storage/directory"
	"trivet/storage/engine"
	"trivet/storage/journal"
	"trivet/storage/mailbox"
	"trivet/storage/spam"
)

const (
	catalogueChanged engine.Topic = "catalogue" // databases, grants, tokens
	databasesPurged  engine.Topic = "purged databases"
)

// Config configures a [Store]. The other stores are used by the mail views.
type Config struct {
	Limits   SQLLimits
	Observer SQLObserver // may be nil
	Short    func() bool // reports whether disk space is low; may be nil

	Directory *directory.Store
	Mailboxes *mailbox.Store
	Spam      *spam.Store

	Collections *collection.Store
	MailIndex   *mailindex.Index

	Journal *journal.Store // records the reads of administrators
	Node    string         // the name of this node in those records
}

// Store reads and changes the users' databases. It is safe for concurrent use, except that the SetSQL
// methods must be called before it serves statements. [Store.SetSQLGuards] and [Store.SetSQLBackground]
// may come later.
type Store struct {
	engine    *engine.Engine
	directory *directory.Store
	mailboxes *mailbox.Store
	spam      *spam.Store
	groupware *collection.Store
	mailIndex *mailindex.Index
	journal   *journal.Store
	node      string
	observer  SQLObserver

	joinBytes atomic.Int64 // the memory of the join indexes of the views
	tight     func() bool  // reports whether the node is over its budget of memory
	summaries *summary.Cache

	executor *database.Engine
	mu       sync.Mutex // protects open and uploads
	open     map[int64]*host
	uploads  map[uploadProgress]time.Duration // the uptime at which housekeeping first saw each

	catalogue, behind *engine.Generation
	purges            *engine.Generation
	access            memo.Cache[accessKey, accessResult]
	tokens            memo.Cache[[sha256.Size]byte, knownToken]

	dialects   dialects
	translator Translator
	guards     atomic.Pointer[func(int64) ([]sqlhook.Guard, error)]

	forward    SQLElsewhere
	isFollower func() bool
	holds      holds // of other nodes

	freeBytes func(context.Context) map[string]int64 // may be nil
}

// New registers this package's schema and commands with e and returns the Store.
func New(e *engine.Engine, cfg Config) *Store {
	s := &Store{
		engine:    e,
		directory: cfg.Directory,
		mailboxes: cfg.Mailboxes,
		spam:      cfg.Spam,
		groupware: cfg.Collections,
		mailIndex: cfg.MailIndex,
		journal:   cfg.Journal,
		node:      cfg.Node,
		observer:  cfg.Observer,
		tight:     footprint.Tight,
		// An erasure drops the summaries. A scan that overlaps it may put a block back, which no query can
		// reach.
		summaries: summary.New(e, maxSummaryBytes),
		executor:  database.NewEngine(cfg.Limits, nil),
		open:      map[int64]*host{},
		behind:    e.Follow(engine.BehindChanged),
		purges:    e.Follow(databasesPurged),
		catalogue: e.Follow(catalogueChanged, engine.BehindChanged,
			directory.Changed, directory.FactorsChanged),
	}

	s.executor.SetSpool(e.LocalDir("spool"), cfg.Short)
	s.executor.Checkpoint = e.RequestCheckpoint
	s.executor.Mail = func(sql string, who func() (*mailview.Viewer, error)) []database.Table {
		return joinedViews(s, sql, who)
	}

	e.Register(engine.Part{
		Schema:    schema,
		Tables:    tables,
		Commands:  commands,
		Triggers:  []engine.Trigger{engine.On(eraseDatabases), engine.On(s.eraseSummaries)},
		Housekeep: s.pruneDatabases,
		Run:       s.closeUnused,
		Cache:     s.summaries,
		Sessions:  sessions{s},
	})
	return s
}

// SQLEngine returns the engine that executes statements.
func (s *Store) SQLEngine() *database.Engine { return s.executor }

// From eraseGrantedLevel on, erasure includes the dropped databases that an account owns by a grant.
const eraseGrantedLevel = 7

// eraseDatabases marks an erased account's dropped databases for the next purge. It refuses the
// erasure while the account owns a live database, which may still be in use.
func eraseDatabases(t *engine.Tx, e directory.Erasing) error {
	err := t.RefuseIf(engine.Fail("erase "+e.Address, engine.KindInvalid,
		"it owns databases; drop them first, or hand them over with 'trivet database set NAME --owner ADDRESS'"),
		"SELECT 1 FROM database WHERE owner_id = ? AND dropped = 0", e.Account)
	if err != nil {
		return err
	}

	if t.Level >= eraseGrantedLevel { // databases of removed sites are owned only by a grant
		_, err = t.DB.Exec(`UPDATE database SET owner_id = ?1 WHERE dropped AND owner_id = 0
			AND id IN (SELECT database_id FROM database_grant WHERE privilege = ?2
			GROUP BY 1 HAVING count(*) = 1 AND min(account_id) = ?1)`,
			e.Account, int(database.PrivilegeOwn))
		if err != nil {
			return err
		}
	}

	if err := assignToRemoved(t, e.Account); err != nil {
		return err
	}
	_, err = t.DB.Exec("UPDATE database SET dropped = 1 WHERE owner_id = ?", e.Account)
	return err
}

// assignToRemoved makes a removed account the owner of the dropped databases that only it owned by a
// grant.
func assignToRemoved(t *engine.Tx, account int64) error {
	grants, err := removal.Deleted(t, "database_grant")
	if err != nil {
		return err
	}

	owners := map[int64][]int64{}
	for _, c := range grants {
		id := c.Before.Int("database_id")
		if c.Before.Int("privilege") == int64(database.PrivilegeOwn) {
			owners[id] = append(owners[id], c.Before.Int("account_id"))
		}
	}

	for id, accounts := range owners {
		if len(accounts) == 1 && accounts[0] == account {
			_, err = t.DB.Exec(`UPDATE database SET owner_id = ? WHERE id = ? AND dropped AND owner_id = 0
				AND NOT EXISTS (SELECT 1 FROM database_grant WHERE database_id = id AND privilege = ?)`,
				account, id, int(database.PrivilegeOwn))
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// commands holds this package's log commands and their numbers.
var commands engine.Commands

var kindCreateDatabase = engine.Declare(&commands, 128, applyCreateDatabase).
	Since(2).Changing(catalogueChanged)
var kindDropDatabase = engine.Declare(&commands, 129, applyDropDatabase).
	Since(2).Changing(catalogueChanged).Freeing()
var kindRestoreDatabase = engine.Declare(&commands, 130, applyRestoreDatabase).
	Since(2).Changing(catalogueChanged)
var kindGrantDatabase = engine.Declare(&commands, 131, applyGrantDatabase).
	Since(2).Changing(catalogueChanged)
var kindSetDatabaseQuota = engine.Declare(&commands, 132, applySetDatabaseQuota).
	Since(2).Changing(catalogueChanged)
var kindPurgeDatabases = engine.Declare(&commands, 133, applyPurgeDatabases).
	Since(2).Changing(catalogueChanged, databasesPurged).Freeing()
var kindAddToken = engine.Declare(&commands, 134, applyAddToken).Since(2).Changing(catalogueChanged)
var kindRemoveToken = engine.Declare(&commands, 135, applyRemoveToken).
	Since(2).Changing(catalogueChanged)
var kindSetDatabaseFeed = engine.Declare(&commands, 136, applySetDatabaseFeed).
	Since(3).Changing(catalogueChanged)
var kindChangeDatabase = engine.Declare(&commands, 144, applyChangeDatabase).
	Since(2, 3, 5, 12).FreeingFrom(freeingChange)
var kindPutEffectPart = engine.Declare(&commands, 145, applyPutEffectPart).
	Since(2, 5).FreeingFrom(freeingPart)
var kindDropParts = engine.Declare(&commands, 146, applyDropParts).Since(2).Freeing()
var kindSaveQuery = engine.Declare(&commands, 174, applySaveQuery).Since(3, 6)
var kindRemoveSavedQuery = engine.Declare(&commands, 175, applyRemoveSavedQuery).Since(3)
var kindQuarantineDatabase = engine.Declare(&commands, 230, applyQuarantineDatabase).
	Since(5).Changing(catalogueChanged)
var kindReleaseDatabase = engine.Declare(&commands, 231, applyReleaseDatabase).
	Since(5).Changing(catalogueChanged)
var kindStagePart = engine.Declare(&commands, 810, applyStagePart).Since(12)
var kindDropUpload = engine.Declare(&commands, 811, applyDropUpload).Since(12).Freeing()
var kindStageFreeingPart = engine.Declare(&commands, 812, applyStagePart).Since(12).Freeing()
var kindEraseDatabase = engine.Declare(&commands, 1201, applyEraseDatabase).
	Since(eraseLevel).Changing(catalogueChanged, databasesPurged).Freeing()
