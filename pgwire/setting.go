package pgwire

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgproto3"

	"trivet/internal/pgsql/mailview"
	"trivet/internal/pgsql/pgsetting"
	"trivet/internal/pgsql/sqlfunc"
	"trivet/pgsql"
	"trivet/pgsql/syntax"
	"trivet/pgsql/types"
	"trivet/storage"
)

// This file has what is particular to the settings of a postgresql database. A session never
// modifies its maps of settings, but replaces them, so that a rollback can return to earlier ones.

// with returns a copy of a map with one entry changed.
func with[V any](m map[string]V, key string, value V) map[string]V {
	changed := make(map[string]V, len(m)+1)
	maps.Copy(changed, m)
	changed[key] = value
	return changed
}

// startupWords are the entries of a StartupMessage that are not settings.
var startupWords = syntax.NewKeywords("user database options")

// adoptSettings checks the settings of the StartupMessage, and adds those that describe the session.
func (n *session) adoptSettings() (err error) {
	n.user = cmp.Or(n.identity.Address, n.user) // or another spelling of the login would pass a test of current_user
	n.setConstants()

	checked := map[string]string{pgsetting.User: n.user, pgsetting.Database: n.databaseAlias(),
		"is_superuser": n.reported()["is_superuser"], pgsetting.Version: n.server.cfg.Version}
	for name, value := range n.settings {
		switch {
		case startupWords.Has(name), strings.HasPrefix(name, "_pq_."):
		case name == "timezone":
			checked[name], err = n.zoneSetting(value)
		default:
			checked[name], err = pgsetting.Check(name, value, n.user)
		}

		if err != nil {
			return err
		}
	}
	n.settings = checked
	return nil
}

