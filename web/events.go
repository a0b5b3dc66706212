package web

import (
	"context"
	"encoding/json"
	"net/http"
	"time"
)

// Limits of event streams.
const (
	MaxStreams         = 14000            // concurrent streams; pages beyond this get no live updates
	streamHeartbeat    = 25 * time.Second // between keep-alive comments; each also rechecks the session
	streamWriteTimeout = 10 * time.Second // for a client to accept a write
)

// Stream sends server-sent events to one page. It is not safe for concurrent use.
type Stream struct {
	w  http.ResponseWriter
	rc *http.ResponseController
}

// Send sends an event with its data as JSON.
func (s *Stream) Send(event string, data any) error {
	text, err := json.Marshal(data)
	if err != nil {
		return err
	}
	return s.write("event: " + event + "\ndata: " + string(text) + "\n\n")
}

func (s *Stream) write(text string) error {
	if err := s.rc.SetWriteDeadline(time.Now().Add(streamWriteTimeout)); err != nil {
		return err
	}
	if _, err := s.w.Write([]byte(text)); err != nil {
		return err
	}
	if err := s.rc.Flush(); err != nil {
		return err
	}

	// In HTTP/2, a deadline that passes resets the stream even if nothing is being written.
	return s.rc.SetWriteDeadline(time.Time{})
}

// Watcher starts watching a page's data. wake receives a value after each change, until stop is
// called.
type Watcher func(v *Visit) (wake <-chan struct{}, stop func())

// Teller returns the function that sends one page's events. That function is called when the stream
// opens and after each change, and returns once it has sent the pending events.
type Teller func(v *Visit) func(context.Context, *Stream) error

// MountEvents serves server-sent events at path, for <tv-events src=PATH> in a page. A stream ends
// when the page closes, the session ends or the node stops.
func (s *Shell) MountEvents(path string, a Access, watch Watcher, tell Teller) {
	limit := int64(withinFileLimit(MaxStreams))
	s.Mount("GET "+path, a, func(w http.ResponseWriter, r *http.Request, v *Visit) error {
		if s.streams.Add(1) > limit {
			s.streams.Add(-1)
			answer(w, http.StatusServiceUnavailable, "too many pages are open")
			return nil
		}
		defer s.streams.Add(-1)

		stream := &Stream{w: w, rc: http.NewResponseController(w)}
		if err := stream.rc.SetReadDeadline(time.Time{}); err != nil {
			return err
		}

		w.Header().Set("Content-Type", "text/event-stream; charset=utf-8")
		w.Header().Set("X-Accel-Buffering", "no") // or nginx holds the events back
		closeAfter(w, r)
		wake, stop := watch(v)
		defer stop()

		if err := s.stream(r.Context(), v, stream, wake, tell(v)); err != nil {
			s.log.Debug("event stream ended", "error", err)
		}
		return nil
	})
}

// stream sends events until the page closes, the session ends or the node stops.
func (s *Shell) stream(ctx context.Context, v *Visit, stream *Stream, wake <-chan struct{}, tell func(context.Context, *Stream) error) error {
	beat := time.NewTicker(streamHeartbeat)
	defer beat.Stop()

	for {
		if err := tell(ctx, stream); err != nil {
			return err
		}

		for again := false; !again; {
			select {
			case <-ctx.Done():
				return ctx.Err()
			case <-s.closing:
				return nil
			case <-wake:
				again = true
			case <-beat.C:
				if err := stream.write(":\n\n"); err != nil {
					return err
				}
			}

			if _, _, err := s.store.WebSession(ctx, v.secret); err != nil {
				return err
			}
		}
	}
}
