// Package sheet reads and writes CSV as spreadsheets use it, and reads their workbooks and JSON.
//
// A file is read twice. [Inspect] detects its [Layout]: the charset, the separator, the header
// line, and each column's [Reading] with the line that determined it. The user sees the layout and
// can override it with [Options]. [Layout.Each] then yields the rows, with numbers and dates in SQL
// form. The type of an existing column counts before any spelling, and a string is read alike in every
// format. Unmistakable totals, unit rows and additional headers are skipped, and reported.
//
// Whatever would give a wrong result, or may, is one of [Layout.Questions]. An import does not begin
// until options have answered them all.
//
// The package reads streams and accesses neither the file system nor stored state.
package sheet
