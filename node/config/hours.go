package config

import (
	"fmt"
	"time"
)

// Hours are the same whole hours of each day, as 3-5 or 22-2. The zero value has none.
type Hours struct{ From, To int }

// Set reads them, or off.
func (v *Hours) Set(s string) error {
	var h Hours
	_, _ = fmt.Sscanf(s, "%d-%d", &h.From, &h.To) // what it misreads is written differently
	if h.String() != s || min(h.From, h.To) < 0 || h.From > 23 || h.To > 24 {
		return fmt.Errorf("invalid hours %q; write 3-5, 0-24 or off", s)
	}
	*v = h
	return nil
}

func (v *Hours) String() string {
	if v.From == v.To {
		return "off"
	}
	return fmt.Sprintf("%d-%d", v.From, v.To)
}

// Type names them in the help.
func (*Hours) Type() string { return "HOURS" }

// Contain reports whether a time is within them, in its own zone.
func (v *Hours) Contain(t time.Time) bool {
	if v.From > v.To {
		return t.Hour() >= v.From || t.Hour() < v.To
	}
	return t.Hour() >= v.From && t.Hour() < v.To
}
