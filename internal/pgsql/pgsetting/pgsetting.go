package pgsetting

import (
	"slices"
	"strings"

	"trivet/pgsql"
)

// Untranslated is the parameter with which imports and exports reach the stored forms of a
// database, in SQLite's SQL.
const Untranslated = "trivet.untranslated"

// The settings that describe a session. They are fixed when it begins.
const (
	User     = "session_authorization"
	Database = "trivet.database"
	Version  = "trivet_version"
)

// Limits of a session's settings.
const (
	MaxCount = 256
	maxName  = 128      // bytes
	maxValue = 16 << 10 // bytes
)

// Change is an assignment to a parameter.
type Change struct {
	Name  string `cbor:"1,keyasint"`
	Value string `cbor:"2,keyasint,omitempty"`
	Local bool   `cbor:"3,keyasint,omitempty"` // it ends with the transaction
}

// Unknown returns the error for a name that is no parameter.
func Unknown(name string) error {
	return pgsql.Errorf("42704", "unrecognized configuration parameter %.100q", name)
}

// Custom reports whether a name has the form that applications use for their own parameters.
func Custom(name string) bool {
	prefix, rest, _ := strings.Cut(name, ".")
	return prefix != "" && prefix != "trivet" && rest != "" && len(name) <= maxName
}

// Defaults returns the initial values of all parameters.
func Defaults() map[string]string {
	all := make(map[string]string, len(parameters))
	for name, p := range parameters {
		all[name] = p.initial
	}
	return all
}

// Value returns the value of a parameter in a session that has changed settings.
func Value(settings map[string]string, name string) (value string, known bool) {
	if value, ok := settings[name]; ok {
		return value, true
	}
	if value, ok := settings["default_"+name]; ok && strings.HasPrefix(name, "transaction_") {
		return value, true
	}
	p, known := parameters[name]
	return p.initial, known
}

// Check returns a new value of a parameter as SHOW prints it. It fails if the name is unknown, or
// if the value is invalid or would not be honoured. login is the session's user.
func Check(name, value, login string) (string, error) {
	p, known := parameters[name]
	switch {
	case !known && !Custom(name):
		return "", Unknown(name)
	case len(value) > maxValue:
		return "", pgsql.Errorf("54000", "the value of %q is longer than %d bytes", name, maxValue)
	case name == "role" && value != "none" && value != login,
		name == "session_authorization" && value != login:
		return "", &pgsql.Error{State: "42501", Message: "permission denied to set " + name,
			Hint: "a session keeps the privileges of its login"}
	case p.check == nil:
		return value, nil
	}
	return p.check(name, value)
}

// levels are the severities of messages, from the lowest.
var levels = strings.Fields("debug5 debug4 debug3 debug2 debug1 debug log notice warning error")

// Hides reports whether client_min_messages suppresses a notice of a severity.
func Hides(settings map[string]string, severity string) bool {
	least, _ := Value(settings, "client_min_messages")
	level := slices.Index(levels, strings.ToLower(severity))
	return level >= 0 && level < slices.Index(levels, least)
}
