package app

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"

	"trivet/internal/app/workers"
)

const (
	// maxStorageCalls limits an event's calls of KV and R2.
	maxStorageCalls = 1000
	// storageWindow is the most that [Config.Storage] buffers of an object.
	storageWindow = 1 << 20
)

// storageCall is an operation on a KV namespace or an R2 bucket.
type storageCall struct {
	Binding string
	Request json.RawMessage
}

// storage sends a small value along with its reply, and offers a larger one as a stream.
func (e *event) storage(c storageCall, body []byte) (r reply, _ error) {
	i := slices.IndexFunc(e.Bindings, func(b workers.Binding) bool { return b.Name == c.Binding })
	if i < 0 {
		return r, errors.New("unknown binding")
	} else if e.storageCalls.Add(1) > maxStorageCalls {
		return r, fmt.Errorf("limit exceeded: an event may make %d calls of KV and R2", maxStorageCalls)
	}
	binding := e.Bindings[i]
	result, content, err := e.Storage(e.ctx, binding.Kind+":"+binding.Store, c.Request, body)
	head := map[string]any{"result": result}
	r.head, r.span = head, c.Binding
	switch { // a key is often a secret
	case int64(len(result)) > e.Limits.of(Body):
		err = e.Limits.exceeded(Body)
	case content == nil:
	case content.N <= chunkSize:
		r.body, err = io.ReadAll(e.bounded(content))
	default:
		if err = e.hold(min(content.N, storageWindow)); err == nil {
			head["stream"] = e.offer(io.NopCloser(content),
				http.Header{"Content-Length": {strconv.FormatInt(content.N, 10)}})
		}
	}
	return r, cmp.Or(err, e.hold(int64(len(result))))
}
