package dbmail

import (
	"cmp"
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
	a.Shell.Mount("POST /api/v1/mail", web.Access{Body: maxRequest}, a.handler(http.StatusAccepted, a.post))
	a.Shell.Mount("GET /api/v1/mail/scheduled", web.Access{}, a.handler(http.StatusOK, a.listScheduled))
	a.Shell.Mount("DELETE /api/v1/mail/{id}", web.Access{}, a.handler(http.StatusNoContent, a.cancel))
	a.Shell.Mount("GET /api/v1/mail/{id}", web.Access{},
		a.handler(http.StatusOK, func(r *http.Request, account int64) (any, error) {
			return a.Service.Receipt(r.Context(), account, r.PathValue("id"))
		}))
	a.Shell.Mount("GET /api/v1/mail/openapi.json", web.Access{},
		func(w http.ResponseWriter, _ *http.Request, _ *web.Visit) error {
			return respond(w, http.StatusOK, "application/json", json.RawMessage(openAPI))
		})
}

func (a api) post(r *http.Request, account int64) (any, error) {
	var m sqlmail.Message
	if err := sqlmail.DecodeJSON(r.Body, &m); err != nil {
		kind := storage.KindInvalid
		if _, long := errors.AsType[*http.MaxBytesError](err); long {
			kind = storage.KindTooLarge
		}
		return nil, &storage.Error{Op: "read the request", Kind: kind, Err: err, Hint: "see /api/v1/mail/openapi.json"}
	}
	return a.Service.Post(r.Context(), account, strings.Trim(r.Header.Get("Idempotency-Key"), `"`), m)
}

func (a api) listScheduled(r *http.Request, account int64) (any, error) {
	messages, err := later.New(a.Store).List(r.Context(), account)
	return map[string]any{"messages": messages}, err
}

func (a api) cancel(r *http.Request, account int64) (any, error) {
	return nil, later.New(a.Store).Cancel(r.Context(), account, r.PathValue("id"))
}

var errLogin = errors.New("log in by Basic with an app password for smtp, or with an OAuth token for mail")

// login accepts the credentials of SMTP submission. A database token gives no right to send.
func (a api) login(r *http.Request) (_ int64, err error) {
	name, password, basic := r.BasicAuth()
	if !basic && oauth.Bearer(r) == "" {
		return 0, errLogin
	}
	authenticator := a.Auth()
	if authenticator == nil {
		return 0, auth.ErrUnavailable
	}
	from, _ := netip.ParseAddrPort(r.RemoteAddr) // net/http sets a valid address
	channel := auth.Channel{Remote: net.TCPAddrFromAddrPort(from), Secure: true, Service: auth.ServiceSubmission}
	var who auth.Identity
	if basic {
		who, err = authenticator.Password(r.Context(), channel, name, password)
	} else {
		who, err = authenticator.Bearer(r.Context(), channel, oauth.Bearer(r))
	}
	if err != nil && !errors.Is(err, auth.ErrUnavailable) {
		err = errLogin
	}
	return who.AccountID, err
}

var statuses = map[storage.Kind]int{
	storage.KindInvalid: http.StatusBadRequest, storage.KindDenied: http.StatusForbidden,
	storage.KindNotFound: http.StatusNotFound, storage.KindExists: http.StatusUnprocessableEntity,
	storage.KindTooLarge: http.StatusRequestEntityTooLarge, storage.KindLimited: http.StatusTooManyRequests,
}

func (a api) handler(
	success int, serve func(*http.Request, int64) (any, error),
) func(http.ResponseWriter, *http.Request, *web.Visit) error {
	return func(w http.ResponseWriter, r *http.Request, _ *web.Visit) error {
		var result any
		account, err := a.login(r)
		if err == nil {
			result, err = serve(r, account)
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
