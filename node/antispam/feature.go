package antispam

import (
	"trivet/internal/base/work"
	"trivet/internal/feature"
)

// Feature declares the spam filter.
func (s *Service) Feature() feature.Part {
	return feature.Part{
		Name:       "spam",
		Operations: s.Operations(),
		Reads: []string{
			"check.message", "check.spf", "spam.check", "spam.choices", "spam.dnsbl.check",
			"spam.greylist", "spam.kept", "spam.kept.show",
			"spam.key", "spam.policies", "spam.reputation", "spam.scores",
			"spam.settings.show", "spam.signs", "spam.stats",
		},
		Changes: []string{
			"spam.choice", "spam.digest", "spam.drop", "spam.forget", "spam.learn", "spam.policy",
			"spam.release", "spam.reputation.forget", "spam.settings", "spam.signs.change",
			"spam.teach",
		},
		Once: []string{
			"spam.digest", "spam.drop", "spam.forget", "spam.learn", "spam.release", "spam.reputation.forget",
			"spam.teach",
		},
		Jobs: func() []work.Job {
			return append(s.Senders.backgroundJobs(),
				work.Job{Name: "train the spam filter", Effect: work.Internal, EveryNode: true, Run: work.Func(s.Train)})
		},
		Data: accountData,
		None: feature.Findings,
	}
}

var accountData = feature.Declare(
	feature.Data{
		Kind:      "spam-setting",
		Tables:    "spam_choice spam_policy spam_model",
		Lock:      feature.Harmless,
		Removal:   feature.Undoable,
		Departure: feature.Stays,
		List: feature.Select(`SELECT 'challenges' FROM spam_choice WHERE account_id = ?1 AND challenge
			UNION SELECT 'digest' FROM spam_choice WHERE account_id = ?1 AND digest
			UNION SELECT 'policy' FROM spam_policy JOIN account a ON a.address = scope WHERE a.id = ?1
			UNION SELECT 'known senders' FROM known_sender WHERE account_id = ?1
			UNION SELECT 'training' FROM spam_model WHERE account_id = ?1`),
		Restore: feature.Omit("see 'trivet spam'"),
	},
	feature.Records(`spam_verdict spam_reason known_sender kept_copy_account spam_lesson spam_learned
		spam_page spam_delta spam_share`),
)
