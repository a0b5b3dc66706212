package threat

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"golang.org/x/text/unicode/norm"

	"trivet/internal/base/textutil"
	"trivet/spam"
	"trivet/storage/message"
)

// Known holds a recipient's contacts, for detecting impersonation. Domains are organisational
// domains.
type Known struct {
	Domains []string
	Names   map[string][]string // addresses by display name, in the form of [PlainName]
}

// Author is the claimed author of a message.
type Author struct {
	Name    string // display name, decoded
	Address string
	Reply   string // the Reply-To address, if any
	Proven  bool   // DMARC passes for the domain, or it signed the message
}

// Domain returns the address's domain in A-labels, or "" if it has no valid domain.
func (a Author) Domain() string {
	if !strings.Contains(a.Address, "@") {
		return ""
	}
	return domainOf(a.Address)
}

// AuthorOf reads the author of a message from its envelope.
func AuthorOf(e *message.Envelope, proven bool) Author {
	a := Author{Proven: proven}
	if i := slices.IndexFunc(e.From, func(m message.Address) bool { return m.Kind == message.Mailbox }); i >= 0 {
		a.Name, a.Address = asSeen(message.DecodeHeader(e.From[i].Name)), e.From[i].Addr()
	}
	if i := slices.IndexFunc(e.ReplyTo, func(m message.Address) bool { return m.Kind == message.Mailbox }); i >= 0 {
		a.Reply = e.ReplyTo[i].Addr()
	}
	return a
}

// maxAuthor is the number of bytes of a display name that are examined.
const maxAuthor = 1024

// asSeen truncates text, normalises it to NFKC and removes invisible characters.
func asSeen(text string) string {
	text = text[:min(len(text), maxAuthor)]
	return strings.Map(func(r rune) rune {
		if unicode.Is(unicode.Cf, r) {
			return -1
		}
		return r
	}, norm.NFKC.String(text))
}

// PlainName returns a form of a display name in which look-alikes are equal. It returns "" for a
// name of fewer than two words, which does not identify a person.
func PlainName(name string) string {
	words := strings.FieldsFunc(strings.ToLower(name), func(r rune) bool { return unicode.IsSpace(r) || strings.ContainsRune(`"'.,;()<>`, r) })
	if len(words) < 2 {
		return ""
	}
	for i, w := range words {
		words[i] = Skeleton(w)
	}
	slices.Sort(words) // "Doe, Jane" is "Jane Doe"
	return strings.Join(words, " ")
}

// Phishing detects misleading author names and links, including imitations of own, the
// organisational domains hosted here.
func Phishing(a Author, links []Link, own []string) []spam.Reason {
	return append(author(a, own), linkReasons(a, links, own)...)
}

func domainOf(address string) string {
	return canonicalHost(textutil.DomainOf(address))
}

// author detects misleading From and Reply-To fields.
func author(a Author, hosted []string) []spam.Reason {
	var reasons []spam.Reason
	domain := Organization(domainOf(a.Address))
	if domain == "" {
		return nil
	}
	own := slices.Contains(hosted, domain)
	if other := addressIn(a.Name); other != "" && Organization(other) != domain {
		points := 1.3
		if slices.Contains(hosted, Organization(other)) {
			points = 4
		}
		reasons = append(reasons, spam.Reason{Name: "phishing.display-address", Points: points,
			Text: fmt.Sprintf("the sender's name shows an address of %s, the message is from %s", shown(other), shown(domain))})
	}
	if name := strings.ToLower(a.Name); !own && slices.ContainsFunc(hosted, func(d string) bool { return containsWord(name, d) }) {
		points := 2.5
		if a.Proven { // registrars and hosted services legitimately mention the domain
			points = 1.5
		}
		reasons = append(reasons, spam.Reason{Name: "phishing.own-name", Points: points,
			Text: fmt.Sprintf("the sender calls itself %s, the message is from %s", shown(a.Name), shown(domain))})
	}
	if like, how := LookAlike(domain, hosted); how > 0 {
		reasons = append(reasons, spam.Reason{Name: "phishing.look-alike", Points: 3.5 * how,
			Text: fmt.Sprintf("the sender's domain %s looks like %s", shown(domain), shown(like))})
	}
	if reply := Organization(domainOf(a.Reply)); a.Reply != "" && reply != domain && own && !slices.Contains(hosted, reply) {
		reasons = append(reasons, spam.Reason{Name: "phishing.reply-to", Points: 1.5,
			Text: fmt.Sprintf("replies go to %s, not to the sender's domain", shown(reply))})
	}
	return reasons
}

