package sites

import (
	"cmp"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"trivet/hosting/rules"
	"trivet/internal/base/opening"
	"trivet/storage"
	"trivet/web"
)

// input is the JSON input of an operation.
type input map[string]any

// outcome holds the parts of an operation's result that a page shows.
type outcome struct {
	Done     bool     `json:"-"`
	Token    string   `json:"token"`
	Notes    []string `json:"notes"`
	Warnings []string `json:"warnings"`
	Missing  []string `json:"missing"` // after a restore
}

func words(text string) []string { return strings.Fields(strings.ReplaceAll(text, ",", " ")) }

func rulesOf(form url.Values) string { return strings.ReplaceAll(form.Get("rules"), "\r\n", "\n") }

// inputOf builds the input of the operation site.ACTION from a form. It returns nil for an unknown
// action.
func inputOf(action string, form url.Values) input {
	switch "site." + action {
	case "site.add":
		return input{"hosts": words(form.Get("hosts")),
			"rules": rules.ForAll(words(form.Get("proxy")), words(form.Get("allow")))}
	case "site.configure":
		if form.Has("rules") {
			return input{"rules": rulesOf(form)}
		}
		return input{"environment": form.Get("on"), "hosts": words(form.Get("hosts")),
			"public": form.Has("public")}
	case "site.promote":
		return input{"from": form.Get("from"), "to": form.Get("to")}
	case "site.rollback":
		if number, err := strconv.Atoi(cmp.Or(form.Get("to"), "0")); err == nil {
			return input{"environment": form.Get("on"), "deployment": number}
		}
	case "site.level":
		if level, err := strconv.Atoi(form.Get("level")); err == nil {
			return input{"level": level}
		}
	case "site.set":
		return variableInput(form)
	case "site.grant":
		return input{"account": strings.TrimSpace(form.Get("account")), "role": form.Get("role")}
	case "site.token.add":
		if valid, err := time.ParseDuration(cmp.Or(form.Get("hours"), "0") + "h"); err == nil {
			return input{"label": form.Get("label"), "valid": valid}
		}
	case "site.token.remove":
		return input{"label": form.Get("label")}
	case "site.remove":
		return input{}
	case "site.restore":
		if id, err := strconv.ParseInt(form.Get("id"), 10, 64); err == nil {
			return input{"id": id}
		}
	}
	return nil
}

// act runs the operation named by the form field "do".
func (p *pages) act(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
	action, back := r.PostFormValue("do"), r.URL.EscapedPath()
	in, name := inputOf(action, r.PostForm), cmp.Or(r.PathValue("site"), r.PostForm.Get("name"))
	switch {
	case in == nil:
		return web.ErrNotFound
	case action == "add", action == "restore":
		back = "/sites/" + url.PathEscape(name)
	case action == "remove" && r.PostForm.Get("name") != name:
		return p.render(w, r, v, outcome{}, web.Refusal(storage.KindInvalid, "sites.type-name"))
	case action == "remove":
		back = "/sites"
	}
	if question := questionOf(v, action, r.PostForm); question != "" {
		if err := web.Ask(r, web.Question{Text: question, Back: r.URL.RequestURI()}); err != nil {
			return err
		}
	}

	in["name"] = name
	if r.PostForm.Get("opening") == "open" { // the answer to an [opening.Question]
		in["keep_closed"] = false
	}

	var o outcome
	ctx := opening.FromPage(r.Context(), r.PostForm)
	err := p.backend.Operate(ctx, v.Account, "site."+action, in, &o)
	return p.conclude(w, r, v, back, o, err)
}

// questionOf returns what to ask before an action that deletes something, or else "".
func questionOf(v *web.Visit, action string, form url.Values) string {
	switch {
	case action == "set" && form.Has("unset"):
		return v.T("admin.sure", form.Get("unset"))
	case action == "token.remove":
		return v.T("admin.sure", form.Get("label"))
	case action == "grant" && form.Get("role") == "":
		return v.T("admin.sure-right", form.Get("account"))
	}
	return ""
}

// conclude redirects after an operation, or renders the page if there is an error, token or note
// that a redirect would lose.
func (p *pages) conclude(
	w http.ResponseWriter, r *http.Request, v *web.Visit, back string, o outcome, err error,
) error {
	if errors.As(err, new(*opening.Question)) {
		return err
	}
	if o.Done = err == nil; !o.Done || o.Token != "" || len(o.Notes)+len(o.Warnings)+len(o.Missing) > 0 {
		return p.render(w, r, v, o, err)
	}
	back += "?done"
	if r.URL.Query().Has("on") {
		back += "&on=" + url.QueryEscape(r.URL.Query().Get("on"))
	}
	http.Redirect(w, r, back, http.StatusSeeOther)
	return nil
}

func (p *pages) upload(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
	environment, zip, err := readUpload(r)
	if err != nil {
		return p.render(w, r, v, outcome{}, web.Refusal(storage.KindInvalid, "sites.choose-zip"))
	}
	var o outcome
	result, err := p.backend.Deploy(opening.FromPage(r.Context(), nil), v.Account, r.PathValue("site"), environment, true, zip)
	if err == nil {
		err = json.Unmarshal(result, &o)
	}
	return p.conclude(w, r, v, r.URL.EscapedPath(), o, err)
}

// readUpload reads a form up to its file, which it returns as a stream.
func readUpload(r *http.Request) (environment string, zip io.Reader, err error) {
	parts, err := r.MultipartReader()
	if err != nil {
		return "", nil, err
	}
	first, err := parts.NextPart()
	if err != nil {
		return "", nil, err
	}
	name, cut := io.ReadAll(io.LimitReader(first, 100))
	zip, err = parts.NextPart()
	return string(name), zip, cmp.Or(cut, err)
}
