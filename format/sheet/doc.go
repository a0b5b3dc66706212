// Package sheet reads and writes CSV as spreadsheets do.
//
// A file is read twice. [Inspect] works out its [Layout]: the charset, the separator, the line of
// the header, and for each column a [Reading] with the line that decided it. That value is shown to
// whoever imports, who can overrule it with [Options]. Then [Layout.Each] gives the rows, with
// numbers and dates as SQL writes them. What can be read in two ways stays text, and says so.
// Totals, rows of units and further headers are left out, and each is named.
//
// The package reads streams and touches neither files nor state.
package sheet
