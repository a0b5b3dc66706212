package manage

import (
	"bytes"
	"cmp"
	"io"
	"slices"

	"trivet/format/sheet"
)

// compareWithSheet reconciles the rows, which have a workbook's stored values, with what its sheet shows.
// Where they differ, only AsShown settles which counts.
func (in strictImport) compareWithSheet(all []Wanted, h header) error {
	stored, err := sheet.NewReader(bytes.NewReader(in.CSV), sheet.Dialect{HeaderLine: h.line})
	if err != nil || stored.Sheet == "" {
		return err
	}
	shown, err := sheet.NewReader(bytes.NewReader(in.CSV), sheet.Dialect{HeaderLine: h.line, AsShown: true})
	if err != nil {
		return err
	}

	for {
		storedCells, line, storedErr := stored.Next()
		shownCells, _, shownErr := shown.Next()
		if storedErr == io.EOF {
			return nil
		}
		if err := cmp.Or(storedErr, shownErr); err != nil {
			return err
		}

		i, found := slices.BinarySearchFunc(all, line, func(w Wanted, line int) int { return w.line - line })
		if !found {
			continue
		}
		if in.AsShown {
			all[i] = Wanted{line: line, hidden: all[i].hidden}
			all[i].problem = in.readRow(&all[i], h, shownCells)
		} else {
			all[i].noteDifferences(h.fields, storedCells, shownCells)
		}
	}
}

// noteDifferences lists the columns in which a row shows something else than is imported.
func (w *Wanted) noteDifferences(fields, stored, shown []string) {
	for i, field := range fields[:min(len(fields), len(stored))] {
		if field == "" || field == ignoredColumn || stored[i] == shown[i] {
			continue
		}
		if field != "quota" || !w.takeUnit(shown[i]) {
			w.differing = append(w.differing, field)
		}
	}
}

// takeUnit replaces a quota of a few bytes by the shown one, and reports whether it did: nobody means
// 5 bytes by a cell that is formatted as "5 GB".
func (w *Wanted) takeUnit(cell string) bool {
	var shown Wanted
	if !w.hasTinyQuota() || columns["quota"](&shown, cell) != nil {
		return false
	}

	w.QuotaBytes, w.bareQuota = shown.QuotaBytes, shown.bareQuota
	return true
}

func (w *Wanted) hasTinyQuota() bool {
	return w.bareQuota && *w.QuotaBytes > 0 && *w.QuotaBytes < leastQuota
}
