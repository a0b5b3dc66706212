package mailbox

import (
	"context"

	"trivet/rule"
	"trivet/storage/engine"
)

// Filings runs each account's rules on a message and returns the results of those that matched.
//
// Deprecated: Use RunRules.
func (s *filtering) Filings(
	ctx context.Context, c *engine.Content, accounts []int64,
) (out []Filing, _ error) {
	m := &rule.Message{Envelope: c.Message().ReadEnvelope(), Size: c.Size(), Header: c.Header}
	for _, account := range accounts {
		f, o, err := s.RunRules(ctx, account, func() (*rule.Message, error) { return m, nil })
		if err != nil {
			return nil, err
		}
		if o.Matched {
			out = append(out, f)
		}
	}
	return out, nil
}
