package settings

import (
	"cmp"
	"context"
	"errors"
	"html"
	"strings"

	"trivet/internal/mail"
	"trivet/internal/protocol/jmap"
)

func (s *service) identityModule() jmap.Module {
	t := &table{name: "Identity", load: s.identities,
		properties: []string{"name", "email", "replyTo", "bcc", "textSignature", "htmlSignature", "mayDelete"},
		create:     s.createIdentity, update: s.updateIdentity, destroy: s.destroyIdentity}
	return t.module(jmap.Submission)
}

// currentIdentities reads the account again, because the request may have changed its name.
func (s *service) currentIdentities(ctx context.Context, u *jmap.User) (*mail.User, mail.Identities, error) {
	account, err := s.store.Account(ctx, u.Account.ID)
	if err != nil {
		return nil, nil, err
	}
	user := s.mail.For(account)
	all, err := user.Identities(ctx)
	return user, all, err
}

func (s *service) identities(ctx context.Context, u *jmap.User) (records []jmap.Record, _ error) {
	_, all, err := s.currentIdentities(ctx, u)
	for _, i := range all {
		text, markup := cmp.Or(i.Signature, i.DefaultSignature), i.HTMLSignature
		if markup == "" && i.Logo != "" {
			markup = strings.ReplaceAll(html.EscapeString(text), "\n", "<br>") + i.Logo
		}
		records = append(records, jmap.Record{"id": i.ID(), "name": i.From().Name, "email": i.Address,
			"replyTo": i.ReplyTo, "bcc": i.Bcc, "textSignature": text, "htmlSignature": markup, "mayDelete": i.Added})
	}
	return records, err
}

func identityFields(i *mail.Identity) jmap.Record {
	return jmap.Record{"name": &i.Name, "replyTo": &i.ReplyTo, "bcc": &i.Bcc,
		"textSignature": &i.Signature, "htmlSignature": &i.HTMLSignature}
}

func (s *service) createIdentity(ctx context.Context, c *jmap.Call, o jmap.Object) (string, error) {
	var i mail.Identity
	fields := identityFields(&i)
	fields["email"] = &i.Address
	if err := o.Decode(fields); err != nil {
		return "", err
	}
	err := s.mail.For(c.User.Account).AddIdentity(ctx, i)
	if errors.Is(err, mail.ErrIdentityExists) {
		return "", alreadyExists(err.Error(), i.ID())
	}
	return i.ID(), identityError(err)
}

func (s *service) updateIdentity(ctx context.Context, c *jmap.Call, old jmap.Record, changed jmap.Object) error {
	user, all, err := s.currentIdentities(ctx, c.User)
	if err != nil {
		return err
	}
	i, _ := all.Find(old["email"].(string)) // if it has gone, the update fails
	if err := changed.Decode(identityFields(&i)); err != nil {
		return err
	}
	return identityError(user.UpdateIdentities(ctx, i))
}

func (s *service) destroyIdentity(ctx context.Context, c *jmap.Call, old jmap.Record) error {
	return s.mail.For(c.User.Account).RemoveIdentity(ctx, old["email"].(string))
}

func identityError(err error) error {
	switch {
	case errors.Is(err, mail.ErrNoIdentity):
		return jmap.Errorf("forbiddenFrom", "%v", err)
	case errors.Is(err, mail.ErrInvalidName):
		return jmap.InvalidProperties(err.Error(), "name")
	}
	return err
}
