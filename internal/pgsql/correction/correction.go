// Package correction marks the sources that get the corrected translation.
//
// Stored rows depend on the results of checks, indexes and generated columns, and each change of a table
// translates their sources again. So a source keeps the translation of release 0.4.0 unless it has the mark.
// A new source is stored with the mark only if its two translations differ.
package correction

import "strings"

// opening is the part of the mark that is also found in stored SQL, where the end of a comment is escaped.
const opening = "/*trivet:corrected*"

// Mark returns a source with the mark.
func Mark(source string) string { return opening + "/" + Unmark(source) }

// Unmark returns a source as its user has written it.
func Unmark(source string) string { return strings.TrimPrefix(source, opening+"/") }

// IsMarked reports whether a text contains a marked source.
func IsMarked(text string) bool { return strings.Contains(text, opening) }
