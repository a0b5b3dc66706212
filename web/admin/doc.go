// Package admin serves the administration pages under /admin.
//
// It is built on three types. [Operations] runs the same named operations as the command line, so
// each change has one implementation and one validation. A section is a page that shows the results
// of some operations. An action is a form on such a page: it names an operation, builds its input
// from the form's fields, and identifies its subject. A form is posted to its own page, and its
// field "do" selects the action. Related sections and actions share a file.
//
// System administrators see everything. Domain administrators see only the sections about domains,
// and in them only their own domains. The type scope enforces this for each section and action,
// based on the operation's subject rather than on what the page displays.
package admin
