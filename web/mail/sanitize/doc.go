// Package sanitize makes the HTML of a message safe, and serves it for an iframe.
//
// There are three layers of defence. A [Cleaner] rewrites HTML and CSS from allowlists. The
// Content-Security-Policy of the [Page] lets nothing in the message run or load. The page's sandbox
// has no origin. The package reads only the message that it is given.
package sanitize
