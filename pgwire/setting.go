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
	"trivet/internal/storage/importtrial"
	"trivet/pgsql"
	"trivet/pgsql/syntax"
	"trivet/pgsql/types"
	"trivet/storage"
	"trivet/storage/database"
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
func (s *session) adoptSettings() (err error) {
	s.user = cmp.Or(s.identity.Address, s.user) // or another spelling of the login would pass a test of current_user
	s.setConstants()

	checked := map[string]string{pgsetting.User: s.user, pgsetting.Database: s.databaseAlias(),
		"is_superuser": s.reportedSettings()["is_superuser"], pgsetting.Version: s.server.cfg.Version}
	for name, value := range s.settings {
		switch {
		case startupWords.Has(name), strings.HasPrefix(name, "_pq_."):
		case name == "timezone":
			checked[name], err = s.zoneSetting(value)
		default:
			checked[name], err = pgsetting.Check(name, value, s.user)
		}

		if err != nil {
			return err
		}
	}
	s.settings = checked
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

// setPostgreSQL runs SET name = value.
func (s *session) setPostgreSQL(tokens []syntax.Token, local bool) error {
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
		value, _ := pgsetting.Value(s.initialSettings, name)
		return s.configure(name, value, local)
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

	return s.configure(name, value.String(), local)
}

// validateSetting returns the value to store for a setting, or an error if the session refuses it.
func (s *session) validateSetting(name, value string) (string, error) {
	if name == mailview.DialectSetting && s.database == storage.MailDatabase && value != s.initialSettings[name] {
		return "", &pgsql.Error{State: "55P02", Message: name + " cannot be changed in a session",
			Hint: "connect with options=-c" + name + "=" + value}
	}

	if name == "trivet.dialect" {
		return value, s.checkDialect(value)
	}
	if s.databaseIsPostgreSQL() && name != importtrial.Setting {
		return pgsetting.Check(name, value, s.user)
	}
	if name == "intervalstyle" {
		value = strings.ToLower(value)
	}
	return value, s.checkIgnored(name, value)
}

// keptByResetAll are the settings that RESET ALL leaves alone.
var keptByResetAll = syntax.NewKeywords("role transaction_isolation transaction_read_only transaction_deferrable")

// withDefault returns settings in which those that reset selects have their initial values.
func (s *session) withDefault(settings map[string]string, reset func(string) bool) map[string]string {
	settings = maps.Clone(settings)
	for name := range settings {
		switch began, ok := s.initialSettings[name]; {
		case !reset(name):
		case ok:
			settings[name] = began
		case s.databaseIsPostgreSQL() && pgsetting.Custom(name):
			settings[name] = ""
		default:
			delete(settings, name)
		}
	}
	return settings
}

// applySettings applies the calls of set_config in a statement that has succeeded.
func (s *session) applySettings(r *sqlfunc.Report) error {
	if s.confined && len(r.Settings) > 0 {
		return effectError("set_config")
	}

	for _, c := range r.Settings {
		if c.Local && s.sql.Status() == database.TxIdle { // its transaction has ended with the statement
			if _, set := s.settings[c.Name]; set || !pgsetting.Custom(c.Name) {
				continue
			}
			c.Value = ""
			c.Local = false
		}

		if err := s.configure(c.Name, c.Value, c.Local); err != nil {
			return err
		}
	}
	return nil
}

// styled returns a value and the type with which to send it as text.
func (s *session) styled(v storage.SQLValue, t types.Type) (storage.SQLValue, types.Type) {
	if s.databaseIsPostgreSQL() || !t.Is(types.Bytea) && (!t.IsArray() || !t.Element().Is(types.Bytea)) {
		v, t = pgsetting.Restyle(v, t, s.settings)
	}
	return v, t.In(s.zone())
}

// followsDateStyle reports whether DateStyle affects how a type is read.
func (s *session) followsDateStyle(t types.Type) bool {
	return s.databaseIsPostgreSQL() && (t.IsMoment() || t.Element().IsMoment())
}

// monthFirst prepares a client's text to be read as a type, as DateStyle says.
func (s *session) monthFirst(text string, t types.Type) string {
	if s.followsDateStyle(t) {
		return pgsetting.MonthFirst(text, s.settings)
	}
	return text
}

// checkDates refuses a definition whose dates would be read otherwise later.
func (s *session) checkDates(tree *syntax.Tree) (err error) {
	for _, t := range tree.Tokens {
		if err == nil && t.Kind == syntax.String && s.databaseIsPostgreSQL() {
			err = pgsetting.CheckDefinition(t.Value(), s.settings)
		}
	}
	return err
}

// decodeParam reads a parameter as the session's settings say.
func (s *session) decodeParam(data []byte, t types.Type, format int16) (storage.SQLValue, error) {
	if data != nil && format == formatText && !t.IsText() && s.settings["datestyle"] != "" {
		data = []byte(s.monthFirst(string(data), t))
	}
	return decode(data, t.In(s.zone()), format)
}

// announcedSettings are the settings whose changes a client is told of, besides the time zone.
var announcedSettings = []string{"application_name", "client_encoding", "DateStyle", "IntervalStyle"}

// announcedValue returns the value of one of the announced settings.
func (s *session) announcedValue(name string) string {
	settings, key := s.settings, strings.ToLower(name)
	if !s.databaseIsPostgreSQL() && key != "application_name" && settings[key] != "iso_8601" {
		settings = nil // it is ignored
	}
	value, _ := pgsetting.Value(settings, key)
	return value
}

// announce tells the client of changed settings (ParameterStatus).
func (s *session) announce() {
	s.reportZone()
	if !s.settingsChanged {
		return
	}

	s.settingsChanged = false
	for _, name := range announcedSettings {
		if value := s.announcedValue(name); value != s.sentSettings[name] {
			s.sentSettings[name] = value
			s.send(&pgproto3.ParameterStatus{Name: name, Value: value})
		}
	}
}

// limitIdling ends the session unless its client sends a message within idle_session_timeout or
// idle_in_transaction_session_timeout.
func (s *session) limitIdling(status byte) {
	name := "idle_in_transaction_session_timeout"
	if status == 'I' {
		name = "idle_session_timeout"
	}
	if value := s.settings[name]; s.databaseIsPostgreSQL() && value != "" && value != "0" {
		limit, _ := pgsetting.Duration(value) // it was checked when it was set
		s.idleTimer = time.AfterFunc(limit, func() { s.askToEnd("terminating connection due to " + name) })
	}
}
