package mail

import (
	"cmp"
	"maps"
	"net/http"
	"net/url"
	"slices"

	service "trivet/internal/mail"
	"trivet/web"
)

// prefOrder has the order of each list that is not newest first, as a URL query. All searches
// share one entry.
const prefOrder = "mail.order"

// listOrder is an order that a list offers. Its text has the key "mail.order-" + Name.
type listOrder struct {
	Name  string
	order service.Order
}

// Orders returns the orders that the list offers, the default first.
func (l *listing) Orders() []listOrder {
	person := listOrder{"sender", service.BySender}
	if l.Folder.outgoing() {
		person = listOrder{"recipient", service.ByRecipient}
	}
	return []listOrder{
		{"newest", service.NewestFirst}, {"oldest", service.OldestFirst},
		{"unread", service.UnreadFirst}, person, {"subject", service.BySubject},
		{"size", service.LargestFirst},
	}
}

// OrderKey returns the name under which the list's order is stored.
func (l *listing) OrderKey() string {
	if l.Searched() {
		return "search"
	}
	return l.Kind
}

// chosenOrder returns the order of a list by the account's preferences.
func (l *listing) chosenOrder(chosen url.Values) listOrder {
	offered := l.Orders()
	return offered[max(0, slices.IndexFunc(offered, func(o listOrder) bool {
		return o.Name == chosen.Get(l.OrderKey())
	}))]
}

// changeOrder stores the order of a list, and forgets those of folders that are gone.
func (m *reader) changeOrder(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
	p, err := m.newPage(r, v)
	if err != nil {
		return err
	}
	l, err := m.newListing(r.Context(), v, p.Folders, r.PostFormValue("in"))
	if err != nil {
		return err
	}
	p.orders.Set(l.OrderKey(), r.PostFormValue("order"))
	p.orders.Set(l.OrderKey(), l.chosenOrder(p.orders).Name)
	maps.DeleteFunc(p.orders, func(key string, order []string) bool {
		return cmp.Or(order...) == "newest" || p.Folders.ByID(parseID(key)).ID != parseID(key)
	})
	if err := m.store.SetPreference(r.Context(), v.Account.ID, prefOrder, p.orders.Encode()); err != nil {
		return err
	}
	return redirect(w, r, l.Path)
}
