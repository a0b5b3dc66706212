package correction

import (
	"slices"
	"strings"

	"trivet/internal/base/textutil"
	"trivet/internal/feature/correction/state"
	"trivet/spam"
	"trivet/spam/sender"
	"trivet/spam/sign"
	"trivet/spam/threat"
	"trivet/storage"
)

// maxSigners bounds the signatures that count as origins.
const maxSigners = 4

func senderOf(m *spam.Message) string { return untagged(m.Sender()) }

// untagged removes the subaddress (RFC 5233), which robots change for each ticket or report.
func untagged(address string) string {
	plus, at := strings.IndexByte(address, '+'), strings.LastIndexByte(address, '@')
	if plus < 1 || plus > at {
		return address
	}
	return address[:plus] + address[at:]
}

func authorOf(m *spam.Message) state.Origin {
	return state.Origin{Kind: state.Author, Name: textutil.DomainOf(senderOf(m))}
}

// domainsOf returns the domains that vouch for a message: its signers, then that of its reverse path.
func domainsOf(m *spam.Message) (all []state.Origin) {
	for _, s := range m.DKIM {
		signer := state.Origin{Kind: state.Signer, Name: strings.ToLower(s.Domain)}
		if s.Result == "pass" && len(all) < maxSigners && !slices.Contains(all, signer) {
			all = append(all, signer)
		}
	}
	if m.SPF == "pass" {
		domain := strings.ToLower(textutil.DomainOf(m.MailFrom))
		if !sign.Shipped().Shared(domain) { // a provider's subdomains belong to different customers
			domain = threat.Organization(domain)
		}
		all = append(all, state.Origin{Kind: state.Envelope, Name: domain})
	}
	return slices.DeleteFunc(all, func(o state.Origin) bool { return !storable(o.Name) })
}

func storable(name string) bool { return name != "" && len(name) <= storage.MaxReputationName }

func networkOf(m *spam.Message) state.Origin {
	return state.Origin{Kind: state.Network, Name: sender.Network(m.IP)}
}

// distinctOrigins returns the origins by which to recognise a message's sender. Forgers can use a large
// provider or a local relay too, so those count only if there is nothing better.
func distinctOrigins(m *spam.Message) []state.Origin {
	shared := sign.Shipped().Shared
	all := domainsOf(m)
	if own := slices.DeleteFunc(slices.Clone(all), func(o state.Origin) bool { return shared(o.Name) }); len(own) > 0 {
		all = own
	}
	relayed := m.IP.IsPrivate() || m.IP.IsLoopback() || shared(strings.ToLower(m.Reverse))
	if m.IP.IsValid() && (len(all) == 0 || !relayed) {
		all = append(all, networkOf(m))
	}
	return all
}

// correctionsFor returns the corrections that follow from a user's action on a message. Allowing a
// proven author allows no unproven mail, and blocking unproven mail does not block the proven author.
func correctionsFor(m *spam.Message, cause state.Cause, at int64) (all []state.Correction) {
	if !storable(senderOf(m)) {
		return nil
	}
	var origins []state.Origin
	if m.Domain != "" || cause != state.Junk {
		origins = append(origins, authorOf(m))
	}
	if m.Domain == "" || cause == state.Junk {
		origins = append(origins, distinctOrigins(m)...)
	}
	for _, o := range origins {
		all = append(all, state.Correction{Address: senderOf(m), Origin: o, Cause: cause, At: at})
	}
	return all
}

// match returns the correction for the strongest origin of a message that has one. Those for the
// message's writer come first.
func match(m *spam.Message, all []state.Correction) (state.Correction, bool) {
	origins := []state.Origin{authorOf(m)}
	if m.Domain == "" {
		origins = slices.Concat(distinctOrigins(m), domainsOf(m), []state.Origin{networkOf(m)})
	}
	for _, o := range append(narrowed(origins, writerOf(m)), origins...) {
		if c, found := inForce(senderOf(m), o, all); found {
			return c, !isNeighbour(m, c, all)
		}
	}
	return state.Correction{}, false
}

// isNeighbour reports whether m shares only the network of an allowed message, and fails SPF where that
// one passed.
func isNeighbour(m *spam.Message, c state.Correction, all []state.Correction) bool {
	passed := func(other state.Correction) bool { return other.Origin.Kind == state.Envelope && other.At == c.At }
	return c.Origin.Kind == state.Network && c.Cause != state.Junk &&
		(m.SPF == "fail" || m.SPF == "softfail") && slices.ContainsFunc(all, passed)
}

// reasonsFor returns the reason that corrections give for a message, if any.
func reasonsFor(m *spam.Message, all []state.Correction) []spam.Reason {
	c, found := match(m, all)
	if !found {
		return nil
	}
	r := spam.Reason{Name: spam.ReasonAllowed}
	switch c.Cause {
	case state.Junk:
		r.Name = spam.ReasonBlocked
		r.Text = "you marked mail from " + subjectOf(c) + " as spam"
	case state.NotJunk:
		r.Text = "you marked mail from " + subjectOf(c) + " as not spam"
	case state.Replied:
		r.Text = "you replied to " + subjectOf(c)
	case state.Imported:
		r.Text = "you kept or answered imported mail from " + subjectOf(c)
	}
	return []spam.Reason{r}
}
