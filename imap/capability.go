package imap

import (
	"slices"
	"strconv"
	"strings"

	"trivet/auth"
	"trivet/imap/internal/command"
)

// baseCapabilities lists the capabilities advertised in every state. IDLE needs a login, but some clients
// look for it only before.
var baseCapabilities = []string{"IMAP4rev1", "IMAP4rev2", "LITERAL+", "SASL-IR", "ENABLE", "ID", "IDLE"}

// loginCapabilities lists the capabilities advertised only after login.
var loginCapabilities = []string{
	"NAMESPACE", "CHILDREN", "UNSELECT", "UIDPLUS", "MOVE", "CONDSTORE", "QRESYNC", "UIDONLY",
	"SPECIAL-USE", "CREATE-SPECIAL-USE", "LIST-EXTENDED", "LIST-STATUS",
	"ESEARCH", "SEARCHRES", "PARTIAL", "WITHIN", "SORT", "SORT=DISPLAY", "ESORT", "THREAD=REFERENCES", "THREAD=ORDEREDSUBJECT",
	"CONTEXT=SEARCH", "CONTEXT=SORT", "MULTISEARCH", "INPROGRESS", "BINARY",
	"MULTIAPPEND", "CATENATE", "REPLACE", "COMPRESS=DEFLATE", "UNAUTHENTICATE", "NOTIFY",
	"QUOTA", "QUOTA=RES-STORAGE", "QUOTA=RES-MESSAGE", "ACL", "RIGHTS=ektx", "METADATA", "LIST-MYRIGHTS", "LIST-METADATA",
	"STATUS=SIZE", "OBJECTID", "SAVEDATE", "PREVIEW", "UTF8=ACCEPT",
}

// capability answers CAPABILITY (RFC 9051 section 6.1.1).
func (s *session) capability(c *command.Call) error {
	if err := c.End(); err != nil {
		return err
	}

	s.W.Raw("* CAPABILITY ")
	s.W.Raw(s.capabilities())
	s.W.CRLF()
	return nil
}

// capabilities returns the capability list for the session's current state.
func (s *session) capabilities() string {
	names := slices.Clone(baseCapabilities)
	if s.state != notAuthenticated {
		names = append(names, loginCapabilities...)
		names = append(names, "APPENDLIMIT="+strconv.FormatInt(s.limits.AppendSize, 10))
		if s.server.limits.Messages > 0 {
			names = append(names, "MESSAGELIMIT="+strconv.Itoa(s.server.limits.Messages)) // RFC 9738 section 3
		}
		if s.jmapURL() != "" {
			names = append(names, "JMAPACCESS")
		}
		names = append(names, "URLAUTH")

		if !s.Can("LITERAL+") { // a server announces one of the two (RFC 7888 section 5); both forms are read either way
			names = append(names, "LITERAL-")
		}

		names = slices.DeleteFunc(names, func(name string) bool { return !s.Can(name) })
		return strings.Join(names, " ")
	}

	if s.withheld().names("IDLE") { // nobody knows yet whose client this is
		names = slices.DeleteFunc(names, func(name string) bool { return name == "IDLE" })
	}
	if s.conn.CanStartTLS() {
		names = append(names, "STARTTLS")
	}

	for _, m := range s.conn.Mechanisms() {
		if m != auth.MechanismLogin { // clients use the LOGIN command instead (RFC 9051 section 6.2.3)
			names = append(names, "AUTH="+m)
		}
	}

	if !s.conn.Secure() {
		names = append(names, "LOGINDISABLED")
	}
	return strings.Join(names, " ")
}
