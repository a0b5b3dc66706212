// Package antispam connects the spam filter to the replicated state: policies, training,
// greylisting, reputation, challenges and digests.
//
// Package spam computes the verdicts. Every node checks incoming mail and records what it saw. The
// leader trains the models, prunes old records and sends digests.
package antispam
