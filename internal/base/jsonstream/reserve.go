package jsonstream

import (
	"bytes"
	"context"
	"encoding/json/jsontext"
	"fmt"

	"trivet/internal/base/memory"
)

const (
	maxTokens = 1_000_000
	tokenCost = 150 // bytes for a decoded name or value, besides its text
	maxCopies = 32  // of the text, by code that decodes it level by level
)

// ErrTooManyValues means that a text would take too much memory once it is decoded.
var ErrTooManyValues = fmt.Errorf("the JSON has more than %d names and values; send it in parts", maxTokens)

// Reserve reserves the memory for decoding a JSON text, as [memory.Reserve] does. It counts the text
// up to its first syntax error.
func Reserve(ctx context.Context, text []byte) error {
	d := jsontext.NewDecoder(bytes.NewBuffer(text), jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))
	depth := 0
	for tokens := range int64(maxTokens) {
		if _, err := d.ReadToken(); err != nil {
			copies := int64(min(2+depth, maxCopies))
			return memory.Reserve(ctx, copies*int64(len(text))+tokens*tokenCost)
		}
		depth = max(depth, d.StackDepth())
	}
	return ErrTooManyValues
}
