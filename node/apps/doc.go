// Package apps connects the applications of sites to the node.
//
// It implements the runtime of package sites: it builds a deployment, runs its migrations before a
// switch, and keeps an app.Runner for each environment in use, with access only to that
// environment's database, senders and settings. The leader delivers scheduled runs and incoming
// mail to the handlers.
package apps
