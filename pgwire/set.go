package pgwire

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"trivet/internal/pgsql/pgsetting"
	"trivet/pgsql"
	"trivet/pgsql/bind"
	"trivet/pgsql/syntax"
	"trivet/pgsql/types"
	"trivet/storage"
	"trivet/storage/database"
)

// reset runs RESET name or RESET ALL.
func (s *session) reset(tokens []syntax.Token) error {
	named := settingName(tokens)
	named = cmp.Or(spelledSettings[named], named)
	all := named == "all" || named == ""
	if _, known := s.setting(named); s.databaseIsPostgreSQL() && !all && !known && !pgsetting.Custom(named) {
		return pgsetting.Unknown(named)
	}

	selected := func(name string) bool {
		return name == named || all && !(s.databaseIsPostgreSQL() && keptByResetAll.Has(name))
	}

	s.settings = s.withDefault(s.settings, selected)
	s.outerSettings = s.withDefault(s.outerSettings, selected)
	s.settingsChanged = true
	return s.followConsistency()
}

// defaults holds the settings that clients read without having set them.
var defaults = map[string]string{
	"transaction_isolation": "serializable", "default_transaction_isolation": "serializable",
	"transaction_read_only": "off", "default_transaction_read_only": "off", "search_path": "public",
	"statement_timeout": "0", "lock_timeout": "0", "max_identifier_length": "63",
	"max_index_keys": "32", "bytea_output": "hex", "lc_collate": "C", "lc_ctype": "C",
	"extra_float_digits": "1", "client_min_messages": "notice", "server_version_num": "150000",
	"trivet.consistency": "linearizable", "trivet.dialect": string(pgsql.Mixed), "in_hot_standby": "off",
}

// allSettings returns all settings as SHOW reports them: the defaults, overridden by the session's values
// and then by those that the server fixes.
func (s *session) allSettings() map[string]string {
	all := maps.Clone(defaults)
	if s.databaseIsPostgreSQL() {
		for name := range pgsetting.Defaults() {
			all[name], _ = pgsetting.Value(s.settings, name)
		}
	}

	maps.Copy(all, s.shownSettings())
	s.showIsolation(all)
	if declared := s.executor.databaseDialect; declared == pgsql.PostgreSQL || declared == pgsql.SQLite {
		all["trivet.dialect"] = string(declared)
	}

	for name, value := range s.reportedSettings() {
		delete(all, strings.ToLower(name))
		all[name] = value
	}
	return all
}

// setting returns the value of a setting.
func (s *session) setting(name string) (string, bool) {
	for known, value := range s.allSettings() {
		if strings.EqualFold(known, name) {
			return value, true
		}
	}
	return "", false
}

// settingName returns the lower-case name of the setting that tokens spell.
func settingName(tokens []syntax.Token) string {
	var name strings.Builder
	for _, t := range tokens {
		name.WriteString(strings.ToLower(t.Value()))
	}
	return strings.Replace(name.String(), "isolationlevel", "_isolation", 1)
}

// showColumns returns the result columns of SHOW name.
func (s *session) showColumns(name string) (columns []bind.Column) {
	names := []string{name}
	if name == "all" && s.databaseIsPostgreSQL() {
		names = []string{"name", "setting", "description"}
	} else if name == "all" {
		names = []string{"setting"}
	}

	for _, name := range names {
		columns = append(columns, bind.Column{Name: name, Type: types.Of(types.Text)})
	}
	return columns
}

func (s *session) show(ctx context.Context, tokens []syntax.Token, out *stream) error {
	name := settingName(tokens)
	value, ok := s.setting(name)
	if name == repeatableRead {
		on, err := s.executorFor(ctx).declaresSnapshots()
		if err != nil {
			return err
		}
		value = "serializable"
		if on {
			value = "snapshot"
		}
		ok = true
	}

	columns := s.showColumns(name)
	rows := [][]storage.SQLValue{{value}}
	if name == "all" {
		all := s.allSettings()
		rows = nil
		for _, name := range slices.Sorted(maps.Keys(all)) {
			rows = append(rows, []storage.SQLValue{name, all[name], ""}[:len(columns)])
		}
	} else if !ok {
		return pgsql.Errorf("42704", "unrecognized configuration parameter %q", name)
	}

	if err := out.begin(columns); err != nil {
		return err
	}
	for _, row := range rows {
		if err := out.row(row); err != nil {
			return err
		}
	}
	return nil
}

