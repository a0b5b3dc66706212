package sites

import (
	"encoding/json"
	"net/http"
	"slices"
	"strings"

	"trivet/storage"
	"trivet/web"
)

// parameters lists the query parameters of each action that a token may perform.
var parameters = map[string][]string{
	"deploy": {"to"}, "promote": {"from", "to"}, "rollback": {"on", "to"},
}

func (p *pages) serveAPI(w http.ResponseWriter, r *http.Request, _ *web.Visit) error {
	result, err := p.call(r)
	var answer any = result
	w.Header().Set("Content-Type", "application/json")
	if err != nil {
		status := web.StatusOf(err)
		if status == http.StatusForbidden {
			status = http.StatusUnauthorized
			w.Header().Set("WWW-Authenticate", "Bearer")
		}
		w.WriteHeader(status)
		answer = map[string]string{"error": err.Error()}
	}
	_ = json.NewEncoder(w).Encode(answer) // fails only when the client has gone away
	return nil
}

func (p *pages) call(r *http.Request) (result json.RawMessage, err error) {
	site, action, query := r.PathValue("site"), r.PathValue("action"), r.URL.Query()
	_, secret, _ := strings.Cut(r.Header.Get("Authorization"), " ")
	ctx, by, err := p.backend.WithToken(r.Context(), site, secret)
	if err != nil {
		return nil, err
	}

	keepClosed := query.Get("keep_closed") != "false"
	if slices.Contains([]string{"true", "false"}, query.Get("keep_closed")) {
		query.Del("keep_closed")
	}

	in, valid := inputOf(action, query), parameters[action] != nil
	for name := range query { // a misspelt parameter would default to production
		valid = valid && slices.Contains(parameters[action], name) && query.Get(name) != ""
	}
	if valid && action == "deploy" {
		return p.backend.Deploy(ctx, by, site, query.Get("to"), keepClosed, r.Body)
	}
	if !valid || in == nil {
		return nil, &storage.Error{Op: "read the request", Kind: storage.KindInvalid,
			Hint: "use deploy?to=ENVIRONMENT, promote?from=ENVIRONMENT&to=ENVIRONMENT " +
				"or rollback?on=ENVIRONMENT&to=NUMBER, and optionally keep_closed=false"}
	}
	in["name"], in["keep_closed"] = site, keepClosed
	err = p.backend.Operate(ctx, by, "site."+action, in, &result)
	return result, err
}
