package antispam

import (
	"context"

	"trivet/internal/feature/challenge"
	"trivet/internal/feature/correction"
	"trivet/internal/mail/submit"
	"trivet/internal/node/entrance"
	"trivet/node/cluster"
	"trivet/node/control"
	"trivet/node/metrics"
	"trivet/node/replica"
	"trivet/spam"
	"trivet/storage"
)

// Service is the spam filter of a node, with its training and its settings.
type Service struct {
	*replica.Replica
	cluster *cluster.Membership
	metrics *metrics.Metrics

	Filter     *spam.Filter // judges mail from outside
	Senders    *Senders
	Challenged *challenge.Service
	signatures signatures
}

// New returns the filter with all its checks.
func New(r *replica.Replica, members *cluster.Membership, counters *metrics.Metrics) *Service {
	s := &Service{Replica: r, cluster: members, metrics: counters}
	s.Senders = newSpamSenders(s)
	s.Challenged = &challenge.Service{Store: r.Store, Lists: s.Senders.lists,
		Submitter: func() *submit.Service { return entrance.New(r) }}
	s.Filter = s.newFilter()
	s.Challenged.Judge = s.Filter.Judge
	return s
}

// newFilter builds the filter for incoming mail.
func (s *Service) newFilter() *spam.Filter {
	f := &spam.Filter{
		Content:  spam.NewClassifier(ledger{s.Store}),
		Lists:    correction.Service{Store: s.Store, Now: s.Now, Log: s.Log}.Decide,
		Policies: s.spamPolicy,
		Monitor:  bool(s.Settings.Monitor),
		Logger:   s.Log,
	}
	s.Senders.equip(f)
	return f
}

func (s *Service) spamOperations() map[string]control.Operation {
	return map[string]control.Operation{
		"spam.key": control.Op(func(ctx context.Context, _ control.Nothing) (spam.Key, error) {
			return ledger{s.Store}.makeKey(ctx)
		}),
		"spam.learn":    control.Op(s.learnFeatures),
		"spam.teach":    control.Op(s.teachFiles),
		"spam.scores":   control.Op(s.spamScores),
		"spam.check":    control.Op(s.checkSpam),
		"check.message": control.Op(s.checkMessage),
		"check.spf":     control.Op(s.checkSPF),
		"spam.stats":    control.Op(s.spamStats),
		"spam.forget":   control.Op(s.forgetSpam),
		"spam.policy":   control.Op(s.setSpamPolicy),
		"spam.policies": control.Op(func(
			ctx context.Context, _ control.Nothing,
		) ([]storage.SpamPolicy, error) {
			return s.Store.SpamPolicies(ctx)
		}),
	}
}

// Operations returns the control operations of the spam filter.
func (s *Service) Operations() map[string]control.Operation {
	return control.Merge(
		s.spamOperations(),
		s.spamSenderOperations(),
	)
}
