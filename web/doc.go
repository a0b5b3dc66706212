// Package web provides the HTTP server and the parts that all web pages share.
//
// A [Server] is built from a [Config] and serves any number of listeners, with or without TLS.
// Without a login it reports the node's state (/healthz, /readyz, /metrics), answers ACME
// challenges, and publishes the settings of hosted domains ([Directory]): MTA-STS policy,
// autoconfig, autodiscover and Apple profiles.
//
// Pages are built on the [Shell]. Each section, such as the webmail, mounts a page with a pattern,
// an [Access] rule and a [Handler]. The handler receives the [Visit], which holds the logged-in
// account, and renders a [View] inside the common layout. The shell provides:
//
//   - sessions in the replicated state, so that any node can serve any browser, and login through
//     package auth;
//   - a Content-Security-Policy that forbids inline and third-party content, and rejection of
//     cross-origin forms;
//   - assets under hashed names, translations from messages/, and error pages;
//   - server-sent events ([Shell.MountEvents]).
//
// Pages work without JavaScript, which only enhances them. DESIGN.md describes the conventions.
//
//	shell.AddNav(web.NavItem{Path: "/mail", Label: "mail.title", Role: web.User})
//	page := shell.LazyPage(templates, "templates/list.html") // defines "content"
//	shell.Mount("GET /mail", web.Access{Role: web.User}, func(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
//		return shell.Render(w, r, v, web.View{Title: "mail.title", Page: page, Data: list})
//	})
package web
