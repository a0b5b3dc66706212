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

// momentWithZone formats a time at which something will happen. Without script, the zone is the server's.
func momentWithZone(v *web.Visit, t time.Time) string {
	return v.Moment(t) + t.In(v.Zone).Format(" MST")
}

// Due is [momentWithZone] for templates.
func (*pageData) Due(v *web.Visit, t time.Time) string { return momentWithZone(v, t) }

// Zone returns the abbreviation of the zone in which the page's forms take times.
func (p *pageData) Zone() string { return p.now.Format("MST") }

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
