package doctor

import (
	"context"
	"time"

	"trivet/node/health"
	"trivet/storage"
)

const (
	// searchTimeout limits the query for the status of the search index.
	searchTimeout = 2 * time.Second
	// searchLagLongest caps the reported lag. It is also reported when the age of the oldest
	// unindexed message is no longer known.
	searchLagLongest = time.Hour
	// searchLagWarning is the lag that triggers a warning. An idle node catches up in a fraction of
	// it.
	searchLagWarning = 10 * time.Minute
)

// SearchStatus returns the progress of this node's search index, or a zero status on error.
func (n *Node) SearchStatus() storage.SearchStatus {
	ctx, cancel := context.WithTimeout(context.Background(), searchTimeout)
	defer cancel()
	st, err := n.Store.SearchStatus(ctx)
	if err != nil {
		return storage.SearchStatus{}
	}
	return st
}

// SearchLag returns how long the oldest unindexed message has waited, capped at an hour.
func (n *Node) SearchLag(st storage.SearchStatus) time.Duration {
	switch {
	case st.Waiting == 0:
		return 0
	case st.Since.IsZero():
		return searchLagLongest
	}
	return min(max(n.Now().Sub(st.Since), 0), searchLagLongest)
}

// searchIndex checks the lag of this node's search index. Lag only makes searches slower, because
// they scan unindexed messages.
func (d *checkup) searchIndex(ctx context.Context) []health.Finding {
	st, err := d.node.Store.SearchStatus(ctx)
	if err != nil {
		return failing(health.Say("search-index"), err)(ctx)
	}
	f := health.Finding{
		Check:  health.Say("search-index"),
		Status: health.OK,
		Found:  health.Say("index-well", st.Messages),
	}
	if st.Waiting > 0 {
		lag := d.node.SearchLag(st)
		f.Found = health.Say("index-waits", st.Messages, st.Waiting, lag.Round(time.Second))
		if lag >= searchLagWarning {
			f.Status, f.Advice = health.Warn, health.Say("index-advice")
		}
	}
	return []health.Finding{f}
}
