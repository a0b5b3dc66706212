package pgwire

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"trivet/internal/pgsql/pgsetting"
	"trivet/pgsql"
	"trivet/pgsql/bind"
	"trivet/pgsql/syntax"
	"trivet/pgsql/types"
	"trivet/storage"
)

func (s *statement) isCommand() bool {
	switch s.Verb {
	case "SET", "SHOW", "RESET", "DISCARD", "DEALLOCATE", "LISTEN", "UNLISTEN", "NOTIFY", "LOCK",
		"CHECKPOINT", "DECLARE", "FETCH", "MOVE", "CLOSE", "PREPARE", "COPY":
		return true
	}
	return s.altersIsolation()
}

// runCommand runs a utility statement and returns its command tag.
func (n *session) runCommand(ctx context.Context, s *statement, out *stream) (tag string, err error) {
	if len(s.Text) > syntax.MaxSize {
		return "", syntax.ErrTooLong
	}

	if n.databaseIsPostgreSQL() {
		if err := cmp.Or(n.in(ctx).checkAborted(s), s.Err()); err != nil {
			return "", err
		}
	}

	tokens := s.Tokens()[1:]
	switch s.Verb {
	case "ALTER":
		return "ALTER DATABASE", n.in(ctx).alterIsolation(tokens)
	case "SHOW":
		err = n.show(ctx, tokens, out)
	case "SET":
		if n.databaseIsPostgreSQL() && len(tokens) > 0 && tokens[0].Is("CONSTRAINTS") {
			return "SET CONSTRAINTS", n.setConstraints(ctx, tokens)
		}
		if n.databaseIsPostgreSQL() && slices.ContainsFunc(tokens, namesPath) {
			n.in(ctx).outdated() // the schema may be new
		}
		err = n.set(tokens)
	case "RESET":
		err = n.reset(tokens)
	case "COPY":
		count, err := n.copy(ctx, s)
		return "COPY " + strconv.FormatInt(count, 10), err
	case "DECLARE":
		return "DECLARE CURSOR", n.declare(ctx, s)
	case "FETCH", "MOVE":
		count, err := n.fetch(ctx, s, out)
		return s.Verb + " " + strconv.FormatInt(count, 10), err
	case "CLOSE":
		return "CLOSE CURSOR", n.closeCursor(s)
	case "PREPARE":
		err = n.prepareSQL(ctx, s)
	case "DISCARD":
		return n.discard(ctx, tokens)
	case "DEALLOCATE":
		n.deallocate(tokens)
	case "LISTEN", "UNLISTEN", "NOTIFY":
		err = n.runChannelCommand(ctx, s.Verb, tokens)
	case "LOCK":
		if onlyReads(tokens) {
			return "LOCK TABLE", n.in(ctx).lockToRead(tokens)
		}
		return "LOCK TABLE", n.in(ctx).lockTables(tokens)
	}
	return s.Verb, err
}

var discardable = syntax.NewKeywords("PLANS SEQUENCES TEMP TEMPORARY")

// discard runs DISCARD. Only ALL resets settings and releases locks and cursors.
func (n *session) discard(ctx context.Context, tokens []syntax.Token) (tag string, err error) {
	switch {
	case len(tokens) == 1 && discardable.Has(tokens[0].Text):
		return "DISCARD " + strings.ToUpper(tokens[0].Text), n.in(ctx).discardState(tokens[0])
	case len(tokens) != 1 || !tokens[0].Is("ALL"):
		return "", pgsql.Errorf("42601", "write DISCARD ALL, PLANS, SEQUENCES or TEMP")
	}

	clear(n.statements)
	n.closePortals()
	n.dropCursors(true)
	n.settings = n.began
	n.changed = true
	n.listener.channels = nil
	n.executor.unlock(true, false)

	if n.sql.Status() == 'I' {
		n.executor.keys = foreignKeys{}
	}
	return "DISCARD ALL", n.in(ctx).discardState(tokens[0])
}

// nowaitTimeout is how long NOWAIT waits: the leader must be asked, and may be writing a commit.
const nowaitTimeout = 500 * time.Millisecond

