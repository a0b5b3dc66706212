// Package migrate copies all calendars and address books of an account on another CalDAV or CardDAV
// server into a local account, byte for byte. It never writes to the source and is safe to repeat.
package migrate
