package directory

import (
	"trivet/internal/base/memo"
	"trivet/internal/storage/removal"
	"trivet/storage/engine"
)

// Topics of the directory.
const (
	Changed        engine.Topic = "directory" // domains, accounts, addresses, passwords
	FactorsChanged engine.Topic = "second factors"
)

// Events for packages that store data about an account or a domain.
type (
	// AccountCreated is emitted after an account is created.
	AccountCreated struct {
		ID      int64
		Service bool
	}
	// AccountRemoved is emitted before an account and its [engine.Table.OfAccount] rows are
	// deleted.
	AccountRemoved struct {
		ID      int64
		Address string
	}
	// DisabledSet is emitted after an account is disabled or enabled, even if it was so already.
	DisabledSet struct{ ID int64 }
	// LoginReset is emitted when an account's earlier logins no longer show that they were its
	// owner's: it gets a new password or its first second factor, or all its factors are removed.
	LoginReset struct{ ID int64 }
	// RoleChanged is emitted after an account has become an administrator or an auditor, or has ceased to be one.
	RoleChanged struct {
		ID      int64
		Removed bool
	}
	// DomainRemoved is emitted before a domain is deleted.
	DomainRemoved struct{ Name string }
)

// Store reads and changes the directory.
type Store struct {
	engine     *engine.Engine
	generation *engine.Generation

	resolved memo.Cache[string, Recipient]
	signing  memo.Cache[string, []DKIMKey] // parsing an RSA key costs more than signing
	cram     memo.Cache[struct{}, []CRAMHolder]

	hashHolders memo.Cache[struct{}, []string]
}

// New registers the directory's schema and commands with e and returns the Store.
func New(e *engine.Engine) *Store {
	s := &Store{
		engine:     e,
		generation: e.Follow(Changed),
	}
	removal.Register(e)
	e.Register(engine.Part{
		Schema:   schema,
		Tables:   tables,
		Commands: commands,
		Triggers: []engine.Trigger{engine.On(endLogins), engine.On(renameInRemoved),
			engine.On(eraseFromRemoved), engine.On(prepareRestore), engine.On(unlistOlderDomains), engine.On(noteMaskUsed)},
	})
	return s
}

// Logins manages the web sessions and second factors of a directory's accounts.
type Logins struct {
	engine    *engine.Engine
	directory *Store
}

// NewLogins returns the Logins of a directory.
func NewLogins(s *Store) *Logins { return &Logins{s.engine, s} }

// commands holds this package's log commands and their numbers.
var commands engine.Commands

var kindCreateDomain = engine.Declare(&commands, 1, applyCreateDomain).Since(1).Changing(Changed)
var kindRemoveDomain = engine.Declare(&commands, 2, applyRemoveDomain).
	Since(1).Changing(Changed).Freeing()
var kindCreateAccount = engine.Declare(&commands, 3, applyCreateAccount).
	Since(1, 3).Changing(Changed)
var kindRemoveAccount = engine.Declare(&commands, 4, applyRemoveAccount).
	Since(1).Changing(Changed).Freeing()
var kindSetPassword = engine.Declare(&commands, 5, applySetPassword).Since(1, 2, CRAMNetworksLevel).Changing(Changed)
var kindSetDisabled = engine.Declare(&commands, 6, applySetDisabled).
	Since(1).Changing(Changed).Freeing()
var kindSetQuota = engine.Declare(&commands, 7, applySetQuota).
	Since(1, 2).Changing(Changed).Freeing()
var kindCreateAlias = engine.Declare(&commands, 8, applyCreateAlias).Since(1, 5).Changing(Changed)
var kindRemoveAlias = engine.Declare(&commands, 9, applyRemoveAlias).
	Since(1).Changing(Changed).Freeing()
var kindAddAppPassword = engine.Declare(&commands, 96, applyAddAppPassword).
	Since(2).Changing(Changed)
var kindRemoveAppPassword = engine.Declare(&commands, 97, applyRemoveAppPassword).
	Since(2).Changing(Changed)
var kindAddDKIMKey = engine.Declare(&commands, 98, applyAddDKIMKey).Since(2).Changing(Changed)
var kindActivateDKIMKey = engine.Declare(&commands, 99, applyActivateDKIMKey).
	Since(2).Changing(Changed)
var kindRemoveDKIMKey = engine.Declare(&commands, 100, applyRemoveDKIMKey).
	Since(2).Changing(Changed)
var kindSetGroup = engine.Declare(&commands, 101, applySetGroup).Since(2).Changing(Changed)
var kindRemoveGroup = engine.Declare(&commands, 102, applyRemoveGroup).
	Since(2).Changing(Changed).Freeing()
var kindSetDomainPolicy = engine.Declare(&commands, 103, applySetDomainPolicy).
	Since(2).Changing(Changed)
var kindSetForward = engine.Declare(&commands, 104, applySetForward).Since(2, localOnlyLevel).Changing(Changed)
var kindSetVacation = engine.Declare(&commands, 105, applySetVacation).Since(2).Changing(Changed)
var kindRenameAccount = engine.Declare(&commands, 400, applyRenameAccount).
	Since(6).Changing(Changed)
var kindRenameDomain = engine.Declare(&commands, 401, applyRenameDomain).Since(6).Changing(Changed)
var kindProvision = engine.Declare(&commands, 402, applyProvision).Since(6, importedPasswordLevel).Changing(Changed)
var kindCreateWebSession = engine.Declare(&commands, 160, applyCreateWebSession).Since(2, 12).Freeing()
var kindTouchWebSession = engine.Declare(&commands, 161, applyTouchWebSession).Since(2).Freeing()
var kindEndWebSessions = engine.Declare(&commands, 162, applyEndWebSessions).Since(2).Freeing()
var kindSetFactor = engine.Declare(&commands, 170, applySetFactor).Since(3).Changing(FactorsChanged)
var kindUseFactor = engine.Declare(&commands, 171, applyUseFactor).Since(3).Freeing()
var kindPending = engine.Declare(&commands, 172, applyPending).Since(3).Freeing()
var kindSetDomainAdministrator = engine.Declare(&commands, 173, applySetDomainAdministrator).
	Since(3)
var kindLeaveGroup = engine.Declare(&commands, 232, applyLeaveGroup).
	Since(5).Changing(Changed).Freeing()
var kindSetDevice = engine.Declare(&commands, 250, applySetDevice).Since(5)
var kindSetSecondary = engine.Declare(&commands, 251, applySetSecondary).Since(5)
var kindSetDirectory = engine.Declare(&commands, 465, applySetDirectory).Since(directoryLevel)
