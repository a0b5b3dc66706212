package admin

import (
	"fmt"
	"net/http"
	"net/url"

	"trivet/internal/mail/mailtrace"
	"trivet/storage"
	"trivet/web"
)

// maxListedOutcomes is the number of recipients shown for a message among other results.
const maxListedOutcomes = 10

// tracePage is "Where is my mail?". Administrators have it in their side bar, and every user has it
// for their own mail at /trace.
type tracePage struct {
	Query       mailtrace.Query
	Traces      []storage.Traced
	Problem     string // why the search is invalid
	Administers bool   // the user can repeat the search in the administration
	scope       scope
}

// mountOwnTrace mounts the page for a user's own mail.
func (a *Admin) mountOwnTrace() {
	page := a.shell.LazyPage(templates, "templates/trace.html")
	show := func(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
		c := &call{Visit: v, ops: a.ops, req: r}
		p, err := c.trace(mailtrace.Query{Text: c.query("q"), Account: v.Account.ID})
		if err != nil {
			return err
		}
		p.Administers = !a.outsider(v)
		return a.shell.Render(w, r, v, web.View{Title: "trace.title", Page: page, Narrow: true,
			Data: view{call: c, Data: p}, Styles: []string{"admin.css"}})
	}
	a.shell.Mount("GET /trace", web.Access{Role: web.User}, show)
}

// loadTrace shows administrators nothing of other people's mail until they search.
func loadTrace(c *call) (any, error) {
	if c.query("q") == "" {
		return tracePage{}, nil
	}
	return c.trace(mailtrace.Query{Text: c.query("q"), Within: c.scope.within()})
}

func (c *call) trace(q mailtrace.Query) (tracePage, error) {
	p := tracePage{Query: q, scope: c.scope}
	err := c.ask("trace", q, &p.Traces)
	if err != nil && storage.KindOf(err) == storage.KindInvalid {
		p.Problem, err = web.PlainError(err), nil
	}
	for _, t := range p.Traces {
		for i := range t.Outcomes {
			t.Outcomes[i].Explain(c.Visit)
		}
	}
	return p, err
}

// Truncated reports whether older messages may match too.
func (p tracePage) Truncated() bool { return len(p.Traces) >= mailtrace.MaxResults }

// Listed returns the outcomes to show for a message. Of a long list it prefers those that the search
// names, and failures.
func (p tracePage) Listed(t storage.Traced) []mailtrace.Outcome {
	if len(p.Traces) == 1 || len(t.Outcomes) <= maxListedOutcomes || p.Query.Text == t.ID {
		return t.Outcomes
	}
	var first, rest []mailtrace.Outcome
	for _, o := range t.Outcomes {
		if o.Severity() != "ok" || p.Query.Text != "" && p.Query.Matches("", "", []string{o.Address}) {
			first = append(first, o)
		} else {
			rest = append(rest, o)
		}
	}
	return append(first, rest...)[:maxListedOutcomes]
}

// causePages are the pages on which an administrator can remedy a refusal, by its cause.
var causePages = map[string]remedy{
	"address":           {Path: "/admin/addresses", Label: "admin.addresses"},
	"group":             {Path: "/admin/addresses", Label: "admin.addresses"},
	"sender":            {Path: "/admin/addresses", Label: "admin.addresses"},
	"relay":             {Path: "/admin/domains", Label: "admin.domains"},
	"full":              {Path: "/admin/accounts", Label: "admin.accounts"},
	"limit":             {Path: "/admin/accounts", Label: "admin.accounts"},
	"blocked":           {Path: "/admin/spam/listed", Label: "correction.title"},
	mailtrace.CauseSpam: {Path: "/admin/spam", Label: "admin.spam"},
}

// Links returns the pages on which the visitor can act on an outcome.
func (p tracePage) Links(o mailtrace.Outcome) (links []remedy) {
	switch page, known := causePages[o.Cause]; {
	case p.Query.Account != 0:
		if o.Now.UID != 0 {
			path := fmt.Sprintf("/mail/b/%d/%d", o.Now.MailboxID, o.Now.UID)
			links = append(links, remedy{Path: path, Label: "trace.open"})
		}
		if o.ByScript() {
			path := fmt.Sprintf("/mail/settings/sieve/edit?name=%s&line=%d", url.QueryEscape(o.Filter), o.Position)
			links = append(links, remedy{Path: path, Label: "trace.script"})
		} else if o.Position != 0 {
			links = append(links, remedy{Path: "/mail/settings/filters", Label: "trace.rules"})
		}
	case o.State == mailtrace.Held && o.Cause != "":
		links = []remedy{{Path: "/admin/spam/held?q=" + url.QueryEscape(o.Address), Label: "admin.held"}}
	case o.State == mailtrace.Queued, o.State == mailtrace.Held:
		links = []remedy{{Path: "/admin/queue?address=" + url.QueryEscape(o.Address), Label: "admin.queue"}}
	case o.Cause == "server" && p.scope.all:
		links = []remedy{{Path: "/admin/health", Label: "admin.health"}}
	case known && o.State != mailtrace.Bounced:
		links = []remedy{page}
	}
	return links
}