// timeLimit returns how long a statement waits for a lock, or 0 if the session sets no limit.
func (n *session) timeLimit(nowait bool) time.Duration {
	if nowait && n.executor.locksRows() {
		return time.Nanosecond // row locks are known without asking
	} else if nowait {
		return nowaitTimeout
	}

	limit, _ := timeout(n.settings["lock_timeout"]) // an invalid value means no limit
	return limit
}

// columns returns the result columns of a utility statement, or nil.
func (n *session) columns(s *statement) []bind.Column {
	tokens := s.Tokens()
	if s.Verb == "SHOW" {
		return n.showColumns(settingName(tokens[1:]))
	}
	if c := n.cursors[n.objectName(tokens[len(tokens)-1])]; s.Verb == "FETCH" && c != nil {
		return c.columns
	}
	return nil
}

func (n *session) deallocate(tokens []syntax.Token) {
	for _, t := range tokens {
		if t.Is("ALL") {
			clear(n.statements)
			return
		}
		delete(n.statements, n.objectName(t))
	}
}

// reset runs RESET name or RESET ALL.
func (n *session) reset(tokens []syntax.Token) error {
	named := settingName(tokens)
	named = cmp.Or(spelledSettings[named], named)
	all := named == "all" || named == ""
	if _, known := n.setting(named); n.databaseIsPostgreSQL() && !all && !known && !pgsetting.Custom(named) {
		return pgsetting.Unknown(named)
	}

	selected := func(name string) bool {
		return name == named || all && !(n.databaseIsPostgreSQL() && lasting.Has(name))
	}

	n.settings, n.outside = n.withDefault(n.settings, selected), n.withDefault(n.outside, selected)
	n.changed = true
	return nil
}

// defaults holds the settings that clients read without having set them.
var defaults = map[string]string{
	"transaction_isolation": "serializable", "default_transaction_isolation": "serializable",
	"transaction_read_only": "off", "default_transaction_read_only": "off", "search_path": "public",
	"statement_timeout": "0", "lock_timeout": "0", "max_identifier_length": "63",
	"max_index_keys": "32", "bytea_output": "hex", "lc_collate": "C", "lc_ctype": "C",
	"extra_float_digits": "1", "client_min_messages": "notice", "server_version_num": "150000",
	"trivet.consistency": "session", "trivet.dialect": string(pgsql.Mixed), "in_hot_standby": "off",
}

func (n *session) allSettings() map[string]string {
	all := maps.Clone(defaults)
	if n.databaseIsPostgreSQL() {
		for name := range pgsetting.Defaults() {
			all[name], _ = pgsetting.Value(n.settings, name)
		}
	}

	maps.Copy(all, n.shownSettings())
	n.showIsolation(all)
	if declared := n.executor.declared; declared == pgsql.PostgreSQL || declared == pgsql.SQLite {
		all["trivet.dialect"] = string(declared)
	}

	for name, value := range n.reported() {
		delete(all, strings.ToLower(name))
		all[name] = value
	}
	return all
}

