// Package config holds the settings of one node. Each setting is a key of node.toml and a flag.
// Flags override the file, and the file overrides the defaults.
//
// The package turns settings into listeners, limits, a logger and a resolver. It does not touch
// replicated state.
//
// A new setting needs a field of [Settings], a line in [Settings.Keys], and any default in
// [Default]; then run "make reference". If a node that joins should start with the same value, add
// the key to inheritedKeys in node/cluster. For a setting that only the cluster has, see package
// node/manifest.
//
// A rule for users is a policy, which the cluster can set too. Wrap its value in policy, with a
// new field of givenPolicies, and read it from Replica.Effective at each use. A node of the last
// release ignores it, so refuse to set it for the cluster below the unreleased feature level.
// TestPoliciesAreLabelledAndListed then names what the pages and the manual lack.
//
// limits.go passes limits on to the SMTP and IMAP servers, and sql.go to SQL statements and
// transactions. POP3 and ManageSieve share one mailconn.Config, which node/mail_access.go fills from
// IMAP's limits. Limits of SQL connections go into the pgwire.Config in node/sql.go.
package config
