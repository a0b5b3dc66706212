// Package collections holds the code shared by the calendar and address book pages: colours, error
// messages, merging, Undo, and the settings pages that create, share, publish, subscribe to, import, export and
// restore collections. Package groupware checks all rights.
package collections
