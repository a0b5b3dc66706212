package release

import (
	"context"
	"embed"
	"html/template"
	"net/http"
	"time"

	"trivet/internal/base/textutil"
	"trivet/storage"
	"trivet/web"
)

//go:embed templates
var templates embed.FS

//go:embed assets
var assets embed.FS

// Desk provides the node's operations that the pages need.
type Desk interface {
	// Links returns the token signer, with the key that all nodes share.
	Links(ctx context.Context) (Links, error)
	KeptCopy(ctx context.Context, id int64) (storage.KeptCopy, error)
	ReleaseCopy(ctx context.Context, id int64) error
	// Junked returns the message that j identifies. It fails with KindNotFound if the message is no
	// longer there.
	Junked(ctx context.Context, j Junk) (Letter, error)
	// Unjunk moves the message to INBOX, trains the filter on it as ham, and marks the sender as
	// known.
	Unjunk(ctx context.Context, j Junk) error
	// Proven reports whether proof is a valid proof of work for token.
	Proven(token, proof string) bool
	Now() time.Time
	// Waiting returns a challenged message that a digest lists, and ReleaseFor delivers it. Both fail with
	// KindNotFound if the message is gone.
	Waiting(ctx context.Context, id, account int64) (_ Letter, waits bool, _ error)
	ReleaseFor(ctx context.Context, id, account int64) error
}

// Lists lets members unsubscribe by a link.
type Lists interface {
	// List returns the list's name, or else its address. Further lines name the groups within it that the
	// member would leave too. It fails with KindNotFound if the address is no longer a member.
	List(ctx context.Context, m Membership) (string, error)
	// Leave removes a member from a list and notifies the list's owner.
	Leave(ctx context.Context, m Membership) error
}

// Letter holds the header fields of a message that the page shows.
type Letter struct {
	From, Subject string
	Date          time.Time
}

type pages struct {
	backend                   Desk
	lists                     Lists
	bits                      int
	challenge, release, leave *template.Template
	shell                     *web.Shell
}

// Mount adds the pages to shell. bits is the difficulty of the proof of work, in leading zero bits.
func Mount(shell *web.Shell, backend Desk, lists Lists, bits int) error {
	if err := shell.AddAssets(assets, "assets"); err != nil {
		return err
	}
	p := &pages{backend: backend, lists: lists, bits: bits, shell: shell}
	p.challenge = shell.LazyPage(templates, "templates/challenge.html")
	p.release = shell.LazyPage(templates, "templates/release.html")
	p.leave = shell.LazyPage(templates, "templates/leave.html")
	shell.Mount("GET /challenge/{token}", web.Access{Body: maxForm}, p.ask)
	shell.Mount("POST /challenge/{token}", web.Access{Body: maxForm}, p.answer)
	shell.Mount("GET /release/{token}", web.Access{Body: maxForm}, p.show)
	shell.Mount("POST /release/{token}", web.Access{Body: maxForm}, p.free)
	shell.Mount("GET /leave/{token}", web.Access{Body: maxForm}, p.member)
	shell.Mount("POST /leave/{token}", web.Access{Body: maxForm}, p.unsubscribe)
	return nil
}

// maxForm limits the size of the forms, in bytes.
const maxForm = 4 << 10

// challengePage holds the data of the challenge page.
type challengePage struct {
	Token  string
	Bits   int
	Domain string // of the sender
	Sent   time.Time
	State  string // waiting, wait (press again), early, done, gone
	Ticket string
	Wait   int // seconds
}

// copyOf verifies the request's token and loads the held message. The page's State is "gone" if
// there is none.
func (p *pages) copyOf(r *http.Request) (Links, int64, challengePage, error) {
	page := challengePage{
		Token: r.PathValue("token"),
		Bits:  p.bits,
		State: "gone",
		Wait:  int(WaitLeast.Seconds()),
	}
	links, err := p.backend.Links(r.Context())
	if err != nil {
		return links, 0, page, err
	}
	id, ok := links.OpenCopy(page.Token)
	if !ok {
		return links, 0, page, nil
	}
	k, err := p.backend.KeptCopy(r.Context(), id)
	if storage.KindOf(err) == storage.KindNotFound && err != nil {
		return links, 0, page, nil
	}
	if err != nil {
		return links, 0, page, err
	}
	page.Domain = textutil.DomainOf(k.Sender)
	page.Sent = k.Created
	page.State = "waiting"
	if !k.Released.IsZero() {
		page.State = "done"
	}
	return links, id, page, nil
}

