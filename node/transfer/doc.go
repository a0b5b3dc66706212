// Package transfer imports and exports mail and databases for the commands, the webmail and the SQL
// console. It works through IMAP and SQL sessions like any client, so the same rights and quotas
// apply.
package transfer
