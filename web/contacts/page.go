package contacts

import (
	"context"
	"net/mail"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"trivet/groupware"
	"trivet/internal/base/match"
	"trivet/storage"
	"trivet/storage/collection"
	"trivet/web"
	"trivet/web/collections"
)

const pageSize = 100

// page holds a request and the data for its template: a list and a side panel.
type page struct {
	*collections.Request
	handlers *handlers
	Book     collections.Shown
	cards    []*summary

	Groups, People []*summary
	Group          *summary // the selected group; nil lists all cards
	Recipients     string   // the listed members' addresses
	Total          int
	Page, Pages    int

	Beside     string // the side panel's template; empty for none
	Refusal    string
	GroupTitle string // of a refused form
	Card       *opened
	Duplicates [][]*summary
	Suggested  []mail.Address
}

func (m *handlers) newPage(q *collections.Request) (p *page, err error) {
	p = &page{Request: q, handlers: m}
	directory, err := directoryOf(q.Context(), q.User)
	if err != nil {
		return nil, err
	}
	for _, c := range directory {
		q.Collections = append(q.Collections, collections.Shown{Collection: c, Title: q.T("directory.title")})
	}
	if p.Book, err = q.Find(q.Text("in"), collection.Cards); err != nil {
		return nil, err
	}
	p.cards, err = m.Index.of(q.Context(), q.User, p.Book.Collection)
	for _, s := range p.cards {
		if !s.Group {
			continue
		}
		p.Groups = append(p.Groups, s)
		if s.Name == q.Form.Get("group") {
			p.Group = s
		}
	}
	return p, err
}

// directoryOf returns the directory of the user's domain, unless that is turned off.
func directoryOf(ctx context.Context, u *groupware.User) ([]groupware.Collection, error) {
	c, err := u.Collection(ctx, groupware.DirectoryID)
	if storage.KindOf(err) == storage.KindNotFound {
		return nil, nil
	}
	return []groupware.Collection{c}, err
}

// InDirectory reports whether the page shows the domain's directory, which has no settings.
func (p *page) InDirectory() bool { return p.Book.ID == groupware.DirectoryID }

// To returns the URL of a page below /contacts, with the current list and additional name-value
// pairs.
func (p *page) To(path string, pairs ...string) string {
	query := url.Values{"in": {strconv.FormatInt(p.Book.ID, 10)}}
	list := []string{"group", p.Form.Get("group"), "q", p.Text("q"), "page", p.Text("page")}
	for pair := range slices.Chunk(append(list, pairs...), 2) {
		query.Del(pair[0])
		if pair[1] != "" {
			query.Set(pair[0], pair[1])
		}
	}
	return "/contacts" + path + "?" + query.Encode()
}

// Turn returns the URL of the list page at the given offset, or "" if there is none.
func (p *page) Turn(by int) string {
	if to := p.Page + by; to >= 1 && to <= p.Pages {
		return p.To("", "page", strconv.Itoa(to))
	}
	return ""
}

// face is a card's photo, or its initial.
type face struct {
	Of   *summary
	Book int64
}

// Face returns the template data for a card's photo or initial.
func (p *page) Face(s *summary) face { return face{s, p.Book.ID} }

func (p *page) loadList() {
	words, members := match.New(p.Text("q")), map[string]bool{}
	if p.Group != nil {
		for _, uid := range p.Group.Members {
			members[uid] = true
		}
	}
	var addresses []string
	for _, s := range p.cards {
		if s.Group || p.Group != nil && !members[s.UID] || !words.In(s.text) {
			continue
		}
		p.People = append(p.People, s)
		if p.Group != nil && len(s.Addresses) > 0 {
			addresses = append(addresses, s.Addresses[0])
		}
	}
	p.Total, p.Recipients = len(p.People), strings.Join(addresses, ", ")
	p.Pages = max(1, (p.Total+pageSize-1)/pageSize)
	p.Page = min(max(p.Number("page"), 1), p.Pages)
	p.People = p.People[(p.Page-1)*pageSize : min(p.Page*pageSize, p.Total)]
}

func (p *page) render(beside string, refused error) error {
	status, text, err := p.Refuse(refused)
	if err != nil {
		return err
	}
	p.Beside, p.Refusal = beside, text
	p.loadList()
	return p.handlers.Shell.Render(p.Writer, p.Request.Request, p.Visit, web.View{
		Title: "contacts.title", Page: p.handlers.template, Data: p, Status: status, App: true, Refusal: refused,
		Styles: []string{"contacts.css"}, Modules: []string{"contacts.js"},
	})
}
