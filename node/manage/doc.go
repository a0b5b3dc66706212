// Package manage implements the operations on domains, accounts, addresses, logins, bans and
// databases. They keep no state of their own: each reads or changes the store.
package manage
