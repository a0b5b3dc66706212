// Package contacts reads address books: vCard 2.1, 3.0 and 4.0, and the CSV exports of Google,
// Outlook and Thunderbird. [Read] streams one [Card] at a time, so a file may be of any size; a
// defect is reported in its card and does not affect the others. A card keeps all its properties
// and can be edited, converted between versions 3.0 and 4.0, and written. The package accesses
// neither files nor stored state.
package contacts
