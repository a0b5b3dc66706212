package mail

import (
	"net/http"
	"time"

	"trivet/storage"
	"trivet/web"
)

// timePreset is a time that the menus for snoozing and sending later offer. Forms send its name, so
// that a page from yesterday still means the right time.
type timePreset struct {
	Name string
	At   time.Time
}

func timePresets(now time.Time) []timePreset {
	const morning = 8
	at := func(days, hour int) time.Time {
		return time.Date(now.Year(), now.Month(), now.Day()+days, hour, 0, 0, 0, now.Location())
	}
	next := func(day time.Weekday) time.Time { return at(int(day-now.Weekday()+6)%7+1, morning) }
	return []timePreset{{"later", at(0, now.Hour()+3)}, {"tomorrow", at(1, morning)},
		{"weekend", next(time.Saturday)}, {"week", next(time.Monday)}}
}

// TimePresets returns the times for the page's menus.
func (p *pageData) TimePresets() []timePreset { return timePresets(p.now) }

// postedTime returns the preset with a name, or else the future time in the form's field "when".
func (m *backend) postedTime(r *http.Request, v *web.Visit, name string) (time.Time, error) {
	now := m.now().In(v.Zone)
	for _, preset := range timePresets(now) {
		if preset.Name == name {
			return preset.At, nil
		}
	}
	at, err := time.ParseInLocation("2006-01-02T15:04", r.PostFormValue("when"), v.Zone)
	if err != nil || at.Before(now.Add(UndoTime)) {
		return at, web.Refusal(storage.KindInvalid, "mail.problem-time")
	}
	return at, nil
}
