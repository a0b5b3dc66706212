// Package partial tells an operation which flags its command was not given, so that the node keeps their
// stored values. The list is part of the operation's name: a node of an earlier release, which would reset
// those values, refuses the request.
package partial

import (
	"context"
	"slices"
	"strings"

	"github.com/spf13/pflag"
)

const separator = ";omit="

type key struct{}

// Name returns the name under which a command calls an operation. omitted adds the parts of its arguments
// that were not given.
func Name(operation string, flags *pflag.FlagSet, omitted ...string) string {
	flags.VisitAll(func(f *pflag.Flag) {
		if !f.Changed {
			omitted = append(omitted, f.Name)
		}
	})
	return operation + separator + strings.Join(omitted, ",")
}

// Parse undoes [Name], and returns a context that has the omitted flags. Other names omit none.
func Parse(ctx context.Context, name string) (_ context.Context, operation string) {
	operation, omitted, found := strings.Cut(name, separator)
	if found {
		ctx = context.WithValue(ctx, key{}, strings.Split(omitted, ","))
	}
	return ctx, operation
}

// Omits reports whether the request omits a flag.
func Omits(ctx context.Context, flag string) bool {
	omitted, _ := ctx.Value(key{}).([]string)
	return slices.Contains(omitted, flag)
}

// Keep sets *setting to stored if the request omits the flag.
func Keep[T any](ctx context.Context, flag string, setting *T, stored T) {
	if Omits(ctx, flag) {
		*setting = stored
	}
}
