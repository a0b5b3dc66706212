package manage

import (
	"context"
	"fmt"
	"slices"

	"trivet/hosting/rules"
	"trivet/internal/feature"
	"trivet/internal/mail/route"
	"trivet/storage"
)

// liveForm is a form that a site serves, with the address that gets its mail.
type liveForm struct {
	path, site, environment string
	mail                    string
	to                      storage.Recipient
}

func (f liveForm) String() string {
	return fmt.Sprintf("the form %s of the site %s (%s)", f.path, f.site, f.environment)
}

// workingForms returns the forms whose mail has a recipient.
func (d *Directory) workingForms(ctx context.Context) (all []liveForm, _ error) {
	catalogue, err := d.Store.Sites.Catalogue(ctx)
	if err != nil {
		return nil, err
	}

	for _, site := range catalogue.Sites {
		for _, env := range site.Environments {
			text, err := d.liveConfig(ctx, site, env)
			if err != nil {
				return nil, err
			}

			config, err := rules.Parse(text)
			if err != nil { // it serves no forms, and doctor says so
				continue
			}
			for _, f := range config.Forms {
				if to, err := d.Store.Resolve(ctx, f.Mail); err == nil && to.Known() {
					all = append(all, liveForm{f.Path, site.Name, env.Name, f.Mail, to})
				}
			}
		}
	}
	return all, nil
}

// FormsFor returns the forms whose mail reaches an account, even if that only forwards it.
func (d *Directory) FormsFor(ctx context.Context, account int64) (all []feature.Dependent, _ error) {
	forms, err := d.workingForms(ctx)
	if err != nil {
		return nil, err
	}

	for _, f := range forms {
		if slices.ContainsFunc(f.to.Route, func(s route.Step) bool { return s.Account == account }) {
			all = append(all, feature.Dependent{Kind: "form", Name: f.path, Detail: f.site + ", " + f.environment,
				Fate: feature.Stays, Scope: feature.WholeSystem})
		}
	}
	return all, nil
}

// strandedForms describes those of some forms that have lost their recipient.
func (d *Directory) strandedForms(ctx context.Context, forms []liveForm) (lost []string) {
	for _, f := range forms {
		if to, err := d.Store.Resolve(ctx, f.mail); err == nil && !to.Known() {
			lost = append(lost, "the recipient of "+f.String()+"; the postmaster now gets its mail")
		}
	}
	return lost
}
