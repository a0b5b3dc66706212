package admin

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"strconv"

	"trivet/format/textfile"
	"trivet/storage"
	"trivet/web"
)

// provisioningActions rename, change accounts in bulk, and manage the tokens of the API.
var provisioningActions = map[string]action{
	"account-rename": {op: "account.rename", subject: by("name"), scoped: true,
		within: []string{"to"}, input: texts("name", "to"), gone: "/admin/accounts"},
	"domain-rename": {op: "domain.rename", subject: by("name"), input: texts("name", "to"),
		created: "to"},
	"import-try":       importAction(true),
	"import-apply":     importAction(false),
	"api-token-remove": {op: "api.token.remove", sure: "admin.sure", subject: by("name"), input: named("name")},
	"api-token-add": {op: "api.token.add", subject: by("name"), show: true,
		input: func(_ *call, f form) (any, error) {
			days, err := f.whole("days")
			return object{"name": f.text("name"), "roles": f.Values["role"],
				"domain": f.text("domain"), "days": days}, err
		}},
}

func importAction(dryRun bool) action {
	return action{op: "account.import", show: true, input: func(c *call, f form) (any, error) {
		file, err := accountsFile(c.req, f)
		return object{"csv": file, "dry_run": dryRun, "invite": f.on("invite"),
			"partial":     f.on("partial"),
			"no_password": f.on("no_password"), "skip_invalid": f.on("skip_invalid"), "as_shown": true}, err
	}}
}

// accountsFile returns the uploaded or pasted accounts. It keeps an upload in the form, so that it can be
// applied after a dry run: a browser cannot refill a file input.
func accountsFile(r *http.Request, f form) ([]byte, error) {
	upload, err := f.upload("file")
	if err != nil {
		return nil, err
	}

	file := []byte(cmp.Or(upload, f.Get("csv")))
	if len(file) == 0 {
		if file, err = base64.StdEncoding.DecodeString(f.Get("kept")); err != nil {
			return nil, err
		}
	}
	f.Del("csv")
	f.Del("kept")

	switch err := textfile.Check(bytes.NewReader(file), f.Get("charset")); {
	case errors.Is(err, textfile.ErrBinary): // such as a workbook
		f.Set("kept", base64.StdEncoding.EncodeToString(file))
		return file, nil
	case err != nil:
		return nil, web.NewUpload(f.Values, bytes.NewReader(file)).AskCharset(r, r.URL.Path, err)
	}

	text, err := textfile.Convert(file, f.Get("charset"))
	f.Set("csv", string(text))
	return text, err
}

type provisioningPage struct {
	Tokens []storage.APIToken
	Roles  []string
}

// Count returns a number of the result of an import, which comes as JSON.
func (provisioningPage) Count(value any) int {
	n, _ := strconv.Atoi(fmt.Sprint(value)) // 0 if missing
	return n
}

func loadImport(*call) (any, error) { return provisioningPage{}, nil }

func loadProvisioning(c *call) (any, error) {
	p := provisioningPage{Roles: []string{"read", "accounts", "remove", "aliases", "domains"}}
	return &p, c.ask("api.token.list", object{}, &p.Tokens)
}
