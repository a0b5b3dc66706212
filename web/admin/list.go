package admin

import (
	"trivet/paging"
	"trivet/web"
)

// window is the page of a list that the address asks for. The parameter q searches all lists.
func (c *call) window(list string) paging.Request {
	page := web.ListWindow(c.req.URL.Query(), list)
	page.Search += " " + c.query("q")
	return page
}

// askPage is ask for some rows of a list.
func (c *call) askPage(name string, page paging.Request, in, out any) error {
	return c.ops.Operate(paging.With(c.req.Context(), page), c.Account, name, in, out)
}

// inDomains is the input of a list of what is in some domains; none: in all.
func inDomains(names ...string) object { return object{"domain": names} }
