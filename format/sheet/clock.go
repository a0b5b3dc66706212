package sheet

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
	"time"

	"trivet/internal/base/lazyregexp"
)

var clockText = lazyregexp.New(`^(-?)(\d{1,6}):([0-5]\d)(?::([0-5]\d(?:\.\d{1,6})?))?$`)

// readClock reads a time of day or a duration. Without seconds, 12:30 may also be minutes or a score.
func (r Reading) readClock(cell string) (value, bool) {
	cell = strings.Join(strings.Fields(cell), " ")
	if r == timeOfDay && strings.HasSuffix(cell, "M") {
		t, layout := parseTime(cell, clockLayouts)
		return value{text: t.Format("15:04:05.999999"), extended: true}, layout != ""
	}

	parts := clockText.FindStringSubmatch(cell)
	if parts == nil {
		return value{}, false
	}
	sign, hour, minute, second := parts[1], parts[2], parts[3], cmp.Or(parts[4], "00")
	span, _ := time.ParseDuration(sign + hour + "h" + minute + "m" + second + "s") // the pattern has checked it

	v := value{text: fmt.Sprintf("%s%02s:%s:%s", sign, hour, minute, second), unsure: parts[4] == "", extended: true}
	if r == hours {
		v.text = strconv.FormatFloat(span.Hours(), 'f', -1, 64)
		v.fine = true
	}
	return v, r != timeOfDay || sign == "" && span < 24*time.Hour
}
