package manage

import (
	"context"
	"fmt"

	"trivet/hosting/rules"
)

// liveForm is a form that a site serves, with the address that gets its mail.
type liveForm struct{ name, mail string }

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
					all = append(all, liveForm{fmt.Sprintf("the form %s of the site %s (%s)", f.Path, site.Name, env.Name), f.Mail})
				}
			}
		}
	}
	return all, nil
}

// strandedForms describes those of some forms that have lost their recipient.
func (d *Directory) strandedForms(ctx context.Context, forms []liveForm) (lost []string) {
	for _, f := range forms {
		if to, err := d.Store.Resolve(ctx, f.mail); err == nil && !to.Known() {
			lost = append(lost, "the recipient of "+f.name+"; the postmaster now gets its mail")
		}
	}
	return lost
}