// containsWord reports whether the first occurrence of domain in text stands alone, rather than in
// a longer name or an address.
func containsWord(text, domain string) bool {
	at := strings.Index(text, domain)
	if at < 0 {
		return false
	}
	part := func(r byte) bool { return r >= 'a' && r <= 'z' || r >= '0' && r <= '9' || r == '-' || r == '@' }
	end := at + len(domain)
	return (at == 0 || !part(text[at-1])) && (end == len(text) || !part(text[end]))
}

// Personal detects an author who imitates one of a recipient's contacts. Its reasons reveal those
// contacts, so only that recipient may see them.
func Personal(a Author, k Known) []spam.Reason {
	var reasons []spam.Reason
	domain := Organization(domainOf(a.Address))
	if domain == "" {
		return nil
	}
	name := PlainName(a.Name)
	if addresses := k.Names[name]; name != "" && len(addresses) > 0 &&
		!slices.ContainsFunc(addresses, func(s string) bool { return strings.EqualFold(s, a.Address) || Organization(domainOf(s)) == domain }) {
		reasons = append(reasons, spam.Reason{Name: "phishing.known-name", Points: 2.5,
			Text: fmt.Sprintf("it uses the name of your contact %s with a different address", shown(addresses[0]))})
	}
	if like, how := LookAlike(domain, k.Domains); how > 0 {
		reasons = append(reasons, spam.Reason{Name: "phishing.look-alike-known", Points: 3 * how,
			Text: fmt.Sprintf("the sender's domain %s looks like %s, to which you write", shown(domain), shown(like))})
	}
	return reasons
}

// addressIn returns the domain of the first email address in a display name, or "".
func addressIn(name string) string {
	for word := range strings.FieldsFuncSeq(name, func(r rune) bool { return r <= ' ' || strings.ContainsRune(`"'<>()[],;:`, r) }) {
		local, domain, found := strings.Cut(word, "@")
		if found && local != "" {
			if host := canonicalHost(strings.Trim(domain, ".")); host != "" {
				return host
			}
		}
	}
	return ""
}

// linkReasons detects misleading links. It reports each kind of reason once.
func linkReasons(a Author, links []Link, hosted []string) []spam.Reason {
	var reasons []spam.Reason
	add := func(name string, points float64, format string, args ...any) {
		if !slices.ContainsFunc(reasons, func(r spam.Reason) bool { return r.Name == name }) {
			reasons = append(reasons, spam.Reason{Name: name, Points: points, Text: fmt.Sprintf(format, args...)})
		}
	}
	seen := map[string]bool{} // a message repeats its hosts
	for _, l := range links {
		if says := claimed(l.Text); says != "" && Organization(says) != Organization(l.Host) {
			points := 1.0
			if a.Proven { // authenticated newsletters use click tracking
				points = 0.5
			}
			add("phishing.link-text", points, "a link shows %s and leads to %s", shown(says), shown(l.Host))
		}
		if l.User && posesAsHost(l) {
			add("phishing.link-user", 2.5, "a link to %s has a user name before the host", shown(l.Host))
		}
		if seen[l.Host] {
			continue
		}
		seen[l.Host] = true
		if ip, ok := addressOf(l.Host); ok {
			if ip.IsGlobalUnicast() && !ip.IsPrivate() { // a phisher has no page in the reader's network
				add("phishing.link-address", 1.5, "a link leads to the address %s", shown(l.Host))
			}
		} else if like, how := LookAlike(Organization(l.Host), hosted); how > 0 &&
			Organization(l.Host) != Organization(domainOf(a.Address)) { // phishing.look-alike counts that domain
			add("phishing.link-look-alike", 3*how, "a link leads to %s, which looks like %s", shown(l.Host), shown(like))
		}
	}
	return reasons
}

// hostLike matches the start of a user name that readers take for a host name.
var hostLike = regexp.MustCompile(`^www\.|\.(com|net|org|gov|edu)($|[^a-z])`)

// longestUser is the length of the longest user name that does not push the host out of sight.
const longestUser = 64

// posesAsHost reports whether the user name in a link misleads about its host, as in
// https://bank.com@evil.example. Mail programs turn an address in a signature into
// http://name@domain, and instructions have links such as ftp://anonymous@host.
func posesAsHost(l Link) bool {
	_, rest, _ := strings.Cut(strings.ToLower(l.URL), ":")
	authority, path, _ := strings.Cut(strings.TrimLeft(rest, `/\`), "/")
	user := strings.TrimPrefix(authority[:max(0, strings.LastIndexByte(authority, '@'))], "mailto:")
	_, numeric := addressOf(l.Host)
	switch {
	case numeric, len(user) > longestUser, hostLike.MatchString(user), !isPlain(user):
		return true
	case path == "" && (l.Text == "" || strings.Contains(strings.ToLower(l.Text), authority)):
		return false // an address such as anna.li@example.org
	}
	name, _, _ := strings.Cut(user, ":")
	return claimed(name) != ""
}