// set runs SET name = value. Settings without an effect here are accepted too, because clients set
// PostgreSQL's parameters.
func (s *session) set(tokens []syntax.Token) error {
	local := len(tokens) > 0 && tokens[0].Is("LOCAL")
	if local || len(tokens) > 0 && tokens[0].Is("SESSION") {
		tokens = tokens[1:]
	}

	if len(tokens) > 0 && (tokens[0].Is("TRANSACTION") || tokens[0].Is("CHARACTERISTICS")) {
		return s.setAccess(tokens, tokens[0].Is("TRANSACTION"))
	}

	var name, value strings.Builder
	into := &name
	if len(tokens) > 2 && tokens[0].Is("TIME") && tokens[1].Is("ZONE") {
		name.WriteString("timezone")
		into = &value
		tokens = tokens[2:]
	} else if s.databaseIsPostgreSQL() {
		return s.setPostgreSQL(tokens, local)
	} else if len(tokens) == 2 && settingWords[strings.ToUpper(tokens[0].Text)] != "" {
		return s.checkIgnored(settingWords[strings.ToUpper(tokens[0].Text)], tokens[1].Value())
	}

	for _, t := range tokens {
		if into == &name && (t.Text == "=" || t.Is("TO")) {
			into = &value
			continue
		}
		if into == &value && value.Len() > 0 {
			value.WriteByte(' ')
		}
		into.WriteString(t.Value())
	}

	return s.configure(name.String(), value.String(), local)
}

// configure changes a setting. A local change lasts until the transaction ends.
func (s *session) configure(name, value string, local bool) (err error) {
	key := strings.ToLower(name)
	if key == "timezone" {
		if value, err = s.zoneSetting(value); err != nil {
			return err
		}
	}

	if !s.databaseIsPostgreSQL() && (key == "" || value == "" || len(key) > 64 || len(value) > 1024) {
		return nil // SET CONSTRAINTS …
	}
	if _, known := defaults[key]; !known && s.settings[key] == "" && len(s.settings) > pgsetting.MaxCount {
		return tooMany("settings")
	}
	if value, err = s.validateSetting(key, value); err != nil {
		return err
	}
	if err := s.executor.checkIsolation(key, value); err != nil {
		return err
	}

	if key == consistencySetting {
		if err := s.setConsistency(value); err != nil {
			return err
		}
	}

	if err := checkSetting(key, value); err != nil {
		return err
	}

	if local {
		if s.sql.Status() == database.TxIdle {
			s.notice("25P01", "SET LOCAL can only be used in transaction blocks")
			return nil
		}

		if s.outerSettings == nil {
			s.outerSettings = s.settings
		}
		if _, known := s.outerSettings[key]; !known && s.databaseIsPostgreSQL() && pgsetting.Custom(key) {
			s.outerSettings = with(s.outerSettings, key, "") // its name stays known
		}
	} else if s.outerSettings != nil {
		s.outerSettings = with(s.outerSettings, key, value)
	}

	s.settings = with(s.settings, key, value)
	s.settingsChanged = true
	return nil
}

// checkSetting refuses an invalid statement_timeout or trivet.dialect, and accepts all other settings.
func checkSetting(name, value string) (err error) {
	dialects := []pgsql.Dialect{"", pgsql.Mixed, pgsql.PostgreSQL, pgsql.SQLite}
	if name == "statement_timeout" {
		_, err = parseTimeout(value)
	} else if name == "trivet.dialect" && !slices.Contains(dialects, pgsql.Dialect(value)) {
		err = pgsql.Errorf("22023", "trivet.dialect is mixed, postgresql or sqlite, not %.40q",
			value)
	}
	return err
}

// parseTimeout reads statement_timeout: milliseconds, or a number with a unit; 0: none.
func parseTimeout(text string) (time.Duration, error) {
	if text == "" {
		return 0, nil
	}

	limit, ok := pgsetting.Duration(text)
	if !ok {
		return 0, &storage.SQLError{State: "22023", Message: fmt.Sprintf("invalid value for parameter \"statement_timeout\": %.40q", text), Hint: "use a number of milliseconds, or a unit as in 5s"}
	}
	return limit, nil
}
