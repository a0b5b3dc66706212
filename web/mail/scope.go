package mail

import (
	"net/url"
	"strings"

	service "trivet/internal/mail"
	"trivet/web"
)

// scope is the account whose mail Starred, All mail, labels and searches cover. The zero value is the
// visitor's own.
type scope struct {
	Account int64
	Owner   string // its address
}

// scopePrefix begins the name of a list in a shared mailbox, as in "of:12 starred".
const scopePrefix = "of:"

// scope returns the scope of the folder's owner.
func (f folder) scope() scope {
	if f.Owner == "" {
		return scope{}
	}
	return scope{f.AccountID, f.Owner}
}

// cutScope splits the name of a list. It fails if the account shares nothing with the visitor.
func (all folderList) cutScope(name string) (_ scope, kind string, _ error) {
	rest, scoped := strings.CutPrefix(name, scopePrefix)
	if !scoped {
		return scope{}, name, nil
	}

	id, kind, _ := strings.Cut(rest, " ")
	f := all.first(func(f folder) bool { return f.AccountID == parseID(id) })
	if f.ID == 0 {
		return scope{}, "", web.ErrNotFound
	}
	return f.scope(), kind, nil
}

// Path adds the scope to the path of a list that spans folders.
func (s scope) Path(path string) string {
	if s.Account == 0 {
		return path
	}
	return withParameters(path, url.Values{"of": {idText(s.Account)}})
}

// Search returns the path of a search within the scope.
func (s scope) Search(text string) string { return s.Path("/mail/search?q=" + url.QueryEscape(text)) }

// names reports whether a value of the operator "in:" names a folder. The empty value names the usual ones.
func (s scope) names(v *web.Visit, in string, f folder) bool {
	is := func(name string) bool { return strings.EqualFold(name, in) }
	switch {
	case f.Owner != "" && (is("shared") || is(f.Owner)):
		return true
	case f.Owner != s.Owner:
		return false
	case in == "":
		return !f.Junk() && !f.Trash()
	}
	return is("all") || is("anywhere") || is(f.Name) || is(v.T(f.Label)) ||
		is(strings.TrimPrefix(string(f.Use()), `\`)) || f.Junk() && is("spam")
}

// virtualFolder stands for a list that spans folders. It offers the actions that one of them allows.
func (s scope) virtualFolder(label, sign string, spanned folderList) folder {
	virtual := folder{Mailbox: service.Mailbox{Owner: s.Owner}, Label: label, Sign: sign}
	virtual.AccountID = s.Account
	for _, f := range spanned {
		virtual.Rights += f.Rights
		virtual.MayMove = virtual.MayMove.or(f.MayMove)
	}
	return virtual
}

// Scope returns that of the page's list.
func (p *pageData) Scope() scope {
	if p.List == nil {
		return scope{}
	}
	return p.List.Scope
}
