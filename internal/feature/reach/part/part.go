// Package part declares the preview of a delivery, and makes operations say whom their change affects.
package part

import (
	"context"
	"log/slog"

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

// Reporting lists the operations that can change whom an address reaches. Renaming cannot.
var Reporting = []string{
	"account.access.add", "account.access.remove", "account.add", "account.disable", "account.entry.remove",
	"account.erase", "account.import", "account.lock", "account.offboard", "account.remove", "account.restore",
	"account.set", "alias.add", "alias.remove", "alias.set", "domain.add", "domain.remove", "domain.restore",
	"domain.set", "forward.set", "group.add", "group.remove", "group.set", "settings.apply", "sso.sync",
}

// ReportChanges makes the [Reporting] operations of some features give their changes to [route.Collect].
func (p Reach) ReportChanges(features []feature.Part) {
	for _, f := range features {
		for _, name := range Reporting {
			if do := f.Operations[name]; do != nil {
				f.Operations[name] = p.reporting(do)
			}
		}
	}
}

// reporting never keeps an operation from running, such as a lock-out, or makes one that is done fail.
func (p Reach) reporting(do control.Operation) control.Operation {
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
		if err != nil {
			p.Log.Warn("cannot tell whom a change affects", "error", err)
		}
		return result, failure
	}
}
