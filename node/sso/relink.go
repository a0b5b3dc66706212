package sso

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"strings"

	"trivet/auth"
	"trivet/node/control"
	"trivet/storage"
	"trivet/storage/identity"
)

// The subject of an OpenID link is the issuer, a space, and the person's ID there. This file keeps
// links working when the issuer changes. The new issuer may be the same provider at another URL, or
// another provider that gives the same IDs to other people.

// idOf returns the person's ID in a subject.
func idOf(subject string) string {
	_, id, _ := strings.Cut(subject, " ")
	return id
}

// uuid matches an ID that two providers do not have in common by chance.
var uuid = regexp.MustCompile(`^(?i)[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$`)

// admitOpenID is [Service.admit] for a person who may be linked under an earlier subject. It moves
// that link to the current subject.
func (s *Service) admitOpenID(
	ctx context.Context, p provider, who auth.Person,
) (storage.Account, error) {
	link, err := s.findLink(ctx, p, who)
	if err != nil {
		return storage.Account{}, err
	}

	who.Subject = cmp.Or(who.GlobalSubject, who.Subject)
	if link.Subject != "" && link.Subject != who.Subject {
		err := s.Store.Identities.MoveLinks(ctx, p.source, identity.Move{From: link.Subject, To: who.Subject})
		s.journal.NoteChange(kindOIDC, Relink.Name, link.Address, err)
		if err != nil {
			return storage.Account{}, err
		}
	}
	return s.admit(ctx, p.source, p.settings.Policy, who)
}

// findLink returns a person's link, or the zero value. A link under a former issuer counts if it has
// the person's ID, and either that is a UUID or the address agrees too.
func (s *Service) findLink(ctx context.Context, p provider, who auth.Person) (identity.Link, error) {
	for _, subject := range []string{who.GlobalSubject, who.Subject} {
		link, err := s.Store.Identities.LinkTo(ctx, p.source, subject)
		if err != nil || link.Subject != "" {
			return link, err
		}
	}
	former, err := s.formerLinks(ctx, p.source, p.settings.Issuer)
	address, _, _ := s.locate(ctx, who.Address) // without an address, no address agrees
	for _, link := range former {
		id := idOf(link.Subject)
		if id != idOf(who.Subject) && id != idOf(who.GlobalSubject) {
			continue
		}
		if uuid.MatchString(id) || link.Address == address {
			return link, nil
		}
		err = fmt.Errorf("%w: %q has the ID that %s had under a former issuer; see 'trivet sso list'",
			auth.ErrCredentials, who.Address, link.Address)
	}
	return identity.Link{}, err
}

func (s *Service) formerLinks(
	ctx context.Context, at storage.IdentitySource, issuer string,
) ([]identity.Link, error) {
	return s.Store.Identities.LinksWithout(ctx, at, issuer+" ")
}

// Relinked counts the links that were moved to the current issuer.
type Relinked struct {
	Relinked int `json:"relinked"`
}

const opRelink = "relink accounts"

// relink moves all links of a domain to its current issuer.
func (s *Service) relink(ctx context.Context, in control.Named) (out Relinked, err error) {
	var settings OIDC
	at, err := s.namedSource(ctx, opRelink, kindOIDC, in.Name, &settings)
	if err != nil {
		return out, err
	}
	former, err := s.formerLinks(ctx, at, settings.Issuer)
	var moves []identity.Move
	for _, link := range former {
		moves = append(moves,
			identity.Move{From: link.Subject, To: settings.Issuer + " " + idOf(link.Subject)})
	}
	if err := errors.Join(err, s.Store.Identities.MoveLinks(ctx, at, moves...)); err != nil {
		return out, err
	}
	left, err := s.formerLinks(ctx, at, settings.Issuer)
	if len(left) > 0 {
		err = control.Invalid(opRelink, "%d are relinked, but the IDs of %d belong to other accounts "+
			"by now; see 'trivet sso unlink %s'", len(former)-len(left), len(left), left[0].Address)
	}
	return Relinked{len(former) - len(left)}, err
}
