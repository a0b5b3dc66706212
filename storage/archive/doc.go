// Package archive retains mail even if its owners delete it: a domain's mail for a retention
// period, and an account's mail during a legal hold. An archived message is an extra reference to
// the body, added by the command that delivers or sends it. No command can remove it early.
//
// Each read also needs a command, which checks the auditor's role and logs the access. The package
// changes its own tables and the reference counts of messages. Collections, sites and databases
// read legal_hold to avoid pruning held data.
package archive
