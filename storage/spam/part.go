package spam

import (
	"context"

	"trivet/internal/base/memo"
	"trivet/internal/mail/envelope"
	"trivet/storage/directory"
	"trivet/storage/engine"
)

const (
	filterChanged  engine.Topic = "spam filter" // policies, lessons, models
	choicesChanged engine.Topic = "spam choices"
	bansChanged    engine.Topic = "bans"
	sendersChanged engine.Topic = "known senders"
	closeChanged   engine.Topic = "close senders" // released, or written to
	reputeChanged  engine.Topic = "reputations"
)

// Store gives access to the spam filter's data and the sender records.
type Store struct {
	engine *engine.Engine

	filter, choices, bans, senders, close, repute *engine.Generation

	known       memo.Cache[KnownSender, SenderKnown]
	reputations memo.Cache[ReputationCount, *counted]

	policies spamPolicies
	banned   bans
}

// New registers the package's schema, tables, commands and triggers with e, and returns its Store.
func New(e *engine.Engine) *Store {
	s := &Store{
		engine:  e,
		filter:  e.Follow(filterChanged, directory.Changed, engine.LevelChanged),
		choices: e.Follow(choicesChanged, directory.Changed, engine.SettingsChanged),
		bans:    e.Follow(bansChanged),
		senders: e.Follow(sendersChanged, directory.Changed),
		close:   e.Follow(closeChanged, directory.Changed),
		repute:  e.Follow(reputeChanged, directory.Changed),
	}
	e.Register(engine.Part{
		Schema:   schema,
		Tables:   tables,
		Commands: commands,
		Triggers: []engine.Trigger{
			engine.On(learnMove), engine.On(learnFlags), engine.On(relearnSpam),
			engine.On(dropVerdicts), engine.On(removeAccount), engine.On(removeDomain),
			engine.On(eraseAddress), engine.On(dropOrphanedShares),
		},
		Housekeep: s.housekeep,
	})
	return s
}

func (s *Store) housekeep(ctx context.Context, clockTrusted bool) error {
	if !clockTrusted {
		return nil
	}
	if err := s.pruneBans(ctx); err != nil {
		return err
	}
	return s.dropExpiredCopies(ctx)
}

func removeAccount(t *engine.Tx, a directory.AccountRemoved) error {
	if err := dropModel(t, a.ID); err != nil {
		return err
	}
	if err := dropSpamPolicy(t, a.Address); err != nil {
		return err
	}
	if t.Level >= personalLevel {
		if _, err := t.DB.Exec("DELETE FROM spam_share WHERE account_id = ?", a.ID); err != nil {
			return err
		}
	}
	return dropCopiesOf(t, a.ID)
}

// dropOrphanedShares deletes the training quotas that earlier releases left behind for deleted
// accounts.
func dropOrphanedShares(t *engine.Tx, raised engine.LevelRaised) error {
	if raised.Level != personalLevel {
		return nil
	}
	_, err := t.DB.Exec(`DELETE FROM spam_share
		WHERE account_id <> 0 AND account_id NOT IN (SELECT id FROM account)`)
	return err
}

func eraseAddress(t *engine.Tx, e directory.Erased) error {
	return t.ExecAll([]string{
		"DELETE FROM spam_verdict WHERE account_id = ?1",
		"DELETE FROM spam_reason WHERE account_id = ?1",
		"DELETE FROM greylist WHERE ?2 IN (lower(sender), lower(recipient))",
		"DELETE FROM reputation WHERE name = ?2 OR kind GLOB '*@' || ?1",
		"DELETE FROM known_sender WHERE address = ?2",
	}, e.Account, e.Address)
}

func removeDomain(t *engine.Tx, d directory.DomainRemoved) error {
	return dropSpamPolicy(t, d.Name)
}

// commands lists the package's log commands with their numbers.
var commands engine.Commands

var kindAddBan = engine.Declare(&commands, 107, applyAddBan).Since(2).Changing(bansChanged)
var kindLiftBan = engine.Declare(&commands, 108, applyLiftBan).Since(2).Changing(bansChanged)
var kindPruneBans = engine.Declare(&commands, 109, applyPruneBans).
	Since(2).Changing(bansChanged).Freeing()
var kindRememberLogins = engine.Declare(&commands, 110, applyRememberLogins).Since(2)
var kindSetSpamPolicy = engine.Declare(&commands, 112, applySetSpamPolicy).
	Since(3).Changing(filterChanged)
var kindAddLessons = engine.Declare(&commands, 113, applyAddLessons).
	Since(3).Changing(filterChanged)
var kindTrain = engine.Declare(&commands, 114, applyTrain).Since(3).Changing(filterChanged)
var kindForgetSpamModel = engine.Declare(&commands, 115, applyForgetSpamModel).
	Since(3).Changing(filterChanged).Freeing()
var kindGreylist = engine.Declare(&commands, 120, applyGreylist).Since(3)
var kindCountReputation = engine.Declare(&commands, 121, applyCountReputation).Since(3)
var kindRememberSenders = engine.Declare(&commands, 122, applyRememberSenders).Since(3)
var kindKeepCopy = engine.Declare(&commands, 123, applyKeepCopy).Since(3, envelope.ChallengeLevel)
var kindDropCopies = engine.Declare(&commands, 125, applyDropCopies).Since(3).Freeing()
var kindSetSpamChoice = engine.Declare(&commands, 126, applySetSpamChoice).
	Since(3).Changing(choicesChanged)
var kindForgetEdge = engine.Declare(&commands, 127, applyForgetEdge).
	Since(3).Changing(reputeChanged).Freeing()
var kindSetSenderPolicy = engine.Declare(&commands, 187, applySetSenderPolicy).Since(2)
