// Package directory stores domains and their DKIM keys, accounts, aliases, groups, forwards and
// automatic replies ([Store]), and web sessions and second factors ([Logins]).
//
// It writes only its own tables. Other packages maintain their per-account data by handling
// [AccountCreated] and [AccountRemoved].
package directory
