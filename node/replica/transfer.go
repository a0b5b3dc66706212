package replica

import (
	"context"
	"net/http"
)

const pathFinishCommits = "/sql/finish"

// FinishCommits waits for the SQL commits that are under way at the leader, or until ctx ends. Call it
// before a planned transfer of leadership, which would roll them back.
func (r *Replica) FinishCommits(ctx context.Context) {
	if _, asked, _ := r.Raft.AskLeader(ctx, pathFinishCommits, nil, 0); !asked {
		r.Store.SQLEngine().FinishCommits(ctx)
	}
}

func (r *Replica) serveFinishCommits(_ http.ResponseWriter, request *http.Request) {
	r.Store.SQLEngine().FinishCommits(request.Context())
}
