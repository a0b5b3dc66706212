// Package calendar reads, edits and writes iCalendar (RFC 5545), preserving unknown content.
//
// A [Calendar] represents a file. [Calendar.Split] divides it into objects, each holding the
// components of one UID: a master [Event] and the overrides of some of its instances. An instance's
// id is the [Time.Key] of its original start; the master has the empty id. [Calendar.Each] expands
// the instances within a budget of steps, and understands the various ways in which clients name
// and define time zones.
//
// The package uses neither stored state nor the clock. A Calendar is not safe for concurrent use.
package calendar
