package jmappush

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"trivet/internal/protocol/jmap"
)

const maxPing = 3600 // seconds

// eventOptions are the variables of the event source's URL (RFC 8620 section 7.3).
type eventOptions struct {
	types []string
	once  bool
	ping  int // seconds; 0: none
}

func parseEventOptions(query url.Values) (eventOptions, error) {
	types, closeAfter := parseTypes(cmp.Or(query.Get("types"), "*")), cmp.Or(query.Get("closeafter"), "no")
	ping, err := strconv.Atoi(cmp.Or(query.Get("ping"), "0"))
	if err != nil || ping < 0 || closeAfter != "no" && closeAfter != "state" || len(types) > maxTypes {
		return eventOptions{}, jmap.HTTPError(http.StatusBadRequest,
			"types must be * or a list of type names, closeafter state or no, and ping a number of seconds")
	}
	return eventOptions{types, closeAfter == "state", min(ping, maxPing)}, nil
}

func (s *Service) serveEvents(w http.ResponseWriter, r *http.Request, u *jmap.User) error {
	options, err := parseEventOptions(r.URL.Query())
	if err != nil {
		return err
	}
	since, err := orNow(r.Context(), u, options.types, r.Header.Get("Last-Event-ID"))
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(r.Context())
	changes := make(chan stateChange)
	go func() {
		defer close(changes) // whatever the error, the client connects again
		_ = (&monitor{s.Store, s.current(u), options.types, since}).run(ctx, func(c stateChange) error {
			changes <- c
			return nil
		})
	}()
	options.writeEvents(w, since, changes)
	cancel()
	for range changes {
	}
	return nil
}

func (o eventOptions) writeEvents(w http.ResponseWriter, since string, changes <-chan stateChange) {
	w.Header().Set("Content-Type", "text/event-stream")
	w.Header().Set("X-Accel-Buffering", "no")
	_ = http.NewResponseController(w).SetReadDeadline(time.Time{}) // or the stream ends early
	// The first id comes without an event, so that a client that reconnects has always got one.
	for event, last := "id: "+since+"\n\n", false; writeEvent(w, event) == nil && !last; {
		var ping <-chan time.Time
		if o.ping > 0 {
			ping = time.After(time.Duration(o.ping) * time.Second)
		}
		select {
		case <-ping:
			event = fmt.Sprintf("event: ping\ndata: {\"interval\":%d}\n\n", o.ping)
		case change, open := <-changes:
			if !open {
				return
			}
			data, _ := json.Marshal(stateChange{Type: change.Type, Changed: change.Changed}) // strings
			event, last = fmt.Sprintf("event: state\nid: %s\ndata: %s\n\n", change.PushState, data), o.once
		}
	}
}

// writeEvent lifts its deadline afterwards, because HTTP/2 resets even an idle stream at it.
func writeEvent(w http.ResponseWriter, event string) error {
	connection := http.NewResponseController(w)
	limited := connection.SetWriteDeadline(time.Now().Add(writeTimeout))
	_, err := io.WriteString(w, event)
	return cmp.Or(limited, err, connection.Flush(), connection.SetWriteDeadline(time.Time{}))
}
