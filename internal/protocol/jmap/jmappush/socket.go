package jmappush

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"sync"

	"github.com/coder/websocket"

	"trivet/internal/protocol/jmap"
)

const socketPath = "/jmap/ws"

// socket is a WebSocket connection (RFC 8887). It answers requests in order.
type socket struct {
	*Service
	conn     *websocket.Conn
	user     *jmap.User
	stopPush func()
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
	c := &socket{s, conn, u, func() {}}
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
	body, err := jmap.ReadRequest(reader)
	if err == nil {
		err = c.handle(ctx, body, &message)
	} else if _, unread := io.Copy(io.Discard, reader); unread != nil {
		return unread
	}
	if err == nil || ctx.Err() != nil {
		return err
	}
	return c.send(ctx, struct {
		Type      string  `json:"@type"`
		RequestID *string `json:"requestId"`
		*jmap.Problem
	}{"RequestError", message.ID, c.Server.Problem(err)})
}

func (c *socket) handle(ctx context.Context, body []byte, message *socketMessage) error {
	err := json.Unmarshal(body, message)
	switch _, syntax := errors.AsType[*json.SyntaxError](err); {
	case syntax:
		return jmap.RequestError("notJSON", "the message is not valid JSON")
	case err != nil || len(message.DataTypes) > maxTypes:
	case message.Type == "Request":
		return c.execute(ctx, body, message.ID)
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
	release, err := c.Server.Admit(c.user)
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
	response, err := c.Server.Execute(ctx, u, body, extra)
	if err == nil && c.write(ctx, response) != nil {
		c.conn.CloseNow()
	}
	return err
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
	data, err := json.Marshal(v)
	if err != nil {
		return err
	}
	return c.write(ctx, data)
}

func (c *socket) write(ctx context.Context, data []byte) error {
	ctx, cancel := context.WithTimeout(ctx, writeTimeout)
	defer cancel()
	return c.conn.Write(ctx, websocket.MessageText, data)
}
