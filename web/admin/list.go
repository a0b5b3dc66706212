package admin

import (
	"trivet/paging"
	"trivet/web"
)

// window returns the page of a list that the URL requests. The parameter q searches all lists.
func (c *call) window(list string) paging.Request {
	page := web.ListWindow(c.req.URL.Query(), list)
	page.Search += " " + c.query("q")
	return page
}

// askPage runs a list operation for one page of rows.
func (c *call) askPage(name string, page paging.Request, in, out any) error {
	return c.ops.Operate(paging.With(c.req.Context(), page), c.Account, name, in, out)
}

// inDomains returns the input that restricts a list to the named domains. No names means all
// domains.
func inDomains(names ...string) object { return object{"domain": names} }
