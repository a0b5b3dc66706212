package config

import (
	"fmt"
	"time"
)

// Hours is a daily range of whole hours, such as 3-5 or 22-2. The zero value is empty.
type Hours struct{ From, To int }

// Set parses a range such as 3-5, or "off".
func (v *Hours) Set(s string) error {
	var h Hours
	_, _ = fmt.Sscanf(s, "%d-%d", &h.From, &h.To) // the round trip below catches errors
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

// Type implements pflag.Value.
func (*Hours) Type() string { return "HOURS" }

// Contain reports whether t, in its own time zone, falls within the range.
func (v *Hours) Contain(t time.Time) bool {
	if v.From > v.To {
		return t.Hour() >= v.From || t.Hour() < v.To
	}
	return t.Hour() >= v.From && t.Hour() < v.To
}