// setting returns the value of a setting.
func (n *session) setting(name string) (string, bool) {
	for known, value := range n.allSettings() {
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
func (n *session) showColumns(name string) (columns []bind.Column) {
	names := []string{name}
	if name == "all" && n.databaseIsPostgreSQL() {
		names = []string{"name", "setting", "description"}
	} else if name == "all" {
		names = []string{"setting"}
	}

	for _, name := range names {
		columns = append(columns, bind.Column{Name: name, Type: types.Of(types.Text)})
	}
	return columns
}

func (n *session) show(ctx context.Context, tokens []syntax.Token, out *stream) error {
	name := settingName(tokens)
	value, ok := n.setting(name)
	if name == repeatableRead {
		on, err := n.in(ctx).declaresSnapshots()
		if err != nil {
			return err
		}
		value = map[bool]string{true: "snapshot", false: "serializable"}[on]
		ok = true
	}

	columns := n.showColumns(name)
	rows := [][]storage.SQLValue{{value}}
	if name == "all" {
		all := n.allSettings()
		rows = nil
		for _, name := range slices.Sorted(maps.Keys(all)) {
			rows = append(rows, []storage.SQLValue{name, all[name], ""}[:len(columns)])
		}
	} else if !ok {
		return pgsql.Errorf("42704", "unrecognized configuration parameter %q", name)
	}

	err := out.begin(columns)
	for i := 0; err == nil && i < len(rows); i++ {
		err = out.row(rows[i])
	}
	return err
}

// set runs SET name = value. Settings without an effect here are accepted too, because clients set
// PostgreSQL's parameters.
func (n *session) set(tokens []syntax.Token) error {
	local := len(tokens) > 0 && tokens[0].Is("LOCAL")
	if local || len(tokens) > 0 && tokens[0].Is("SESSION") {
		tokens = tokens[1:]
	}

	if len(tokens) > 0 && (tokens[0].Is("TRANSACTION") || tokens[0].Is("CHARACTERISTICS")) {
		return n.setAccess(tokens, tokens[0].Is("TRANSACTION"))
	}

	var name, value strings.Builder
	into := &name
	if len(tokens) > 2 && tokens[0].Is("TIME") && tokens[1].Is("ZONE") {
		name.WriteString("timezone")
		into = &value
		tokens = tokens[2:]
	} else if n.databaseIsPostgreSQL() {
		return n.setExactly(tokens, local)
	} else if len(tokens) == 2 && settingWords[strings.ToUpper(tokens[0].Text)] != "" {
		return n.checkIgnored(settingWords[strings.ToUpper(tokens[0].Text)], tokens[1].Value())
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

	return n.configure(name.String(), value.String(), local)
}

// configure changes a setting. A local change lasts until the transaction ends.
func (n *session) configure(name, value string, local bool) (err error) {
	key := strings.ToLower(name)
	if key == "timezone" {
		if value, err = n.zoneSetting(value); err != nil {
			return err
		}
	}

	if !n.databaseIsPostgreSQL() && (key == "" || value == "" || len(key) > 64 || len(value) > 1024) {
		return nil // SET CONSTRAINTS …
	}
	if _, known := defaults[key]; !known && n.settings[key] == "" && len(n.settings) > pgsetting.MaxCount {
		return tooMany("settings")
	}
	if value, err = n.checked(key, value); err != nil {
		return err
	}
	if err := n.executor.checkIsolation(key, value); err != nil {
		return err
	}

	if key == "trivet.consistency" {
		if n.sql.Status() != 'I' {
			return &storage.SQLError{State: "25001", Message: "the consistency cannot be changed in a transaction"}
		}

		sql, err := n.openSQL(storage.Consistency(value))
		if err != nil {
			return err
		}

		sql.SetAbortOnError()
		n.sql.Close()
		n.sql = sql
		n.executor.drawn = drawn{}
	}

	if err := checkSetting(key, value); err != nil {
		return err
	}

	if local {
		if n.sql.Status() == 'I' {
			n.notice("25P01", "SET LOCAL can only be used in transaction blocks")
			return nil
		}

		if n.outside == nil {
			n.outside = n.settings
		}
		if _, known := n.outside[key]; !known && n.databaseIsPostgreSQL() && pgsetting.Custom(key) {
			n.outside = with(n.outside, key, "") // its name stays known
		}
	} else if n.outside != nil {
		n.outside = with(n.outside, key, value)
	}

	n.settings = with(n.settings, key, value)
	n.changed = true
	return nil
}

func checkSetting(name, value string) (err error) {
	dialects := []pgsql.Dialect{"", pgsql.Mixed, pgsql.PostgreSQL, pgsql.SQLite}
	if name == "statement_timeout" {
		_, err = timeout(value)
	} else if name == "trivet.dialect" && !slices.Contains(dialects, pgsql.Dialect(value)) {
		err = pgsql.Errorf("22023", "trivet.dialect is mixed, postgresql or sqlite, not %.40q",
			value)
	}
	return err
}

// timeout reads statement_timeout: milliseconds, or a number with a unit; 0: none.
func timeout(text string) (time.Duration, error) {
	if text == "" {
		return 0, nil
	}

	limit, ok := pgsetting.Duration(text)
	if !ok {
		return 0, &storage.SQLError{State: "22023", Message: fmt.Sprintf("invalid value for parameter \"statement_timeout\": %.40q", text), Hint: "use a number of milliseconds, or a unit as in 5s"}
	}
	return limit, nil
}
