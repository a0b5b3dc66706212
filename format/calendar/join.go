package calendar

import (
	"crypto/sha256"
	"fmt"
	"strings"
)

// Joiner serialises many objects into one file, writing each time zone once. The zero value is
// ready to use.
type Joiner struct {
	zones map[string][sha256.Size]byte // by their names in lower case
}

// Add returns the bytes to append to the file for an object, and may modify the object. Outlook
// names any zone "Customized Time Zone", so a conflicting definition of a non-IANA name is renamed.
func (j *Joiner) Add(object *Calendar) (text []byte) {
	if j.zones == nil {
		j.zones = map[string][sha256.Size]byte{}
	}
	renamed := map[string]string{}
	for _, tz := range object.Components("VTIMEZONE") {
		name, sum := strings.ToLower(tz.Text("TZID")), sha256.Sum256(tz.Bytes())
		other, taken := j.zones[name]
		if taken && other != sum && Location(tz.Text("TZID")) == nil {
			renamed[name] = fmt.Sprintf("%s %.4x", name, sum)
			name = renamed[name]
			tz.SetText("TZID", name)
		}
		if _, written := j.zones[name]; !written {
			j.zones[name], text = sum, append(text, tz.Bytes()...)
		}
	}
	for _, e := range object.Components(eventKinds...) {
		for _, p := range e.Properties {
			if name := renamed[strings.ToLower(p.Param("TZID"))]; name != "" {
				p.SetParam("TZID", name)
			}
		}
		text = append(text, e.Bytes()...)
	}
	return text
}
