package provision

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"slices"
	"strings"

	"trivet/node/control"
	"trivet/node/journal"
	"trivet/node/manage"
	"trivet/node/replica"
	"trivet/storage"
	"trivet/web"
)

// API serves the provisioning endpoints and manages their tokens.
type API struct {
	*replica.Replica
	journal *journal.Journal
}

// New returns the API of a replica.
func New(r *replica.Replica, j *journal.Journal) *API { return &API{r, j} }

// Mount adds the API's routes to a shell, which enforces TLS. Web sessions grant no access to the
// API.
func (a *API) Mount(shell *web.Shell, operations map[string]control.Operation) {
	shell.Mount("GET "+prefix+"openapi.json", web.Access{},
		a.handler(func(*http.Request) (any, error) { return OpenAPI(), nil }))
	for _, e := range endpoints {
		call := func(r *http.Request) (any, error) { return a.call(r, e, operations[e.name]) }
		shell.Mount("POST "+e.path(), web.Access{Body: control.MaxRequest}, a.handler(call))
	}
}

// problem is the body of an error (RFC 9457).
type problem struct {
	Status int    `json:"status"`
	Title  string `json:"title"`
	Detail string `json:"detail"`
}

var errNoToken = errors.New("a valid bearer token is needed; see 'trivet api token add'")

func (a *API) handler(answer func(*http.Request) (any, error)) web.Handler {
	return func(w http.ResponseWriter, r *http.Request, _ *web.Visit) error {
		body, err := answer(r)
		w.Header().Set("Content-Type", "application/json")
		if err != nil {
			status, detail := web.StatusOf(err), err.Error()
			if errors.Is(err, errNoToken) {
				status = http.StatusUnauthorized
				w.Header().Set("WWW-Authenticate", "Bearer")
			} else if status == http.StatusInternalServerError {
				a.Log.Error("a provisioning request failed", "path", r.URL.Path, "error", err)
				detail = "see the log of the node"
			}
			body = problem{status, http.StatusText(status), detail}
			w.Header().Set("Content-Type", "application/problem+json")
			w.WriteHeader(status)
		}
		_ = json.NewEncoder(w).Encode(body) // fails only if the client has disconnected
		return nil
	}
}

func (a *API) call(r *http.Request, e endpoint, do control.Operation) (result any, err error) {
	ctx, cancel := context.WithTimeout(r.Context(), control.Timeout)
	defer cancel()
	_, secret, _ := strings.Cut(r.Header.Get("Authorization"), " ")
	if _, err := a.token(ctx, secret); err != nil {
		return nil, err
	}
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return nil, &storage.Error{Op: "read the request", Kind: storage.KindTooLarge, Err: err}
	}
	if len(body) == 0 {
		body = []byte("{}")
	}
	// Lists and the check of rights need the current state too, and the dispatcher runs only changes.
	if err := a.ReadBarrier(ctx); err != nil {
		return nil, err
	}
	token, err := a.token(ctx, secret) // again, in case it was revoked on another node
	if err != nil {
		return nil, err
	}
	actor := "token " + token.Name
	if e.list {
		do = listing(do, token, r.URL.Query())
	}
	if e.name == manage.SetAccount.Name {
		do = creating(do)
	}
	if err = a.authorize(ctx, token, e, body); err == nil {
		result, err = do(journal.WithActor(ctx, actor), body)
	}
	if removed, ok := result.(control.Removed); ok && token.Domain != "" {
		result = control.Removed{Removed: removed.Removed} // the mentions may be in other domains
	}
	a.journal.NoteChange(actor, e.name, control.SubjectOf(body), err)
	return result, err
}

// creating lets account/set create an unknown account. A request to disable one has a mistyped address.
func creating(set control.Operation) control.Operation {
	return control.Op(func(ctx context.Context, in manage.AccountRequest) (any, error) {
		body, err := json.Marshal(manage.Creation{AccountRequest: in, Create: !in.Disables()})
		if err != nil {
			return nil, err
		}
		return set(ctx, body)
	})
}

func (a *API) token(ctx context.Context, secret string) (storage.APIToken, error) {
	token, err := a.Store.Identities.Token(ctx, secret)
	if err == nil && token.Name == "" {
		err = errNoToken
	}
	return token, err
}

func denied(why string) error { return &storage.Error{Kind: storage.KindDenied, Hint: why} }

func (a *API) authorize(ctx context.Context, t storage.APIToken, e endpoint, body []byte) error {
	if !slices.Contains(t.Roles, e.role) {
		return denied("this needs the role " + e.role)
	}
	names, err := e.subjects(body)
	for i, name := range names {
		if domain := string(a.Effective().LoginDomain); e.name == manage.ImportAccounts.Name && domain != "" && !strings.Contains(name, "@") {
			name += "@" + domain // as a file with hashes is read
			names[i] = name
		}
		if t.Domain != "" && domainOf(name) != t.Domain {
			return denied("this token is for " + t.Domain + " only")
		}
	}
	if err != nil || e.role == roleRead {
		return err
	}
	if e.name == manage.AddDomain.Name {
		// Adding a hosted domain changes nothing, and clients expect the conflict.
		if to, err := a.Store.Resolve(ctx, "postmaster@"+names[0]); err == nil && (to.Local || to.Shared != "") {
			return nil
		}
	}
	return a.Store.GuardPrivileged(ctx, 0, names...)
}
