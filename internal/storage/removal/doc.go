// Package removal keeps removed accounts, domains and sites for a week, and restores them.
//
// A removal deletes its rows as if it were final, so no reader has to know about it. [Record] notes
// the rows that it changes, in whatever table, and [Store.Restore] undoes those changes. Renames,
// erasures and other events in between reach the kept rows through [Replay], which runs the parts'
// own handlers on them. See storage/DESIGN.md.
package removal
