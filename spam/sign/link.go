package sign

import (
	"encoding/base64"
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"sync"

	"trivet/spam"
	"trivet/spam/threat"
)

const (
	maxLinks      = 30 // links examined
	maxHosts      = 6  // a message with more is a digest; phishing wants one click
	maxRecipients = 4  // recipient addresses searched for in links
)

// foreignLinks returns the links to examine. It returns none for a digest, or if the author links
// to its own site (home), because newsletters also use shorteners and storage buckets.
func (m *mail) foreignLinks() (links []threat.Link, home bool) {
	links = m.body.Links[:min(len(m.body.Links), maxLinks)]
	if len(links) == 0 || m.fromBrand() {
		return nil, false
	}
	own := "." + threat.Organization(m.domain)
	hosts := make([]string, 0, maxLinks)
	for _, l := range links {
		if (strings.HasSuffix(l.Host, own) || l.Host == own[1:]) && m.DMARC != "fail" &&
			!m.lists.tenants.has(m.domain) {
			return nil, true
		}
		if !slices.Contains(hosts, l.Host) {
			hosts = append(hosts, l.Host)
		}
	}
	if m.isNewsletter(hosts) {
		return nil, true
	}
	if len(hosts) > maxHosts {
		return nil, false
	}
	return links, false
}

// isNewsletter reports whether the message is bulk mail from an authenticated, unshared domain,
// with every link rewritten by a mailing service.
func (m *mail) isNewsletter(hosts []string) bool {
	direct := func(host string) bool { return !m.lists.trackers.has(host) }
	return m.author.Proven && !slices.ContainsFunc(hosts, direct) && !m.lists.Shared(m.domain) &&
		isBulk(m.Message)
}

// linkTo formats the host of the first link that is in list, or returns "" if there is none.
func (m *mail) linkTo(list *domains, format string) string {
	for i, l := range m.foreign {
		if (i == 0 || l.Host != m.foreign[i-1].Host) && list.has(l.Host) && !m.isOwnTenant(l.Host) {
			return fmt.Sprintf(format, l.Host)
		}
	}
	return ""
}

// isOwnTenant reports whether host belongs to the trial account of a proven author, which sign.tenant
// counts already. App Engine gives an application one name for mail and another for pages.
func (m *mail) isOwnTenant(host string) bool {
	return m.author.Proven && m.lists.tenants.has(m.domain) &&
		host == strings.Replace(m.domain, ".appspotmail.com", ".appspot.com", 1)
}

func shortener(m *mail) string {
	return m.linkTo(&m.lists.shorteners, "a link hides its target behind the shortener %s")
}

// addressInName matches the name that a hoster gives to a rented server.
var addressInName = regexp.MustCompile(`(\d{1,3}[.-]){4}.*[a-z]`)

func freeHosting(m *mail) string {
	for _, l := range m.foreign {
		if addressInName.MatchString(l.Host) {
			return "a link leads to " + l.Host + ", a rented server without a name of its own"
		}
	}
	return m.linkTo(&m.lists.hosters, "a link leads to %s, where anybody can publish a page")
}

func linkSuffix(m *mail) string {
	return m.linkTo(&m.lists.suffixes,
		"a link leads to %s, under a suffix that is common for throwaway domains")
}

func openRedirect(m *mail) string {
	for _, l := range m.foreign {
		if m.lists.redirectors.has(l.Host) &&
			containsAny(l.URL, "=http", "/url?", "/amp/", "/ck/a", "/link?", "adurl=", "/c/s/") {
			return "a link uses " + l.Host + " to forward to another site"
		}
	}
	return ""
}

// recipientInLink detects a link that carries a recipient's address, as used to prefill a fake
// login form. All recipients see the explanation, so it names none.
func recipientInLink(m *mail) string {
	for _, to := range m.Recipients[:min(len(m.Recipients), maxRecipients)] {
		if to.Address == "" || len(m.foreign) == 0 {
			continue
		}
		escaped := strings.Replace(to.Address, "@", "%40", 1)
		encoded := base64.RawStdEncoding.EncodeToString([]byte(to.Address))
		for _, l := range m.foreign {
			if containsAny(l.URL, to.Address, escaped, encoded) && !isBulk(m.Message) &&
				!containsAny(strings.ToLower(l.URL+l.Text), "unsub", "optout", "abmeld") {
				return "a link to " + l.Host + " carries the recipient's address"
			}
		}
	}
	return ""
}

func linkShowsBrand(m *mail) string {
	brands := &m.lists.brands.domains
	for _, l := range m.foreign {
		if shown := l.Claimed(); brands.has(shown) && !brands.has(l.Host) &&
			!isBulk(m.Message) {
			return fmt.Sprintf("a link shows %s, but leads to %s", shown, l.Host)
		}
	}
	return ""
}

// WithoutCountedClicks clears, in place, the text of click-tracking links, whose text harmlessly
// differs from their target. These lead to a mailing service or to the sender of a newsletter.
// A redirector's link whose target the message shows anyway, as in Google's invitations, becomes a
// link to that target.
func (l *Lists) WithoutCountedClicks(m *spam.Message, links []threat.Link) []threat.Link {
	own := sync.OnceValue(func() (domains []string) {
		if m.DMARC == "fail" || !isBulk(m) {
			return nil
		}
		for _, address := range []string{m.Sender(), m.MailFrom} {
			domains = append(domains, threat.Organization(threat.Author{Address: address}.Domain()))
		}
		return domains
	})
	for i, link := range links {
		if target := l.shownTarget(link, links); target != nil {
			link.Host, link.URL = strings.ToLower(target.Hostname()), target.String()
			links[i] = link
		}
		if link.Claimed() != "" &&
			(l.trackers.has(link.Host) || slices.Contains(own(), threat.Organization(link.Host))) {
			links[i].Text = ""
		}
	}
	return links
}

// shownTarget returns the address to which a redirector's link forwards, if the link's text shows
// that host or another of the first links leads to it directly. Otherwise it returns nil.
func (l *Lists) shownTarget(link threat.Link, all []threat.Link) *url.URL {
	_, query, forwards := strings.Cut(link.URL, "/url?")
	if !forwards || !l.redirectors.has(link.Host) {
		return nil
	}
	values, _ := url.ParseQuery(query) // a damaged parameter is left out
	target, err := url.Parse(values.Get("q"))
	if err != nil || target.Host == "" || len(values["q"])+len(values["url"]) > 1 {
		return nil
	}
	host := strings.ToLower(target.Hostname())
	direct := func(other threat.Link) bool { return other.Host == host }
	if link.Claimed() == host || slices.ContainsFunc(all[:min(len(all), maxLinks)], direct) {
		return target
	}
	return nil
}

func containsAny(text string, parts ...string) bool {
	return slices.ContainsFunc(parts, func(p string) bool { return strings.Contains(text, p) })
}
