// Package queue stores the mail queue. One command delivers a message to local mailboxes and queues
// its remote recipients. The package also stores leases, routes, MTA-STS policies, submission
// limits, the webmail outbox and each message's delivery trace (its "trail"). Package smtp/queue
// does the sending.
//
// It writes its own tables and the reference counts of messages directly, and changes mailboxes,
// spam verdicts and automatic replies through their packages.
package queue
