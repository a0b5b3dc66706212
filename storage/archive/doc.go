// Package archive keeps mail whatever its owners do: that of a domain for a retention period, that
// of an account while it is under a legal hold. An archived message is one more reference to a
// body, made by the command that delivers or sends it. No command removes it before its time.
//
// Reading takes a command too, which checks the auditor's role and logs the access. The package
// changes its own tables and the reference counts of messages. Collections, sites and databases
// read legal_hold, to spare what they would prune.
package archive
