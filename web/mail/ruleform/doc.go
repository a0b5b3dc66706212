// Package ruleform converts between a rule and the form that edits it. The form shows two levels of
// the rule's tree: conditions, and groups of conditions. The package does no I/O.
package ruleform
