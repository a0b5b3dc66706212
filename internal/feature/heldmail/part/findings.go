package part

import (
	"cmp"
	"context"
	"slices"

	"trivet/internal/base/textutil"
	"trivet/internal/feature"
	"trivet/internal/feature/reach"
	"trivet/internal/mail/held"
	"trivet/node/health"
	"trivet/storage/engine"
	"trivet/web"
)

// findings advises installations that pass junk or unscanned mail on, and tells of mail that waits.
func (h heldMail) findings(ctx context.Context) (all []health.Finding) {
	settings, settingsErr := h.settings(ctx)
	leaves, leavesErr := h.passesMailOn(ctx)
	copies, err := h.store.HeldCopies(ctx, held.Filter{})
	unseen, unseenErr := feature.Query(ctx, h.store, "SELECT id FROM held_copy WHERE reader = 0 AND NOT spare AND NOT virus", engine.FirstInteger)
	if err := cmp.Or(settingsErr, leavesErr, unseenErr, err); err != nil {
		return []health.Finding{{Check: health.Say("held"), Status: health.Fail, Found: web.Verbatim(err.Error())}}
	}

	if leaves && !settings.HoldJunk {
		all = append(all, health.Finding{Check: health.Say("junk-leaves"), Status: health.Warn,
			Found: health.Say("junk-leaves-found"), Advice: health.Say("junk-leaves-advice")})
	}
	if settings.Clamd != "" && !settings.RequireScan {
		all = append(all, health.Finding{Check: health.Say("unscanned"), Status: health.Warn,
			Found: health.Say("unscanned-found"), Advice: health.Say("unscanned-advice")})
	}

	found := waiting(copies)
	if len(unseen) > 0 && len(found) > 0 && found[0].Status == health.OK {
		found[0].Status = health.Warn
		found[0].Advice = health.Say("held-unseen", len(unseen))
	}
	return append(all, found...)
}

// waiting tells of the held copies that were delivered to no mailbox. It warns when an address has used half its room.
func waiting(copies []held.Copy) []health.Finding {
	copies = slices.DeleteFunc(copies, func(c held.Copy) bool { return c.Spare })
	if len(copies) == 0 {
		return nil
	}

	f := health.Finding{Check: health.Say("held"), Status: health.OK, Found: health.Say("held-found", len(copies))}
	counts, sizes := map[string]int{}, map[string]int64{}
	for _, c := range copies {
		counts[c.For]++
		sizes[c.For] += c.Size
		if counts[c.For] > held.MaxCopies/2 || sizes[c.For] > held.MaxBytes/2 {
			f.Status = health.Warn
			f.Advice = health.Say("held-advice", c.For)
		}
	}
	return []health.Finding{f}
}

// passesMailOn reports whether a forward, an alias, a group or a catch-all leads to another server.
func (h heldMail) passesMailOn(ctx context.Context) (bool, error) {
	domains, domainsErr := h.store.Domains(ctx)
	links, err := reach.Links(ctx, h.store)

	hosted := map[string]bool{}
	for _, d := range domains {
		hosted[d.Name] = true
	}
	return slices.ContainsFunc(links, func(l reach.Link) bool { return !hosted[textutil.DomainOf(l.Target)] }), cmp.Or(domainsErr, err)
}
