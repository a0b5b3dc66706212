// Package hosting is the web server for sites. It sees requests on ports 80 and 443 before the
// webmail does.
//
// A request's host name is looked up in a table that is built from the replicated state and
// replaced as a whole on changes, so a request sees exactly one deployment. The request must pass
// the restrictions of all matching rules, and then goes to the first of these that applies: a form,
// a line of _redirects, a rule's upstreams, the application, a file.
//
// The package only reads the state; node/sites changes it.
package hosting
