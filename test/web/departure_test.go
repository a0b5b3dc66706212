package web

import (
	"regexp"
	"strings"
	"testing"

	"trivet/test/internal/harness"
)

const (
	leaver, successor = "kim@a.example", "hr@a.example"
	writer, reader    = "ann@a.example", "bob@a.example"
)

// leaversOffice has a leaver whose calendar Rota a group writes to, and whose Holidays and Suppliers others only read.
// The successor has none of them.
type leaversOffice struct {
	harness.Office
	paths map[string]string // by name, as colleagues sync them
}

func newLeaversOffice(t *testing.T) leaversOffice {
	n := leaversOffice{harness.NewOffice(t, leaver, successor, reader, writer), map[string]string{}}
	n.Run("group add crew@a.example " + writer + " --owner " + writer)
	for _, name := range []string{"Rota", "Holidays"} {
		n.Has(n.dav(leaver, "MKCALENDAR", name+"/", ""), "201 ")
		n.Has(n.put(leaver, name+"/", "shift", "SUMMARY:Early shift"), "201 ")
		n.Has(n.put(leaver, name+"/", "doctor", "SUMMARY:Doctor", "CLASS:PRIVATE"), "201 ")
		n.Run("calendar share " + leaver + " " + name + " " + reader + " read")

		all := regexp.MustCompile(`shared~\d+/`).FindAllString(harness.DAVAsk(n.Transport(), reader, "PROPFIND", n.URL("/dav/calendars/"+reader+"/"), "", "Depth: 1").Body, -1)
		n.paths[name] = all[len(all)-1]
	}

	n.Run("calendar share " + leaver + " Rota crew@a.example write")
	n.Run("calendar share " + leaver + " Holidays crew@a.example read")
	n.Run("addressbook add " + leaver + " Suppliers")
	n.Run("addressbook share " + leaver + " Suppliers " + writer + " read")
	return n
}

func (n leaversOffice) dav(user, method, path, body string) string {
	return n.Basic(user, method, "", "/dav/calendars/"+user+"/"+path, body)
}

func (n leaversOffice) put(user, path, uid string, lines ...string) string {
	return n.dav(user, "PUT", path+uid+".ics", harness.DAVEvent(uid+strings.Trim(path, "/"), append(lines, "DTSTART:20400102T100000Z")...))
}

func TestTeamKeepsCalendarsOfARemovedLeaver(t *testing.T) {
	t.Parallel()
	for name, removal := range map[string]string{"remove": "account remove " + leaver, "erase": "account erase " + leaver} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n := newLeaversOffice(t)
			n.Has(string(n.Plain("account", "offboard", leaver, successor, "--no-access")), `a colleague who uses "Rota" gets it`)
			n.Run(removal, `!book \"Rota`, `!book \"Holidays`) // as in the list of losses

			for name, path := range n.paths {
				n.Has(n.dav(successor, "GET", path+"shift.ics", ""), "404 ")
				for _, user := range []string{writer, reader} {
					n.Has(n.dav(user, "GET", path+"shift.ics", ""), "Early shift")
					n.Has(n.dav(user, "GET", path+"doctor.ics", ""), "404 ")

					want := "403 "
					if name == "Rota" && user == writer {
						want = "201 "
					}
					n.Has(n.put(user, path, "new"), want)
				}
			}

			n.Has(n.dav(reader, "DELETE", n.paths["Holidays"], ""), "403 ")
			n.Run("addressbook list "+writer, `"name":"Suppliers"`)
			n.Run("calendar share " + reader + " Holidays " + reader + " write")
			n.Has(n.put(reader, n.paths["Holidays"], "new"), "201 ")
			n.Verify()
		})
	}
}

func TestRemovalWithoutOffboardingPassesSharedCalendarsOn(t *testing.T) {
	t.Parallel()
	n := newLeaversOffice(t)
	n.Has(string(n.Plain("account", "remove", leaver)), `others keep: "Rota"`, `others keep: "Suppliers"`)
	n.Has(n.dav(writer, "GET", n.paths["Rota"]+"shift.ics", ""), "Early shift")
	n.Has(n.dav(writer, "GET", n.paths["Rota"]+"doctor.ics", ""), "404 ")
}
