package control

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"time"

	"trivet/storage"
)

// Limits of requests between nodes.
const (
	maxClusterMessage = 1 << 20 // bytes in a request or response
	PeerTimeout       = 20 * time.Second
)

// PeerHandler returns a handler for one kind of request from other nodes. It uses the JSON format
// of the control socket.
func PeerHandler[In, Out any](do func(*http.Request, In) (Out, error)) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var in In
		var result any
		body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, maxClusterMessage))
		if err == nil {
			err = json.Unmarshal(body, &in)
		}
		if err != nil || r.Method != http.MethodPost {
			err = &storage.Error{Op: "read the request", Kind: storage.KindInvalid, Err: err}
		} else {
			result, err = do(r, in)
		}
		Respond(w, result, err)
	})
}

// AskPeer calls a [PeerHandler] on another node. It returns KindUnavailable if the node cannot be
// reached or its release lacks the handler.
func AskPeer(ctx context.Context, client *http.Client, url string, in, out any) error {
	body, err := json.Marshal(in)
	if err != nil {
		return err
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, url, bytes.NewReader(body))
	if err != nil {
		return err
	}
	response, err := client.Do(request)
	if err != nil {
		return &storage.Error{Op: "ask " + request.Host, Kind: storage.KindUnavailable, Err: err}
	}
	defer response.Body.Close()
	var answer envelope
	if err := json.NewDecoder(io.LimitReader(response.Body, maxClusterMessage)).Decode(
		&answer); err != nil {
		return &storage.Error{
			Op:   "ask " + request.Host,
			Kind: storage.KindUnavailable,
			Err:  fmt.Errorf("%s: %w", response.Status, err),
		}
	}
	if answer.Error != nil {
		return answer.Error.error()
	}
	return json.Unmarshal(answer.Result, out)
}
