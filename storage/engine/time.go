package engine

import "time"

// Millis converts Unix milliseconds to a UTC time.
func Millis(ms int64) time.Time { return time.UnixMilli(ms).UTC() }

// MillisOrZero converts t to Unix milliseconds, and the zero time to 0.
func MillisOrZero(t time.Time) int64 {
	if t.IsZero() {
		return 0
	}
	return t.UnixMilli()
}

// TimeOrZero is the inverse of [MillisOrZero].
func TimeOrZero(ms int64) time.Time {
	if ms == 0 {
		return time.Time{}
	}
	return Millis(ms)
}
