package dbmail

import (
	"cmp"
	"context"
	_ "embed"
	"encoding/json"
	"errors"
	"net"
	"net/http"
	"net/netip"
	"strconv"
	"strings"
	"time"

	"trivet/auth"
	"trivet/internal/auth/oauth"
	"trivet/internal/base/memory"
	"trivet/internal/feature/sqlmail"
	"trivet/internal/mail/later"
	"trivet/storage"
	"trivet/web"
)

//go:embed openapi.json
var openAPI []byte

const maxRequest = 16 << 20

// api serves the mail API. The shell enforces TLS; its sessions give no access.
type api struct{ Config }

func (a api) mount() {
	a.Shell.Mount("POST /api/v1/mail", web.Access{Body: maxRequest, Time: memory.RequestTime},
		a.handler(http.StatusAccepted, a.post))
	a.Shell.Mount("GET /api/v1/mail/scheduled", web.Access{}, a.handler(http.StatusOK, a.listScheduled))
	a.Shell.Mount("DELETE /api/v1/mail/{id}", web.Access{}, a.handler(http.StatusNoContent, a.cancel))
	a.Shell.Mount("GET /api/v1/mail/{id}", web.Access{},
		a.handler(http.StatusOK, func(r *http.Request, who auth.Identity) (any, error) {
			return a.Service.Receipt(r.Context(), who.AccountID, r.PathValue("id"))
		}))
	a.Shell.Mount("POST /api/v1/mail/{id}/release", web.Access{},
		a.handler(http.StatusOK, func(r *http.Request, who auth.Identity) (any, error) {
			return a.Service.Release(r.Context(), who.AccountID, r.PathValue("id"))
		}))
	a.Shell.Mount("GET /api/v1/mail/openapi.json", web.Access{},
		func(w http.ResponseWriter, _ *http.Request, _ *web.Visit) error {
			return respond(w, http.StatusOK, "application/json", json.RawMessage(openAPI))
		})
}

func (a api) post(r *http.Request, who auth.Identity) (any, error) {
	done, err := a.admit(r, who.AccountID)
	if err != nil {
		return nil, err
	}
	defer done()
	var m struct {
		sqlmail.Message
		Key string `json:"idempotency_key"`
	}
	if err := sqlmail.DecodeJSON(r.Body, &m); err != nil {
		return nil, unreadable(err)
	}
	key := cmp.Or(strings.Trim(r.Header.Get("Idempotency-Key"), `"`), m.Key)
	if m.Key != "" && m.Key != key {
		return nil, &storage.Error{Op: "read the request", Kind: storage.KindInvalid,
			Err: errors.New("idempotency_key differs from the header Idempotency-Key"), Hint: "give only one"}
	}
	return a.Service.Post(r.Context(), who.AccountID, key, m.Message)
}

func (a api) listScheduled(r *http.Request, who auth.Identity) (any, error) {
	scheduled, err := a.scheduledFor(r.Context(), who)
	if err != nil {
		return nil, err
	}
	messages, err := scheduled.List(r.Context(), who.AccountID)
	return map[string]any{"messages": messages}, err
}

func (a api) cancel(r *http.Request, who auth.Identity) (any, error) {
	scheduled, err := a.scheduledFor(r.Context(), who)
	if err != nil {
		return nil, err
	}
	return nil, scheduled.Cancel(r.Context(), who.AccountID, r.PathValue("id"))
}

// scheduledFor returns the scheduled mail that a login may see and cancel. An app password that only
// sends, such as a printer's, must not reach what its owner writes in the webmail or by JMAP.
func (a api) scheduledFor(ctx context.Context, who auth.Identity) (*later.Service, error) {
	if who.AppPassword == "" {
		return later.New(a.Store), nil
	}
	credentials, err := a.Store.Credentials(ctx, who.Address)
	if err != nil {
		return nil, err
	}
	for _, p := range credentials.AppPasswords {
		if p.Name == who.AppPassword && p.Scope == "" {
			return later.New(a.Store), nil
		}
	}
	return later.OnlyRequests(a.Store), nil
}

var errLogin = errors.New("log in by Basic with an app password for smtp, or with an OAuth token for mail")

// login accepts the credentials of SMTP submission. A database token gives no right to send.
func (a api) login(r *http.Request) (who auth.Identity, err error) {
	name, password, basic := r.BasicAuth()
	if !basic && oauth.Bearer(r) == "" {
		return who, errLogin
	}
	authenticator := a.Auth()
	if authenticator == nil {
		return who, auth.ErrUnavailable
	}
	from, _ := netip.ParseAddrPort(r.RemoteAddr) // net/http sets a valid address
	channel := auth.Channel{Remote: net.TCPAddrFromAddrPort(from), Secure: true, Service: auth.ServiceSubmission}
	if basic {
		who, err = authenticator.Password(r.Context(), channel, name, password)
	} else {
		who, err = authenticator.Bearer(r.Context(), channel, oauth.Bearer(r))
	}
	if err != nil && !errors.Is(err, auth.ErrUnavailable) {
		err = errLogin
	}
	return who, err
}

var statuses = map[storage.Kind]int{
	storage.KindInvalid: http.StatusBadRequest, storage.KindDenied: http.StatusForbidden,
	storage.KindNotFound: http.StatusNotFound, storage.KindExists: http.StatusUnprocessableEntity,
	storage.KindTooLarge: http.StatusRequestEntityTooLarge, storage.KindLimited: http.StatusTooManyRequests,
}

func (a api) handler(
	success int, serve func(*http.Request, auth.Identity) (any, error),
) func(http.ResponseWriter, *http.Request, *web.Visit) error {
	return func(w http.ResponseWriter, r *http.Request, _ *web.Visit) error {
		var result any
		who, err := a.login(r)
		if err == nil {
			result, err = serve(r, who)
		}
		status := cmp.Or(statuses[storage.KindOf(err)], http.StatusServiceUnavailable)
		switch {
		case err == nil && result == nil:
			w.WriteHeader(success)
			return nil
		case err == nil:
			return respond(w, success, "application/json", result)
		case errors.Is(err, errLogin):
			status = http.StatusUnauthorized
			w.Header().Set("WWW-Authenticate", `Bearer realm="trivet mail"`)
		case status == http.StatusTooManyRequests:
			w.Header().Set("Retry-After", strconv.FormatInt(3600-time.Now().Unix()%3600, 10))
		}
		return respond(w, status, "application/problem+json",
			map[string]any{"status": status, "title": http.StatusText(status), "detail": sqlmail.Explain(err)})
	}
}

func respond(w http.ResponseWriter, status int, media string, body any) error {
	w.Header().Set("Content-Type", media)
	w.Header().Set("Cache-Control", "no-store")
	w.WriteHeader(status)
	e := json.NewEncoder(w)
	e.SetEscapeHTML(false)
	return e.Encode(body)
}
