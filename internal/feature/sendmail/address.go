package sendmail

import (
	"context"
	"io"
	"os/user"
	"slices"
	"strconv"
	"strings"

	"trivet/internal/base/lazyregexp"
	"trivet/internal/mail/machine"
	"trivet/internal/mail/submit"
	"trivet/storage/engine"
)

var plainLogin = lazyregexp.New(`^[\w-]{1,32}(\.[\w-]{1,24})?$`)

// loginOf returns the name of a Unix user, or its number if no name can stand in an address.
func loginOf(uid uint32) string {
	number := strconv.FormatUint(uint64(uid), 10)
	if u, err := user.LookupId(number); err == nil && plainLogin.MatchString(u.Username) {
		return u.Username
	}
	return number
}

// send delivers a message of a Unix user. It returns a note if a recipient was refused, or the author replaced.
func (s *Server) send(ctx context.Context, login string, e Envelope, content io.Reader) (note string, err error) {
	p := submit.Program{ID: e.ID, Written: e.Written, Login: login, Name: e.Name, From: e.From, IsMachine: s.isMachine,
		Outside: s.Outside() != "none" && slices.Contains(strings.Split(s.Outside(), ","), login)}
	if p.Domain, err = s.homeDomain(ctx); err != nil {
		return "", err
	}
	if p.Address, err = s.addressOf(ctx, login); err != nil {
		return "", err
	}

	var to []string
	var notes []string
	for _, written := range e.To {
		addresses, err := s.expand(ctx, written, p.Domain)
		if err != nil {
			return "", err
		}
		if len(addresses) == 0 {
			notes = []string{noRoot}
		}
		to = append(to, addresses...)
	}
	if len(to) == 0 && notes != nil {
		return "", failure(exitNoUser, noRoot)
	}
	slices.Sort(to)

	sent, err := s.Submitter().SendFor(ctx, p, slices.Compact(to), content)
	if err != nil {
		return "", err
	}
	return strings.Join(append(notes, notesOn(sent, p.Address)...), "; "), nil
}

const noRoot = "no administrator can get the mail for root; see 'trivet account set --admin'"

// notesOn says in what a sent message differs from the one that was asked for.
func notesOn(sent submit.Sent, author string) (notes []string) {
	if sent.Refusal != nil {
		notes = append(notes, "the message was sent only to the other recipients, and the postmaster gets a bounce: "+sent.Refusal.Text)
	}

	switch {
	case sent.Moved:
		notes = append(notes, "sent as "+author+", with "+sent.Replaced+" in Reply-To; give the first as the sender, or log in by SMTP")
	case sent.Replaced != "":
		notes = append(notes, "sent as "+author+", not as "+sent.Replaced+"; give the first as the sender, or log in by SMTP")
	}
	return notes
}

// homeDomain returns the hosted domain in which the machine has its name, or else the oldest.
func (s *Server) homeDomain(ctx context.Context) (string, error) {
	names, err := engine.List(ctx, s.Store.Core.(*engine.Engine), `SELECT name FROM domain
		ORDER BY iif(substr('.' || ?, -length(name) - 1) = '.' || name, -length(name), 0), id LIMIT 1`, engine.FirstText, s.Hostname())
	if err == nil && len(names) == 0 {
		err = failure(exitTemporary, "no domain is hosted yet; see 'trivet domain add'")
	}
	return strings.Join(names, ""), err
}

// addressOf returns LOGIN@HOST. If the host's name is a hosted domain, a prefix keeps that apart from accounts.
func (s *Server) addressOf(ctx context.Context, login string) (string, error) {
	for _, prefix := range []string{"", "unix."} {
		address := prefix + login + "@" + s.Hostname()
		if to, err := s.Store.Resolve(ctx, address); err != nil || !to.Route.Assigned() {
			return address, err
		}
	}
	return "", failure(exitDenied, "unix.%s@%s is somebody's address, so this user has none; rename either", login, s.Hostname())
}

// expand returns the addresses for a recipient. A name on this machine means the same name in the home domain.
// The administrators get the mail for root, and for Unix users who have no such address.
func (s *Server) expand(ctx context.Context, written, home string) ([]string, error) {
	name, domain, _ := strings.Cut(written, "@")
	address := written
	if s.isMachine(domain) {
		address = name + "@" + home
	}

	to, err := s.Store.Resolve(ctx, address)
	if err != nil {
		return []string{address}, nil // submission names the fault
	}

	isRoot := strings.EqualFold(name, "root")
	nobodys := to.Local && !to.Route.Assigned()
	if isRoot && (nobodys || s.isMachine(domain)) || nobodys && s.isMachine(domain) && isUnixUser(name) {
		addresses, err := s.Store.People.Administrators(ctx)
		if to.Route.Assigned() { // such as an alias root@ for a pager
			addresses = append(addresses, address)
		}
		return addresses, err
	}
	return []string{address}, nil
}

func isUnixUser(name string) bool {
	_, err := user.Lookup(name)
	return err == nil
}

// isMachine reports whether the domain of an address is missing, or names this machine.
func (s *Server) isMachine(domain string) bool { return machine.IsNamedBy(domain, s.Hostname()) }
