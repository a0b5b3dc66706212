// Package search is a node's full-text index of messages. It is derived from the replicated state,
// rebuilt if lost or damaged, and never replicated.
//
// The index only narrows a search. [Index.Search] returns the messages that contain the three-byte
// sequences (trigrams) of the folded string, and the caller reads those to do the substring match
// that RFC 9051 requires. Messages after [Index.Mark] are not yet indexed and must also be read.
//
// A negated query excludes the messages that certainly contain the string, using frequent words and
// lines (literals).
//
// The main types are:
//
//   - [Index] is a list of segments, extended by [Index.Run].
//   - segment is an immutable file that maps each trigram to its messages. Segments are merged
//     eight at a time.
//   - builder collects the trigrams for the next segment in memory.
//
// DESIGN.md gives the reasons for this design and its costs.
package search
