package ldap

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/go-ldap/ldap/v3"

	"trivet/auth"
	"trivet/internal/testkit/idptest"
)

var today = time.Date(2026, 6, 1, 0, 0, 0, 0, time.UTC)

func entryWith(name, value string) Entry {
	return Entry{found: ldap.NewEntry("cn=a", map[string][]string{name: {value}})}
}

func TestBlocked(t *testing.T) {
	for line, want := range map[string]bool{
		"userAccountControl 512":                       false,
		"userAccountControl 514":                       true,
		"useraccountcontrol 66050":                     true,
		"userAccountControl 528":                       false, // locked out
		"accountExpires 0":                             false,
		"accountExpires 9223372036854775807":           false,
		"accountExpires 134247456000000000":            true,
		"accountExpires 134247456010000000":            false, // a second later
		"lockoutTime 134247000000000000":               false,
		"nsAccountLock true":                           true,
		"nsaccountlock TRUE":                           true,
		"nsAccountLock FALSE":                          false,
		"msDS-UserAccountDisabled TRUE":                true,
		"ds-pwp-account-disabled true":                 true,
		"loginDisabled TRUE":                           true,
		"krbPrincipalExpiration 20260531235959Z":       true,
		"krbPrincipalExpiration 20260601000001Z":       false,
		"pwdEndTime 202606010100+0200":                 true,
		"loginExpirationTime 20250101000000.0Z":        true,
		"pwdAccountLockedTime 000001010000Z":           true,
		"pwdAccountLockedTime 00000101000000Z":         true,
		"pwdAccountLockedTime 20260531120000Z":         false, // after wrong passwords
		"shadowExpire -1":                              false,
		"shadowExpire 1":                               true,
		"shadowExpire 99999":                           false,
		"shadowExpire 9999999999999999999999999999999": false,
	} {
		name, value, _ := strings.Cut(line, " ")
		if got := entryWith(name, value).Blocked(today); got != want {
			t.Errorf("%s: %t", line, got)
		}
	}
}

// An account that has expired stays so, whatever the value that says so.
func FuzzBlocked(f *testing.F) {
	for _, seed := range []string{"514", "134247456000000000", "20260531235959Z", "-1", "TRUE"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, value string) {
		for _, name := range statusAttributes {
			if e := entryWith(name, value); e.Blocked(today) && !e.Blocked(today.AddDate(1, 0, 0)) {
				t.Errorf("%s: %q", name, value)
			}
		}
	})
}

func settingsFor(d *idptest.Directory) Settings {
	return Settings{URL: d.URL, CA: d.CA, Base: idptest.Base, BindDN: idptest.BindDN,
		BindPassword: idptest.Password}
}

func find(t *testing.T, s Settings, address string) (*Conn, Entry) {
	t.Helper()
	c, err := Dial(s)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	e, err := c.ByAddress(address)
	if err != nil {
		t.Fatal(address, err)
	}
	return c, e
}

func TestGroups(t *testing.T) {
	d := idptest.NewDirectory(t)
	d.Set(idptest.Staff("Helpdesk"), "member", idptest.Staff("Smith, Ann (IT)"), idptest.Staff("IT"))
	s := settingsFor(d)
	for nested, want := range map[bool]string{
		false: "[Domain Users Helpdesk]", true: "[Domain Users Everybody Helpdesk IT]",
	} {
		s.NestedGroups = nested
		_, ann := find(t, s, "ann@example.org")
		names := slices.DeleteFunc(ann.Groups, func(g string) bool { return strings.Contains(g, "=") })
		slices.Sort(names)
		if fmt.Sprint(names) != want {
			t.Errorf("nested %t: %v", nested, names)
		}
	}
}

func TestMoreGroupsThanOneAnswerHolds(t *testing.T) {
	d := idptest.NewDirectory(t)
	for i := range 1100 {
		cn := fmt.Sprint("g", i)
		d.Add(idptest.Entry{"dn": {idptest.Staff(cn)}, "cn": {cn}, "member": {idptest.Staff("Cy")}})
	}
	if _, cy := find(t, settingsFor(d), "cy@example.org"); len(cy.Groups) != 2*1101 {
		t.Errorf("%d names", len(cy.Groups))
	}
}

func TestEntriesWithOneAddress(t *testing.T) {
	d := idptest.NewDirectory(t)
	d.Set(idptest.Staff("Off"), "mail", "bob@example.org") // a contact has it too
	c, bob := find(t, settingsFor(d), "bob@example.org")
	if bob.Name != "Bob" {
		t.Errorf("found %s", bob.Name)
	}
	d.Set(idptest.Staff("Cy"), "mail", "bob@example.org")
	_, err := c.ByAddress("bob@example.org")
	if !errors.Is(err, auth.ErrCredentials) || !strings.Contains(err.Error(), "CN=Cy") {
		t.Errorf("two users: %v", err)
	}
}

func TestBinaryID(t *testing.T) {
	d := idptest.NewDirectory(t)
	d.Set(idptest.Staff("Cy"), "objectGUID", " \x00()*\\\xff\n={user} ")
	c, cy := find(t, settingsFor(d), "cy@example.org")
	if again, err := c.BySubject(cy.Subject); err != nil || again.Name != "Cy" {
		t.Errorf("%q: %v", cy.Subject, err)
	}
}

func TestRefusalsAreExplained(t *testing.T) {
	d := idptest.NewDirectory(t)
	d.Set(idptest.Staff("Di"), "lockoutTime", "134247000000000000")
	for user, want := range map[string]string{"off": "is disabled", "old": "account has expired",
		"must": "must be changed", "di": "is locked"} {
		s := settingsFor(d)
		c, e := find(t, s, user+"@example.org")
		err := c.Bind(e, idptest.Password)
		if !errors.Is(err, auth.ErrCredentials) || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", user, err)
		}
		s.BindDN = user + "@corp.test"
		_, err = Dial(s)
		if errors.Is(err, auth.ErrCredentials) || !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("searching as %s: %v", user, err)
		}
	}
	c, _ := find(t, settingsFor(d), "cy@example.org")
	c.settings.Base = "DC=child,DC=other"
	if err := c.Check(); !strings.Contains(fmt.Sprint(err), "on another server") {
		t.Errorf("a referral: %v", err)
	}
}
