package xlsx

import (
	"errors"
	"fmt"
	"io"
	"strings"
)

// ChoiceError says that the user must choose one of a workbook's sheets.
type ChoiceError struct{ Sheets []string }

func (e *ChoiceError) Error() string {
	return fmt.Sprintf("the workbook has the sheets %.40q; save one of them alone", e.Sheets)
}

// Choose returns the named sheet or, without a name, the only visible one that has values.
func (w *Workbook) Choose(name string) (found Sheet, _ error) {
	var names []string
	for _, s := range w.sheets {
		if name != "" && strings.EqualFold(strings.TrimSpace(s.Name), strings.TrimSpace(name)) {
			return s, nil
		}
		if !s.hidden && !w.isEmpty(s) {
			found = s
			names = append(names, s.Name)
		}
	}

	switch {
	case name != "":
		return Sheet{}, fmt.Errorf("there is no sheet %q: the workbook has %.40q", name, names)
	case len(names) == 0:
		return Sheet{}, errors.New("the workbook is empty")
	case len(names) > 1:
		return Sheet{}, &ChoiceError{names}
	}
	return found, nil
}

func (w *Workbook) isEmpty(s Sheet) bool {
	rows, err := w.storedRows(s)
	if err == nil {
		_, _, err = rows.Next()
	}
	return err == io.EOF
}
