package sign

import (
	"embed"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
)

//go:embed lists
var files embed.FS

// Entries maps the name of a list to its lines, in the format of the files in the lists directory.
type Entries map[string][]string

// Limits on the operator's additions.
const (
	MaxEntries = 200 // most entries in one list
	MaxEntry   = 300 // bytes
)

// Lists holds the brands, domains and phrases that signs match. It is immutable.
type Lists struct {
	tenants, shorteners, hosters, freemail     domains
	providers, trackers, redirectors, suffixes domains
	roles, requests, lures, pitches, frauds    phrases
	brands                                     brands

	brandShapes, listedShapes shapes // of the words of brands, and also of roles and lures
}

type list interface{ add(entry string) error }

func (l *Lists) byName() map[string]list {
	return map[string]list{
		"brands": &l.brands, "tenants": &l.tenants, "shorteners": &l.shorteners,
		"hosters": &l.hosters, "freemail": &l.freemail, "providers": &l.providers,
		"trackers": &l.trackers, "redirectors": &l.redirectors, "suffixes": &l.suffixes,
		"roles": &l.roles, "requests": &l.requests, "lures": &l.lures,
		"pitches": &l.pitches, "frauds": &l.frauds,
	}
}

// ListNames returns the sorted names of all lists.
func ListNames() []string { return slices.Sorted(maps.Keys(new(Lists).byName())) }

// Shipped returns the built-in lists.
var Shipped = sync.OnceValue(func() *Lists {
	l, err := NewLists(nil)
	if err != nil {
		panic(err) // the files are part of the binary
	}
	return l
})

// NewLists returns the built-in lists with added entries. It ignores entries for unknown lists,
// which a later release may have stored.
func NewLists(added Entries) (*Lists, error) {
	l := &Lists{}
	for name, list := range l.byName() {
		text, err := files.ReadFile("lists/" + name + ".txt")
		if err != nil {
			return nil, err
		}
		if len(added[name]) > MaxEntries {
			return nil, fmt.Errorf("%s takes at most %d entries", name, MaxEntries)
		}
		for _, entry := range append(lines(string(text)), added[name]...) {
			if len(entry) > MaxEntry {
				return nil, fmt.Errorf("an entry may have at most %d bytes", MaxEntry)
			}
			if err := list.add(entry); err != nil {
				return nil, fmt.Errorf("%s: %w", name, err)
			}
		}
	}
	l.brandShapes, l.listedShapes = shapes{}, shapes{}
	l.brandShapes.add(&l.brands.names)
	for _, p := range []*phrases{&l.brands.names, &l.roles, &l.lures} {
		l.listedShapes.add(p)
	}
	return l, nil
}

// lines returns the lines of a data file that are neither empty nor comments.
func lines(text string) []string {
	return slices.DeleteFunc(strings.Split(text, "\n"), func(line string) bool {
		return line == "" || line[0] == '#'
	})
}

// Shared reports whether many unrelated people send from or link to host, so that its reputation
// says nothing about any one of them.
func (l *Lists) Shared(host string) bool {
	return l.providers.has(host) || l.freemail.has(host) || l.trackers.has(host) ||
		l.tenants.has(host) || l.shorteners.has(host) || l.hosters.has(host)
}

// Freemail reports whether anybody can get a mailbox at domain.
func (l *Lists) Freemail(domain string) bool { return l.freemail.has(domain) }