// splitOptions returns the words of the startup parameter "options", in which a backslash escapes
// a space.
func splitOptions(options string) []string {
	words := strings.Fields(strings.NewReplacer(`\\`, `\`, `\ `, "\x00").Replace(options))
	for i, word := range words {
		words[i] = strings.ReplaceAll(word, "\x00", " ")
	}
	return words
}

// spelledSettings are the forms of SET without "=" or "TO".
var spelledSettings = map[string]string{
	"role": "role", "authorization": "session_authorization", "schema": "search_path",
	"names": "client_encoding", "xmloption": "xmloption", "sessionauthorization": "session_authorization",
}

// setExactly runs SET name = value.
func (n *session) setExactly(tokens []syntax.Token, local bool) error {
	at := slices.IndexFunc(tokens, func(t syntax.Token) bool { return t.Is("=") || t.Is("TO") })
	var name string
	if at > 0 {
		name = settingName(tokens[:at])
		tokens = tokens[at+1:]
	} else if last := len(tokens) - 1; last > 0 {
		name = spelledSettings[settingName(tokens[:last])]
		tokens = tokens[last:]
	}

	if name == "" || len(tokens) == 0 {
		return pgsql.Errorf("42601", "write SET name = value")
	}
	if len(tokens) == 1 && tokens[0].Is("DEFAULT") {
		value, _ := pgsetting.Value(n.began, name)
		return n.configure(name, value, local)
	}

	var value strings.Builder
	for _, t := range tokens {
		switch {
		case t.Is(",") && name != "search_path" && name != "datestyle":
			return pgsql.Errorf("22023", "SET %s takes only one argument", name)
		case t.Is(","):
			value.WriteString(", ")
		case t.Kind == syntax.Word:
			value.WriteString(strings.ToLower(t.Text))
		case name == "search_path":
			value.WriteString(syntax.Identifier(t.Value()))
		default:
			value.WriteString(t.Value())
		}
	}

	return n.configure(name, value.String(), local)
}

// checked returns the value to store for a setting, or an error if the session refuses it.
func (n *session) checked(name, value string) (string, error) {
	if name == mailview.DialectSetting && n.database == storage.MailDatabase && value != n.began[name] {
		return "", &pgsql.Error{State: "55P02", Message: name + " cannot be changed in a session",
			Hint: "for PostgreSQL's dialect, connect to the database " + mailview.PostgreSQLDatabase}
	}

	if name == "trivet.dialect" {
		return value, n.checkDialect(value)
	} else if n.databaseIsPostgreSQL() {
		return pgsetting.Check(name, value, n.user)
	} else if name == "intervalstyle" {
		value = strings.ToLower(value)
	}
	return value, n.checkIgnored(name, value)
}

// lasting are the settings that RESET ALL leaves alone.
var lasting = syntax.NewKeywords("role transaction_isolation transaction_read_only transaction_deferrable")

// withDefault returns settings in which those that reset selects have their initial values.
func (n *session) withDefault(settings map[string]string, reset func(string) bool) map[string]string {
	settings = maps.Clone(settings)
	for name := range settings {
		switch began, ok := n.began[name]; {
		case !reset(name):
		case ok:
			settings[name] = began
		case n.databaseIsPostgreSQL() && pgsetting.Custom(name):
			settings[name] = ""
		default:
			delete(settings, name)
		}
	}
	return settings
}

// applySettings applies the calls of set_config in a statement that has succeeded.
func (n *session) applySettings(r *sqlfunc.Report) error {
	if n.confined && len(r.Settings) > 0 {
		return effectError("set_config")
	}

	for _, c := range r.Settings {
		if c.Local && n.sql.Status() == 'I' { // its transaction has ended with the statement
			if _, set := n.settings[c.Name]; set || !pgsetting.Custom(c.Name) {
				continue
			}
			c.Value = ""
			c.Local = false
		}

		if err := n.configure(c.Name, c.Value, c.Local); err != nil {
			return err
		}
	}
	return nil
}

// styled returns a value and the type with which to send it as text.
func (n *session) styled(v storage.SQLValue, t types.Type) (storage.SQLValue, types.Type) {
	if n.databaseIsPostgreSQL() || !t.Is(types.Bytea) && (!t.IsArray() || !t.Element().Is(types.Bytea)) {
		v, t = pgsetting.Restyle(v, t, n.settings)
	}
	return v, t.In(n.zone())
}

// followsDateStyle reports whether DateStyle affects how a type is read.
func (n *session) followsDateStyle(t types.Type) bool {
	return n.databaseIsPostgreSQL() && (t.IsMoment() || t.Element().IsMoment())
}

// monthFirst prepares a client's text to be read as a type, as DateStyle says.
func (n *session) monthFirst(text string, t types.Type) string {
	if n.followsDateStyle(t) {
		return pgsetting.MonthFirst(text, n.settings)
	}
	return text
}

// checkDates refuses a definition whose dates would be read otherwise later.
func (n *session) checkDates(tree *syntax.Tree) (err error) {
	for _, t := range tree.Tokens {
		if err == nil && t.Kind == syntax.String && n.databaseIsPostgreSQL() {
			err = pgsetting.CheckDefinition(t.Value(), n.settings)
		}
	}
	return err
}

// decodeParam reads a parameter as the session's settings say.
func (n *session) decodeParam(data []byte, t types.Type, format int16) (storage.SQLValue, error) {
	if data != nil && format == formatText && !t.IsText() && n.settings["datestyle"] != "" {
		data = []byte(n.monthFirst(string(data), t))
	}
	return decode(data, t.In(n.zone()), format)
}

// announced are the settings whose changes a client is told of, besides the time zone.
var announced = []string{"application_name", "client_encoding", "DateStyle", "IntervalStyle"}

// announcedValue returns the value of one of the announced settings.
func (n *session) announcedValue(name string) string {
	settings, key := n.settings, strings.ToLower(name)
	if !n.databaseIsPostgreSQL() && key != "application_name" && settings[key] != "iso_8601" {
		settings = nil // it is ignored
	}
	value, _ := pgsetting.Value(settings, key)
	return value
}

// announce tells the client of changed settings (ParameterStatus).
func (n *session) announce() {
	n.reportZone()
	if !n.changed {
		return
	}

	n.changed = false
	for _, name := range announced {
		if value := n.announcedValue(name); value != n.told[name] {
			n.told[name] = value
			n.send(&pgproto3.ParameterStatus{Name: name, Value: value})
		}
	}
}

// limitIdling ends the session unless its client sends a message within idle_session_timeout or
// idle_in_transaction_session_timeout.
func (n *session) limitIdling(status byte) {
	name := "idle_in_transaction_session_timeout"
	if status == 'I' {
		name = "idle_session_timeout"
	}
	if value := n.settings[name]; n.databaseIsPostgreSQL() && value != "" && value != "0" {
		limit, _ := pgsetting.Duration(value) // it was checked when it was set
		n.idling = time.AfterFunc(limit, func() { n.askToEnd("terminating connection due to " + name) })
	}
}
