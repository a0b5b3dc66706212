package appstore

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
)

const (
	maxKey      = 1024
	maxMetadata = 16 << 10
	maxKeys     = 1000 // of one deletion or listing, and the parts of an upload
	// lastRune sorts after every character of a key.
	lastRune = "\U0010FFFF"
)

// call is an operation on one store, as the child sends it.
type call struct {
	Op        string
	Key       string
	Metadata  json.RawMessage
	Expires   int64
	Checksums map[string]string // in hex, by algorithm
	IfVersion *string           // put only over this version; "" stands for no object
	Range     byteRange
	Keys      []string // to delete
	listOptions
	Upload string
	Parts  []part

	db    *Database
	ctx   context.Context
	store string
	body  []byte
}

var operations = map[string]func(*call) (any, error){
	"head": (*call).head, "get": (*call).get, "put": (*call).put, "delete": (*call).delete,
	"list": (*call).list, "createUpload": (*call).createUpload, "putPart": (*call).putPart,
	"completeUpload": (*call).completeUpload, "abortUpload": (*call).abortUpload,
}

// Call runs an operation on a store, and returns its result in JSON. For a get it also returns the
// bytes, which can be read after ctx has ended.
func (d *Database) Call(
	ctx context.Context, store string, request json.RawMessage, body []byte,
) (json.RawMessage, *io.LimitedReader, error) {
	c := &call{db: d, ctx: ctx, store: store, body: body}
	if err := json.Unmarshal(request, c); err != nil || operations[c.Op] == nil {
		return nil, nil, errors.New("invalid arguments: an option has the wrong type, or is no whole number")
	}
	if err := c.check(); err != nil {
		return nil, nil, err
	}
	value, err := operations[c.Op](c)
	if err != nil {
		return nil, nil, err
	}
	head, err := json.Marshal(value)
	return head, as[download](value).content, err
}

func (c *call) check() error {
	for _, key := range append([]string{c.Key, c.Prefix, c.Delimiter, c.Upload}, c.Keys...) {
		if len(key) > maxKey || strings.ContainsAny(key, "\x00"+lastRune) {
			return fmt.Errorf("a key has at most %d bytes, without U+0000 and U+10FFFF", maxKey)
		}
	}
	switch {
	case len(c.Metadata) > maxMetadata:
		return fmt.Errorf("the metadata is larger than %d bytes", maxMetadata)
	case max(len(c.Keys), len(c.Parts)) > maxKeys:
		return fmt.Errorf("one call takes at most %d keys or parts", maxKeys)
	}
	return nil
}
