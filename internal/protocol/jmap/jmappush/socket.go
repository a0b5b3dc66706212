package jmappush

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"sync"
	"time"

	"github.com/coder/websocket"

	"trivet/internal/base/jsonstream"
	"trivet/internal/base/memory"
	"trivet/internal/protocol/jmap"
)

const socketPath = "/jmap/ws"

// socket is a WebSocket connection (RFC 8887). It answers requests in order.
type socket struct {
	*Service
	conn     *websocket.Conn
	user     *jmap.User
	stopPush func()
	writing  sync.Mutex // held for a whole message
}

// socketMessage has the properties that WebSocket adds to JMAP's objects.
type socketMessage struct {
	Type      string   `json:"@type"`
	ID        *string  `json:"id"`
	DataTypes []string `json:"dataTypes"`
	PushState string   `json:"pushState"`
}

// serveSocket refuses pages of other origins, which could only use credentials that the browser has
// remembered.
func (s *Service) serveSocket(w http.ResponseWriter, r *http.Request, u *jmap.User) error {
	conn, err := websocket.Accept(w, r, &websocket.AcceptOptions{Subprotocols: []string{"jmap"}})
	if err != nil {
		return nil // Accept has answered
	}
	defer conn.CloseNow()
	if conn.Subprotocol() == "" {
		conn.Close(websocket.StatusProtocolError, "ask for the subprotocol jmap")
		return nil
	}
	conn.SetReadLimit(2 * jmap.MaxSizeRequest) // up to this, the client gets JMAP's own error
	c := &socket{Service: s, conn: conn, user: u, stopPush: func() {}}
	for c.serveMessage(r.Context()) == nil {
	}
	c.stopPush()
	return nil
}

// serveMessage answers one message. An error ends the connection.
func (c *socket) serveMessage(ctx context.Context) error {
	kind, reader, err := c.conn.Reader(ctx)
	if err != nil {
		return err
	}
	if kind != websocket.MessageText {
		return errors.Join(io.EOF, c.conn.Close(websocket.StatusUnsupportedData, "JMAP uses text messages"))
	}
	var message socketMessage
	reader, size := memory.Measure(reader, jmap.MaxSizeRequest)
	complete := false
	err = c.user.Receive(ctx, reader, size, func(request context.Context, body []byte) error {
		complete = true
		return c.handle(ctx, request, body, &message)
	})
	if !complete {
		if _, err := io.Copy(io.Discard, reader); err != nil {
			return err
		}
	}
	if err == nil || ctx.Err() != nil || errors.Is(err, jmap.ErrBrokenOff) {
		return err
	}
	return c.send(ctx, struct {
		Type      string  `json:"@type"`
		RequestID *string `json:"requestId"`
		*jmap.Problem
	}{"RequestError", message.ID, c.Server.Problem(err)})
}

// handle has the contexts of the connection and of this message.
func (c *socket) handle(ctx, request context.Context, body []byte, message *socketMessage) error {
	free := memory.Scope(request)
	if err := jsonstream.Reserve(request, body); err != nil {
		return err
	}
	err := json.Unmarshal(body, message)
	free()
	switch _, syntax := errors.AsType[*json.SyntaxError](err); {
	case syntax:
		return jmap.RequestError("notJSON", "the message is not valid JSON")
	case err != nil || len(message.DataTypes) > maxTypes:
	case message.Type == "Request":
		return c.execute(request, body, message.ID)
	case message.Type == "WebSocketPushEnable":
		return c.startPush(ctx, message.DataTypes, message.PushState)
	case message.Type == "WebSocketPushDisable":
		c.stopPush()
		return nil
	}
	return jmap.RequestError("notRequest",
		"the message is no valid Request, WebSocketPushEnable or WebSocketPushDisable; check its @type")
}

func (c *socket) execute(ctx context.Context, body []byte, id *string) error {
	release, err := c.Server.Count(c.user)
	if err != nil {
		return err
	}
	defer release()
	u, err := c.current(c.user)(ctx)
	if err != nil {
		return err
	}
	extra := jmap.Record{"@type": "Response"}
	if id != nil {
		extra["requestId"] = *id
	}
	return c.write(ctx, func(w io.Writer) error { return c.Server.Execute(ctx, u, body, extra, w) })
}

func (c *socket) startPush(ctx context.Context, types []string, since string) error {
	u, err := c.current(c.user)(ctx)
	if err == nil {
		since, err = orNow(ctx, u, types, since)
	}
	if err != nil {
		return err
	}
	c.stopPush()
	pushing, cancel := context.WithCancel(ctx)
	var done sync.WaitGroup
	c.stopPush = func() { cancel(); done.Wait() }
	done.Go(func() {
		m := &monitor{c.Store, c.current(u), types, since}
		err := m.run(pushing, func(change stateChange) error { return c.send(ctx, change) })
		if err != nil && pushing.Err() == nil {
			c.conn.Close(websocket.StatusTryAgainLater, "changes cannot be followed; connect again")
		}
	})
	return nil
}

func (c *socket) send(ctx context.Context, v any) error {
	return c.write(ctx, func(w io.Writer) error { return jsonstream.Write(w, v) })
}

// write sends what fill writes as one message. Pushes wait meanwhile.
func (c *socket) write(ctx context.Context, fill func(io.Writer) error) error {
	c.writing.Lock()
	defer c.writing.Unlock()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	m := &outgoing{ctx: ctx, cancel: cancel, conn: c.conn}
	if err := fill(m); err != nil {
		return err
	}
	defer time.AfterFunc(writeTimeout, cancel).Stop()
	if m.frames.Close() != nil {
		return jmap.ErrBrokenOff
	}
	return nil
}

// outgoing is a message that begins at its first write.
type outgoing struct {
	ctx    context.Context
	cancel func() // closes the connection during a write
	conn   *websocket.Conn
	frames io.WriteCloser
}

func (m *outgoing) Write(p []byte) (_ int, err error) {
	defer time.AfterFunc(writeTimeout, m.cancel).Stop()
	defer memory.Sending(m.ctx, m.cancel)()
	if m.frames == nil {
		if m.frames, err = m.conn.Writer(m.ctx, websocket.MessageText); err != nil {
			return 0, err
		}
	}
	return m.frames.Write(p)
}
