// Package groupware provides calendars, task lists and address books as a service. It does all
// authorisation, validation and scheduling for CalDAV, CardDAV, the commands and the web pages.
//
// [Service.For] returns a [User], who sees their own collections and those shared with them. To
// edit, read an [Object], change it with format/calendar or format/contacts, and [User.Put] it with
// the ETag that was read. Invitations, updates, replies and cancellations are derived from the
// difference and committed in the same Raft command. Imports never send any.
//
// The leader calls [Service.TakeMail], [Service.Remind], [Service.RefreshStale] and
// [Service.AdoptContacts]. Errors have type [storage.Error]; errors.go lists the causes that
// callers distinguish. Use Store.Watch(owner, collection) to wait for a change.
package groupware
