package feature

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"trivet/storage"
)

// Section is a heading in the view of an account. The pages need the message "entry.section-SECTION".
type Section string

// The sections.
const (
	Addresses Section = "addresses" // which addresses reach the account
	Delivery  Section = "delivery"  // where its mail goes
	Access    Section = "access"    // who may read its data or send as it
	Rights    Section = "rights"    // what it owns, and may use of others
)

// Sections lists the sections in their order.
var Sections = []Section{Addresses, Delivery, Access, Rights}

// WholeSystem is the [Item.Scope] of what no domain's administrator may change.
const WholeSystem = "*"

// View shows items in a section. The pages need the message "lock.kind-KIND".
type View struct {
	Section Section
	Kind    string // by default that of the Data
	List    Lister // by default that of the Data
	Remove  Action // nil for what can only be handed over
	// Forwarders is a query for the IDs of the accounts that may have an item with [Item.Forwards].
	Forwarders string
	// Leave, if set, does what the departure of the account's owner requires.
	Leave func(ctx context.Context, d Departure, item Item) error
}

// Action changes one item of an account.
type Action func(context.Context, *storage.Store, storage.Account, Item) error

// Departure is one run of 'trivet account offboard'. The account is already locked out.
type Departure struct {
	Store              *storage.Store
	Account, Successor storage.Account
	NoAccess           bool // the successor is to read no stored mail
}

// AtDeparture is a [View.Leave] that calls the action.
func (do Action) AtDeparture(ctx context.Context, d Departure, item Item) error {
	return do(ctx, d.Store, d.Account, item)
}

// Show returns the Views of a kind whose items all appear in one section.
func Show(section Section, remove Action) []View { return []View{{Section: section, Remove: remove}} }

// ShowForwarding returns the Views of a kind whose items can pass mail on. See [View.Forwarders].
func ShowForwarding(forwarders string, remove Action) []View {
	return []View{{Section: Delivery, Remove: remove, Forwarders: forwarders}}
}

// Views returns the views of all features in a section, by kind, with their defaults filled in.
func Views(section Section) (all []View) {
	for _, d := range declared {
		for _, v := range d.Views {
			v.Kind = cmp.Or(v.Kind, d.Kind)
			if v.List == nil {
				v.List = d.List
			}
			if v.Section == section {
				all = append(all, v)
			}
		}
	}

	slices.SortFunc(all, func(a, b View) int { return cmp.Compare(a.Kind, b.Kind) })
	return all
}

// With returns a [Lister] that completes each item.
func (list Lister) With(complete func(*Item)) Lister {
	return func(ctx context.Context, s *storage.Store, a storage.Account) ([]Item, error) {
		items, err := list(ctx, s, a)
		for i := range items {
			complete(&items[i])
		}
		return items, err
	}
}

// OfSystem sets the scope of an item to [WholeSystem].
func OfSystem(item *Item) { item.Scope = WholeSystem }

// OfName sets the scope of an item to its name, which is an address or a domain.
func OfName(item *Item) { item.Scope = item.Name }

// Grantee returns the address in a Detail of the form "ADDRESS: RIGHT".
func (i Item) Grantee() string { return i.Detail[:max(0, strings.LastIndex(i.Detail, ": "))] }
