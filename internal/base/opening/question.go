package opening

import (
	"context"
	"maps"
	"net/url"
)

// field is the form field with the answer to a [Question].
const field = "opening"

type formKey struct{}

// FromPage returns the context for a visitor's form about a site, which may have the answer to a [Question].
func FromPage(ctx context.Context, form url.Values) context.Context {
	return context.WithValue(ctx, formKey{}, form)
}

// Question is the error of a change to a site that has stored nothing, because the visitor of a page must be asked.
type Question struct {
	Items []Item
	// Inseparable says that only leaving out the whole change keeps them closed.
	Inseparable bool
	// Path and Form repeat the change. An empty path is that of the request.
	Path string
	Form url.Values
}

func (q *Question) Error() string { return "this would also open " + Describe(q.Items) }

// Ask returns a [*Question] if a change comes from a page whose visitor has not answered one.
func Ask(ctx context.Context, items []Item) error {
	form, fromPage := ctx.Value(formKey{}).(url.Values)
	if !fromPage || form.Has(field) {
		return nil
	}
	return &Question{Items: items, Form: maps.Clone(form)}
}
