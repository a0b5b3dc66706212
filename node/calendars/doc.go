// Package calendars runs package groupware on a node. It provides the leader's background work, the
// metrics, and the operations behind 'trivet calendar' and 'trivet addressbook'.
package calendars
