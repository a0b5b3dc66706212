package sendmail

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"net"
	"time"
)

const (
	// patience is how long the command waits for a node that restarts or is busy, if it has no maildrop.
	patience = 10 * time.Second
	pause    = 100 * time.Millisecond
	// timeout limits a connection.
	timeout = 2 * time.Minute
)

// Send passes a message to the node of a data directory, or leaves it in that node's maildrop. With the status 0,
// it is stored on a majority or in the maildrop.
func Send(ctx context.Context, dir string, e Envelope, content []byte) Result {
	e.ID = rand.Text()

	result := attempt(dir, e, content)
	if e.Size > maxInput {
		return failure(exitData, "the message was sent to nobody: it is too large")
	}
	if result.Status != exitTemporary {
		return result
	}

	err := leave(dir, e, content)
	if err == nil {
		return Result{Text: result.Text + "; the message waits, and the node sends it when it can"}
	}

	if result = insist(ctx, dir, e, content, result); result.Status == exitTemporary {
		return failure(exitTemporary, "the message was not sent: %s; it cannot wait either: %v", result.Text, err)
	}
	return result
}

// insist repeats an attempt for as long as the node is busy, and patience lasts.
func insist(ctx context.Context, dir string, e Envelope, content []byte, result Result) Result {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()

	for result.Busy {
		select {
		case <-ctx.Done():
			return result
		case <-time.After(pause):
			result = attempt(dir, e, content)
		}
	}
	return result
}

func attempt(dir string, e Envelope, content []byte) (r Result) {
	socket, owner, err := socketOf(dir)
	if err != nil {
		return failure(exitTemporary, "%v; name the node's directory with --data", err)
	}

	conn, err := net.DialUnix("unix", nil, socket)
	if err != nil {
		return busy("no node in " + dir + " takes mail")
	}
	defer conn.Close()

	// Anybody can listen on the socket while the node is down.
	if uid, err := peerOf(conn); err != nil || uid != owner && uid != 0 {
		return failure(exitTemporary, "the socket %s does not belong to the owner of %s", socket, dir)
	}

	// A refusal can cut the writing short. The answer says why.
	_ = conn.SetDeadline(time.Now().Add(timeout))
	_ = json.NewEncoder(conn).Encode(e)
	_, _ = conn.Write(content)
	_ = conn.CloseWrite() // the node must not wait for the rest of a message that was cut
	if err := json.NewDecoder(conn).Decode(&r); err != nil {
		return failure(exitTemporary, "the node did not confirm the message: %v", err)
	}
	return r
}
