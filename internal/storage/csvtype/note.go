package csvtype

import "trivet/format/sheet"

// OffersChoice reports whether a note is about cells that a workbook shows otherwise than it stores.
func OffersChoice(n sheet.Note) bool {
	return n.Kind == "format" || n.Kind == "merged" || n.Kind == "merged-number"
}
