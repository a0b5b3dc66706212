package sql

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"time"

	"trivet/storage"
)

// Limits of change feeds.
const (
	// MaxFollowing limits concurrent feeds. Further requests get 503.
	MaxFollowing = 64
	// keepAliveInterval is the interval of keep-alive comments, which detect dead connections.
	keepAliveInterval = 15 * time.Second
	// followWrite is the timeout of one write to a client.
	followWrite = 30 * time.Second
)

// commitEvent is one event of a feed.
type commitEvent struct {
	Version uint64          `json:"version"`
	At      time.Time       `json:"at"`
	Rows    json.RawMessage `json:"rows"` // of storage/database's RowChange
}

// unknownRows stands for a commit whose changed rows were not recorded.
var unknownRows = json.RawMessage(`[{"op":"unknown"}]`)

// follow streams a database's commits as server-sent events. It starts after the version in
// Last-Event-ID or ?after=VERSION, or else at the current one.
func (s *Server) follow(w http.ResponseWriter, r *http.Request, user caller) error {
	name := r.PathValue("database")
	watch := user.watch
	if err := watch.RequireDatabase(r.Context(), user.SQLUser, name); err != nil {
		return err
	}

	after, err := s.followFrom(r, user, name)
	if err != nil {
		return err
	}

	// Check the version first, so that an error can still set the HTTP status.
	noWait, cancel := context.WithCancel(r.Context())
	cancel()

	first, err := s.databases.DatabaseChanges(noWait, user.SQLUser, name, after)
	if err != nil {
		return err
	}

	out := http.NewResponseController(w)
	if err := errors.Join(out.SetReadDeadline(time.Time{}), out.SetWriteDeadline(time.Now().Add(followWrite))); err != nil {
		return err
	}

	w.Header().Set("Content-Type", "text/event-stream; charset=utf-8")
	w.Header().Set("X-Accel-Buffering", "no") // or nginx holds the events back
	w.Header().Set("Cache-Control", "no-store")

	if err := writeEvent(w, out, ": from version %d\n\n", after); err != nil {
		return nil // the client has gone
	}

	for changes := first; ; {
		for _, c := range changes {
			if err := writeCommit(w, out, c); err != nil {
				return nil // the client has gone
			}
			after = c.Version
		}

		wait, cancel := context.WithTimeout(r.Context(), keepAliveInterval)
		stop := context.AfterFunc(s.stopping, cancel)
		changes, err = s.databases.DatabaseChanges(wait, user.SQLUser, name, after)
		stop()
		cancel()

		if watch.Err() != nil {
			err = loginError(watch.Err())
		}

		switch {
		case watch.Err() == nil && r.Context().Err() != nil, s.stopping.Err() != nil:
			return nil
		case err != nil:
			p, _ := problemOf(err)
			data, _ := json.Marshal(p)                                 // cannot fail for strings and numbers
			_ = writeEvent(w, out, "event: error\ndata: %s\n\n", data) // fails only when the client has gone
			return nil
		case len(changes) == 0:
			if writeEvent(w, out, ":\n\n") != nil {
				return nil
			}
		}
	}
}

// followFrom returns the last version that the client has seen.
func (s *Server) followFrom(r *http.Request, user caller, name string) (uint64, error) {
	from := r.Header.Get("Last-Event-ID")
	if from == "" {
		from = r.URL.Query().Get("after")
	}

	if from == "" {
		return s.databases.DatabaseVersion(r.Context(), user.SQLUser, name)
	}

	version, err := strconv.ParseUint(from, 10, 63)
	if err != nil {
		return 0, &storage.SQLError{State: "22023", Message: "after must be a version number"}
	}
	return version, nil
}

func writeCommit(w http.ResponseWriter, out *http.ResponseController, c storage.DatabaseChange) error {
	event := commitEvent{c.Version, c.At, c.Rows}
	if event.Rows == nil {
		event.Rows = unknownRows
	}

	data, err := json.Marshal(event)
	if err != nil {
		return err
	}
	return writeEvent(w, out, "id: %d\nevent: commit\ndata: %s\n\n", c.Version, data)
}

func writeEvent(w http.ResponseWriter, out *http.ResponseController, format string, args ...any) error {
	if err := out.SetWriteDeadline(time.Now().Add(followWrite)); err != nil {
		return err
	}
	if _, err := fmt.Fprintf(w, format, args...); err != nil {
		return err
	}
	return out.Flush()
}

// EndFollowing closes all change feeds. Call it when the node stops.
func (s *Server) EndFollowing() { s.stop() }
