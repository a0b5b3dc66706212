package sqlmail

import (
	"context"

	"trivet/storage"
)

// OutboxCounts returns the number of rows of mail_outbox in each state that has any.
func (s *Service) OutboxCounts(ctx context.Context, actor storage.Account, name string) (map[string]int64, error) {
	l, err := s.owned(ctx, actor, name)
	if err != nil {
		return nil, err
	}
	db, err := s.open(ctx, l, 0)
	if err != nil {
		return nil, err
	}
	defer db.Close()
	rows, err := db.query(ctx, "SELECT substr(state, 1, 20), count(*) FROM mail_outbox GROUP BY state LIMIT 20")
	if refused(err) { // there is no outbox
		return nil, nil
	}
	counts := map[string]int64{}
	for _, row := range rows {
		counts[text(row[0])], _ = row[1].(int64)
	}
	return counts, err
}
