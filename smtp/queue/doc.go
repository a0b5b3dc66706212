// Package queue delivers queued mail to other servers and notifies senders of failures.
//
// The main types are:
//
//   - A [Queue] runs on every node. It finds due destinations and starts workers for them, within
//     limits that keep one destination from starving the others.
//   - A worker resolves a destination's route, leases recipients, sends their messages over a
//     reused connection, and records each result under the lease's token.
//   - A route lists a destination's hosts in the order to try them, and the TLS authentication that
//     DANE, MTA-STS or REQUIRETLS requires.
//   - A client is one SMTP connection. Every step has a deadline and every reply a size limit. An
//     advertised extension is used only until it fails.
//   - The reporter sends delivery status notifications (RFC 3464) and TLS reports. A notification
//     goes through storage.Deliver, in the command that marks it as sent.
//
// DESIGN.md describes what happens when a node dies during a delivery.
package queue