// ask shows the challenge's button. It changes nothing.
func (p *pages) ask(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
	_, _, page, err := p.copyOf(r)
	if err != nil {
		return err
	}
	return p.render(w, r, v, page)
}

func (p *pages) render(
	w http.ResponseWriter, r *http.Request, v *web.Visit, page challengePage,
) error {
	view := web.View{Title: "release.challenge-title", Page: p.challenge, Data: page, Narrow: true}
	switch page.State {
	case "gone":
		view.Status = http.StatusNotFound
	case "waiting":
		view.Modules = []string{"challenge.js"}
	}
	return p.shell.Render(w, r, v, view)
}

// answer releases the held message if the sender supplied a proof of work or waited long enough.
func (p *pages) answer(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
	links, id, page, err := p.copyOf(r)
	if err != nil || page.State != "waiting" {
		if err != nil {
			return err
		}
		return p.render(w, r, v, page)
	}
	ticket := r.PostFormValue("ticket")
	if !p.backend.Proven(page.Token, r.PostFormValue("proof")) && !links.waited(page.Token, ticket,
		p.backend.Now()) {
		page.State, page.Ticket = "wait", ticket
		if ticket == "" {
			page.Ticket = links.wait(page.Token, p.backend.Now())
		} else {
			page.State = "early"
			if !links.waiting(page.Token, ticket, p.backend.Now()) {
				page.Ticket = links.wait(page.Token, p.backend.Now())
			}
		}
		return p.render(w, r, v, page)
	}
	if err := p.backend.ReleaseCopy(r.Context(), id); err != nil {
		return err
	}
	page.State = "done"
	return p.render(w, r, v, page)
}

// releasePage holds the data of the page for a message that a digest lists.
type releasePage struct {
	Token  string
	Letter Letter
	Kind   string // junk, challenged
	State  string // waiting, done, gone

	release func() error
}

// releaseOf verifies the request's token and loads its message.
func (p *pages) releaseOf(r *http.Request) (releasePage, error) {
	ctx := r.Context()
	page := releasePage{Token: r.PathValue("token"), Kind: "junk", State: "gone"}
	links, err := p.backend.Links(ctx)
	if err != nil {
		return page, err
	}

	waits := true
	if j, ok := links.OpenJunk(page.Token, p.backend.Now()); ok {
		page.Letter, err = p.backend.Junked(ctx, j)
		page.release = func() error { return p.backend.Unjunk(ctx, j) }
	} else if id, account, ok := links.openWaiting(page.Token); ok {
		page.Kind = "challenged"
		page.Letter, waits, err = p.backend.Waiting(ctx, id, account)
		page.release = func() error { return p.backend.ReleaseFor(ctx, id, account) }
	} else {
		return page, nil
	}

	switch {
	case err != nil && storage.KindOf(err) == storage.KindNotFound:
		return page, nil
	case waits:
		page.State = "waiting"
	default:
		page.State = "done"
	}
	return page, err
}

// show displays the button that releases a message. It changes nothing.
func (p *pages) show(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
	page, err := p.releaseOf(r)
	if err != nil {
		return err
	}
	return p.renderRelease(w, r, v, page)
}

func (p *pages) renderRelease(
	w http.ResponseWriter, r *http.Request, v *web.Visit, page releasePage,
) error {
	view := web.View{Title: "release.title", Page: p.release, Data: page, Narrow: true}
	if page.State == "gone" {
		view.Status = http.StatusNotFound
	}
	return p.shell.Render(w, r, v, view)
}

// free moves the message out of Junk, or ends its wait.
func (p *pages) free(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
	page, err := p.releaseOf(r)
	if err != nil {
		return err
	}
	if page.State == "waiting" {
		if err := page.release(); err != nil {
			return err
		}
		page.State = "done"
	}
	return p.renderRelease(w, r, v, page)
}
