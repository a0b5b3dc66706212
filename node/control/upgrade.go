package control

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"

	"trivet/storage"
)

// PathMailboxes is the path at which a control connection is upgraded to an IMAP session. No login
// is needed, because the socket's owner has all rights.
const PathMailboxes = "/mailboxes"

// Upgrade opens a control connection and upgrades it from HTTP to another protocol.
func (c *Client) Upgrade(ctx context.Context, path, protocol string) (_ net.Conn, err error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://control"+path, nil)
	if err != nil {
		return nil, err
	}
	if err := c.checkRelease(ctx, request.URL.Path); err != nil {
		return nil, err
	}

	request.Header.Set("Connection", "Upgrade")
	request.Header.Set("Upgrade", protocol)
	conn, err := dialSocket(ctx, c.dir)
	if err != nil {
		return nil, c.unreachable(err)
	}
	defer func() {
		if err != nil {
			conn.Close()
		}
	}()
	if err := request.Write(conn); err != nil {
		return nil, err
	}
	r := bufio.NewReader(conn)
	response, err := http.ReadResponse(r, request)
	if err != nil {
		return nil, c.unreachable(err)
	}
	if response.StatusCode != http.StatusSwitchingProtocols {
		return nil, ReadRefusal(response)
	}
	return &bufferedConn{conn, r}, nil
}

// AcceptUpgrade is the server side of [Client.Upgrade]. It passes the connection to serve, unless
// the client has disconnected.
func AcceptUpgrade(w http.ResponseWriter, protocol string, serve func(net.Conn)) {
	conn, _, err := http.NewResponseController(w).Hijack()
	if err != nil {
		Respond(w, nil, &storage.Error{Op: "open a session", Err: err})
		return
	}
	const switching = "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: " +
		"%s\r\n\r\n"
	if _, err := fmt.Fprintf(conn, switching, protocol); err != nil {
		conn.Close()
		return
	}
	serve(conn)
}

// ReadRefusal returns the error with which the node answered instead of a connection or a stream.
func ReadRefusal(response *http.Response) error {
	defer response.Body.Close()
	var answer envelope
	if err := json.NewDecoder(io.LimitReader(response.Body, maxResponse)).Decode(
		&answer); err != nil {
		return fmt.Errorf("read the node's answer: %w", err)
	}
	if answer.Error == nil {
		return errors.New("the running node is of another release: restart it")
	}
	return answer.Error.error()
}

// bufferedConn is a connection that is read through a buffer which may already hold data.
type bufferedConn struct {
	net.Conn
	r *bufio.Reader
}

func (c *bufferedConn) Read(p []byte) (int, error) { return c.r.Read(p) }

// UpgradeIMAP is the Upgrade header value for PathMailboxes.
const UpgradeIMAP = "imap"

// PathSQL is the path at which a control connection is upgraded to the PostgreSQL protocol, for
// 'trivet sql'.
const PathSQL = "/sql"

// UpgradeSQL is the Upgrade header value for PathSQL.
const UpgradeSQL = "postgresql"
