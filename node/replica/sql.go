package replica

import (
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"net/http"
	"time"

	"trivet/storage"
)

// AskSQL implements sql.SQLElsewhere. It forwards an SQL request to the leader and waits
// until this node has applied the result.
func (r *Replica) AskSQL(
	ctx context.Context, path string, body []byte,
) (answer []byte, asked bool, err error) {
	answer, asked, err = r.Raft.AskLeader(ctx, path, body, storage.MaxSQLAnswer)
	if !asked {
		return nil, false, nil
	}
	if err != nil {
		return nil, true, serviceError(err)
	}
	if len(answer) < 8 {
		return nil, true, StorageError(fmt.Errorf("ask the leader: %w", io.ErrUnexpectedEOF))
	}
	if path == storage.SQLRelease {
		return nil, true, nil
	}
	if err := r.Raft.WaitApplied(ctx, binary.BigEndian.Uint64(answer)); err != nil {
		return nil, true, &storage.Error{
			Op:   "write",
			Kind: storage.KindUnknown,
			Hint: "the leader has answered, but this node has not caught up; look whether the write is stored before you repeat it",
			Err:  err,
		}
	}
	return answer[8:], true, nil
}

// serveSQL handles another node's AskSQL. The response is this node's applied index followed by the
// result.
func (r *Replica) serveSQL(w http.ResponseWriter, request *http.Request) {
	r.servingSQL.Add(1)
	defer r.servingSQL.Add(-1)

	body, err := io.ReadAll(http.MaxBytesReader(w, request.Body, storage.MaxSQLAsked))
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}

	answer, err := r.Store.ServeSQL(context.WithoutCancel(request.Context()), request.URL.Path, body)
	if err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}

	applied := r.Raft.Announce(request.Context(), w.Header())
	// On error, the requester sees a short body.
	_, _ = w.Write(append(binary.BigEndian.AppendUint64(nil, applied), answer...))
}

// finishSQL waits for the statements that other nodes have forwarded to this node, because their
// outcome would be unknown if they were cut off.
func (r *Replica) finishSQL() {
	for began := time.Now(); r.servingSQL.Load() > 0 && time.Since(began) < proposeTimeout; {
		time.Sleep(electionBackoff.Max)
	}
}

// SQLHandlers answer other nodes that ask the leader to run SQL.
func (r *Replica) SQLHandlers() map[string]http.Handler {
	return map[string]http.Handler{
		storage.SQLRun:     http.HandlerFunc(r.serveSQL),
		storage.SQLHold:    http.HandlerFunc(r.serveSQL),
		pathFinishCommits:  http.HandlerFunc(r.serveFinishCommits),
		storage.SQLRelease: http.HandlerFunc(r.serveSQL),
	}
}
