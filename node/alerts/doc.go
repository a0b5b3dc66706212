// Package alerts notifies the operator of the problems that package doctor finds, by mail, webhook
// and push: when a problem appears, when it gets worse, and when it is resolved.
//
// The worst problems stop the Raft log, so only the alert settings are replicated through it. In
// each round every node checks for symptoms, and exchanges them and its ledger of alerts with the
// nodes that it can reach. The ledger is kept in memory, and in a local file if the disk allows.
//
// The nodes rank themselves: those that serve come first, and then the names decide. The first node
// raises, resolves and sends the alerts. The others send what stays unsent, each after a longer wait.
// So a message may arrive twice, but it arrives if any node can deliver it.
//
// A node that neither reaches a serving node nor is asked by one decides alone, because the others may be
// dead. What it says of them is unconfirmed: a serving node never sends that, and withdraws it if it is wrong.
package alerts
