package dav

import (
	"cmp"
	"net/http"
	"slices"
	"strings"

	"trivet/dav/wire"
)

// maxPrincipals is the maximum number of search results per word.
const maxPrincipals = 200

func (r *request) searchableProperties() error {
	searchable := func(name string, description wire.XML) wire.XML {
		return wire.Tag("D:principal-search-property", wire.Tag("D:prop", wire.Tag(name)),
			`<D:description xml:lang="en">`+description+"</D:description>")
	}
	return r.document(http.StatusOK, "D:principal-search-property-set",
		searchable("D:displayname", "Name"), searchable("C:calendar-user-address-set", "Address"),
		searchable("CS:email-address-set", "Email address"))
}

// searchPrincipals matches each word against names and addresses, regardless of the property
// searched.
func (l *listing) searchPrincipals(_ resource, body *wire.Element) error {
	var words []string
	for _, e := range body.All("D:property-search", "D:match") {
		if word := strings.TrimPrefix(e.Text(), "mailto:"); !slices.Contains(words, word) {
			words = append(words, word)
		}
	}
	return l.addPrincipals(words, body.Attr("test") == "anyof")
}

func (l *listing) addPrincipals(words []string, anyOf bool) error {
	needed, hits := len(words), map[string]int{}
	if anyOf {
		needed = 1
	}
	for _, word := range words {
		found, err := l.user.Principals(l.ctx, word, maxPrincipals)
		for _, who := range found {
			if hits[who.Address]++; hits[who.Address] == needed {
				err = cmp.Or(err, l.add(principal(who)))
			}
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// expandProperty answers the expand-property report (RFC 3253, 3.8).
func (r *request) expandProperty(target resource, body *wire.Element) error {
	answer := r.expanded(target, body)
	if r.err != nil {
		return r.err
	}
	return r.document(http.StatusMultiStatus, "D:multistatus", answer)
}

func (r *request) expanded(res resource, asked *wire.Element) wire.XML {
	var found, missing []wire.XML
	all := r.properties(res)
	for _, e := range asked.All("D:property") {
		name := wire.Name(cmp.Or(e.Attr("namespace"), "DAV:"), e.Attr("name"))
		if get := all[name]; get != nil {
			found = append(found, wire.Tag(name, r.follow(get(), e)))
		} else if name != "" {
			missing = append(missing, wire.Tag(name))
		}
	}
	return response(res.href, found, missing)
}

// follow expands a value that is the URL of one local resource, if the client asked for properties
// of that resource.
func (r *request) follow(value wire.XML, asked *wire.Element) wire.XML {
	parsed, _ := wire.Parse(strings.NewReader(wire.Document("D:prop", value)), len(value))
	if hrefs := parsed.All("D:href"); len(hrefs) == 1 && len(asked.Children) > 0 {
		if next, err := r.locate(hrefs[0].Text()); err == nil && r.load(&next) == nil {
			return r.expanded(next, asked)
		}
	}
	return value
}
