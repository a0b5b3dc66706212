// Package alerts notifies the operator of the problems that package doctor finds, by mail, webhook
// and push: when a problem appears, when it gets worse, and when it is resolved.
//
// The worst problems stop the Raft log, so only the alert settings are replicated through it. In
// each round every node checks for symptoms, and exchanges them and its ledger of alerts with the
// nodes that it can reach. The reachable node whose name sorts first decides and sends. The ledger
// is kept in memory, and in a local file if the disk has space. Each side of a network partition
// has its own sender. A message may arrive twice if its sender dies before another node learns that
// it was sent.
package alerts
