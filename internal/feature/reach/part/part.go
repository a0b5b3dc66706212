// Package part declares the preview of a delivery, and makes operations say whom their change affects.
package part

import (
	"context"
	"log/slog"
	"slices"

	"trivet/internal/feature"
	"trivet/internal/feature/reach"
	"trivet/internal/mail/route"
	"trivet/internal/mail/submit"
	"trivet/node/control"
	"trivet/storage"
)

// Reach holds the parts of the node that this feature uses.
type Reach struct {
	Store     *storage.Store
	Log       *slog.Logger
	Submitter func() *submit.Service // returns nil while the node starts
}

// Feature declares the preview. Its page is among those of the administration.
func (p Reach) Feature() feature.Part {
	return feature.Part{
		Name:       "preview",
		Operations: ShowPreview.Bind(p.preview),
		Reads:      []string{ShowPreview.Name},
		None:       feature.Pages | feature.Findings | feature.Jobs,
	}
}

// reporting lists the operations that can change whom an address reaches. Renaming cannot.
var reporting = []string{
	"account.access.add", "account.access.remove", "account.add", "account.disable", "account.entry.remove",
	"account.erase", "account.import", "account.lock", "account.offboard", "account.remove", "account.restore",
	"account.set", "account.shared.add", "alias.add", "alias.import", "alias.remove", "alias.set", "domain.add", "domain.remove",
	"domain.restore", "domain.set", "forward.set", "group.add", "group.remove", "group.set", "settings.apply", "sso.sync",
}

// Reporting makes an operation give its changes to [route.Collect], if it can have any. That never keeps
// the operation from running, or makes one that is done fail.
func (p Reach) Reporting(name string, do control.Operation) control.Operation {
	if !slices.Contains(reporting, name) {
		return do
	}

	return func(ctx context.Context, body []byte) (any, error) {
		into := route.Collected(ctx)
		if into == nil {
			return do(ctx, body)
		}

		before, err := reach.Before(ctx, p.Store, control.SubjectOf(body))
		result, failure := do(route.Collect(ctx, nil), body)
		if err == nil {
			*into, err = before.Changes(ctx, p.Store)
		}
		for i := 0; i < len(*into) && err == nil; i++ {
			err = p.noteCutOff(ctx, &(*into)[i])
		}
		if err != nil {
			p.Log.Warn("cannot tell whom a change affects", "error", err)
		}
		return result, failure
	}
}

// noteCutOff adds to the change of an account what its forward cuts off.
func (p Reach) noteCutOff(ctx context.Context, c *route.Change) error {
	if passed, err := reach.OnlyForwards(ctx, p.Store, c.Address); !passed {
		return err
	}
	a, err := p.Store.AccountByAddress(ctx, c.Address)
	if err != nil {
		return err
	}

	fed, err := feature.Fed(ctx, p.Store, a)
	for _, d := range fed {
		c.CutOff = append(c.CutOff, d.String())
	}
	return err
}
