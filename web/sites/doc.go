// Package sites implements the pages for managing sites, the HTTP API for deploying with a token,
// and the page that hands a login over to a site.
//
// It does no authorisation itself: every change is an operation of the node, which checks the role.
package sites
