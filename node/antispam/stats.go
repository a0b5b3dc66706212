package antispam

import (
	"context"

	"trivet/node/control"
	"trivet/spam"
	"trivet/storage"
)

// Stats holds the training statistics of an account's model or the server-wide model.
type Stats struct {
	storage.SpamStats
	Mature bool    `json:"mature"` // trained enough to reject mail for its content
	Floor  float64 `json:"floor"`  // spam probability that almost no ham exceeded; 0 if unknown
	// Weights holds the learned factor of each reason's points.
	Weights map[string]float64 `json:"weights,omitempty"`
}

// spamStats returns training statistics. They contain no message text.
func (s *Service) spamStats(ctx context.Context, in control.Named) ([]Stats, error) {
	if in.Name != "" {
		account, err := s.Store.AccountByAddress(ctx, in.Name)
		if err != nil {
			return nil, err
		}
		in.Name = account.Address
	}
	stats, err := s.Store.SpamStats(ctx, in.Name)
	out := make([]Stats, 0, len(stats))
	for _, model := range stats {
		summary, _ := spam.Summarize(model.Head) // a model in another release's format counts as empty
		out = append(out, Stats{
			SpamStats: model,
			Mature:    model.Address != "" && min(model.Ham, model.Spam) >= spam.MatureLessons,
			Floor:     summary.Floor,
			Weights:   spam.Weights(model.Head),
		})
	}
	return out, err
}

func (s *Service) forgetSpam(ctx context.Context, in control.Named) (control.Removed, error) {
	address := in.Name
	if address == storage.HostScope {
		address = ""
	}
	return control.Removed{Removed: in.Name}, s.Store.ForgetSpamModel(ctx, address)
}
