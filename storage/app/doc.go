// Package app stores the configuration of each site environment's application: variables, secrets,
// limits, permitted sender addresses, and the progress of its schedules and inboxes.
//
// All of it belongs to the environment rather than to a deployment, so a promotion does not carry
// it along. The package writes its own tables and reads those of sites, accounts and domains.
package app
