package spam

import (
	"context"
	"encoding/json"

	"zombiezen.com/go/sqlite"

	"trivet/storage/engine"
)

const (
	// ScoredMessages is the number of recent verdicts that [Store.SpamScores] examines.
	ScoredMessages = 10_000
	// SpamBins is the number of bins in the histogram of probabilities.
	SpamBins = 20
	// maxScoredReasons is the number of most frequent reasons reported.
	maxScoredReasons = 20
)

// SpamBin counts the verdicts in one range of probability.
type SpamBin struct {
	Accepted int64 `json:"accepted"`
	Junk     int64 `json:"junk"`
}

// SpamReasonCount holds how often a reason was given, and its average points.
type SpamReasonCount struct {
	Name     string  `json:"name"`
	Messages int64   `json:"messages"`
	Points   float64 `json:"points"`
}

// SpamScores summarises the verdicts on recent messages that are still stored. It excludes rejected
// messages.
type SpamScores struct {
	Messages int64             `json:"messages"`
	Junk     int64             `json:"junk"`
	Bins     []SpamBin         `json:"bins"` // by probability, from 0 to 1
	Reasons  []SpamReasonCount `json:"reasons"`
}

// SpamScores summarises the recent verdicts for the accounts of domains, or of all domains if it is
// nil. Names must be in the form of [directory.CanonicalDomain].
func (s *Store) SpamScores(ctx context.Context, domains []string) (SpamScores, error) {
	out := SpamScores{Bins: make([]SpamBin, SpamBins), Reasons: []SpamReasonCount{}}
	of, err := json.Marshal(domains)
	if err != nil {
		return out, err
	}
	// The tables are ordered by message ID, so the latest verdicts are at the end.
	const latest = `message_id > ifnull((SELECT message_id FROM spam_verdict
		ORDER BY message_id DESC LIMIT 1 OFFSET ?1), -1) AND (?2 = 'null' OR account_id IN
		(SELECT a.id FROM account a JOIN domain d ON d.id = a.domain_id WHERE d.name IN
		(SELECT value FROM json_each(?2))))`
	err = s.engine.Snapshot(ctx, func(c *engine.Conn) error {
		err := c.Rows(`SELECT min(CAST(probability * ?3 AS INTEGER), ?3 - 1) AS bin,
			sum(action <> 'junk'), sum(action = 'junk') FROM spam_verdict WHERE `+
			latest+` GROUP BY bin`,
			func(st *sqlite.Stmt) bool {
				bin := &out.Bins[min(max(st.ColumnInt(0), 0), SpamBins-1)]
				bin.Accepted, bin.Junk = bin.Accepted+st.ColumnInt64(1), bin.Junk+st.ColumnInt64(2)
				out.Messages, out.Junk = out.Messages+st.ColumnInt64(1)+st.ColumnInt64(2),
					out.Junk+st.ColumnInt64(2)
				return true
			}, ScoredMessages, string(of), SpamBins)
		if err != nil {
			return err
		}
		return c.Rows(`SELECT name, count(*) AS n, avg(points) FROM spam_reason WHERE `+
			latest+` GROUP BY name ORDER BY n DESC, name LIMIT ?3`, func(st *sqlite.Stmt) bool {
			out.Reasons = append(out.Reasons,
				SpamReasonCount{st.ColumnText(0), st.ColumnInt64(1), st.ColumnFloat(2)})
			return true
		}, ScoredMessages, string(of), maxScoredReasons)
	})
	return out, engine.ReadError("summarise spam verdicts", err)
}
