package control

import (
	"context"
	"fmt"
	"reflect"
	"strings"

	"trivet/paging"
	"trivet/storage"
)

// Spec declares an operation. The command with its arguments, flags and help is generated from it,
// and so are the operation's route in the provisioning API and its OpenAPI description.
//
// The first fields of In are the arguments that Args names; the others are flags. A field's help
// tag describes it. Its cli tag says that the command reads it from a "file" or from "stdin", or
// that it is a "new" address or a "recipient" address.
type Spec[In, Out any] struct {
	Name    string // the words of the command, joined by dots
	Args    string // synopsis of the arguments, such as "ADDRESS TARGET..."
	Summary string
	Long    bool // the work grows with the data, so [Timeout] does not apply
}

// Ask calls the operation on a node. request is an In, or a map with some of its fields.
func (s Spec[In, Out]) Ask(ctx context.Context, c *Client, request any) (out Out, err error) {
	ask := c.Ask
	if s.Long {
		ask = c.Do
	}
	err = ask(ctx, s.Name, request, &out)
	return out, err
}

// Bind returns a map from the spec's name to an operation that calls do.
func (s Spec[In, Out]) Bind(do func(context.Context, In) (Out, error)) map[string]Operation {
	return map[string]Operation{s.Name: Op(do)}
}

// BindPaged is like Bind for a function that does its own searching and paging.
func (s Spec[In, Out]) BindPaged(
	do func(context.Context, In, paging.Request) (Out, error),
) map[string]Operation {
	return map[string]Operation{s.Name: PagedOp(do)}
}

// Field is a struct field with its JSON key.
type Field struct {
	reflect.StructField
	Key string
}

// Fields returns the fields of struct type t that have a JSON key, including those of embedded
// structs.
func Fields(t reflect.Type) (fields []Field) {
	for _, f := range reflect.VisibleFields(t) {
		if key, _, _ := strings.Cut(f.Tag.Get("json"), ","); key != "" && key != "-" {
			fields = append(fields, Field{f, key})
		}
	}
	return fields
}

// Invalid returns a KindInvalid error for the input of an operation.
func Invalid(op, format string, args ...any) error {
	return &storage.Error{Op: op, Kind: storage.KindInvalid, Err: fmt.Errorf(format, args...)}
}
