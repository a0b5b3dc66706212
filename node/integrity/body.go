package integrity

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
)

// serveBody sends a message body to a node whose own copy is damaged.
func (c *Checker) serveBody(w http.ResponseWriter, r *http.Request) {
	ctx, cancel := context.WithTimeout(r.Context(), bodyTimeout)
	defer cancel()
	id, err := strconv.ParseInt(r.URL.Query().Get("message"), 10, 64)
	if err != nil {
		http.Error(w, "message is not a number", http.StatusBadRequest)
		return
	}
	body, err := c.Store.OpenBody(ctx, id)
	if err != nil {
		http.Error(w, err.Error(), http.StatusNotFound)
		return
	}
	defer body.Close()
	// The length lets the receiver detect a truncated body.
	w.Header().Set("Content-Length", strconv.FormatInt(body.Size(), 10))
	// On error, the receiver sees a short body.
	_, _ = io.Copy(w, io.NewSectionReader(body, 0, body.Size()))
}

// FetchBody implements [storage.Peer]. It returns a message body from the first other node that has
// it.
func (c *Checker) FetchBody(ctx context.Context, messageID int64) (io.ReadCloser, error) {
	members, err := c.Raft.Members(ctx)
	if err != nil {
		return nil, err
	}
	err = errors.New("there is no other node")
	for _, m := range members {
		if m.ID == c.ID() {
			continue
		}
		var response *http.Response
		if response, err = c.GetFromPeer(ctx, m.ID,
			fmt.Sprintf("%s?message=%d", pathBody, messageID)); err == nil {
			return response.Body, nil
		}
	}
	return nil, err
}
