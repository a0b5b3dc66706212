package control

import (
	"context"
	"fmt"
	"reflect"
	"strings"

	"trivet/paging"
	"trivet/storage"
)

// Spec declares an operation once. Its command, with arguments, flags and help, is made from it,
// and so are its route in the provisioning API and its description in OpenAPI.
//
// The first fields of In are the arguments that Args names, the others are flags. A field's tag
// help describes it; cli says that a command reads it from a "file" or from "stdin", or that it is
// a "new" address, or that of a "recipient".
type Spec[In, Out any] struct {
	Name    string // the words of the command, joined by dots
	Args    string // as "ADDRESS TARGET..."
	Summary string
	Long    bool // its work grows with the data, so [Timeout] does not hold
}

// Ask asks a node for the operation. The request is an In, or some of its fields.
func (s Spec[In, Out]) Ask(ctx context.Context, c *Client, request any) (out Out, err error) {
	ask := c.Ask
	if s.Long {
		ask = c.Do
	}
	err = ask(ctx, s.Name, request, &out)
	return out, err
}

// Bind returns the operation, under its name.
func (s Spec[In, Out]) Bind(do func(context.Context, In) (Out, error)) map[string]Operation {
	return map[string]Operation{s.Name: Op(do)}
}

// BindPaged is Bind for a function that searches and pages by itself.
func (s Spec[In, Out]) BindPaged(
	do func(context.Context, In, paging.Request) (Out, error),
) map[string]Operation {
	return map[string]Operation{s.Name: PagedOp(do)}
}

// Field is a field of a struct, as JSON has it.
type Field struct {
	reflect.StructField
	Key string
}

// Fields are those of a struct and of the structs that it embeds.
func Fields(t reflect.Type) (fields []Field) {
	for _, f := range reflect.VisibleFields(t) {
		if key, _, _ := strings.Cut(f.Tag.Get("json"), ","); key != "" && key != "-" {
			fields = append(fields, Field{f, key})
		}
	}
	return fields
}

// Invalid refuses the input of an operation.
func Invalid(op, format string, args ...any) error {
	return &storage.Error{Op: op, Kind: storage.KindInvalid, Err: fmt.Errorf(format, args...)}
}
