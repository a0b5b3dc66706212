package sqlfunc

import (
	"maps"
	"slices"
	"strings"

	"trivet/internal/pgsql/pgsetting"
	"trivet/pgsql"
	"trivet/pgsql/builtin"
	"trivet/pgsql/schema"
	"trivet/pgsql/types"
)

var settings = map[string]Function{
	"current_setting": {Signature: "text bool? -> text", Kind: Volatile, Body: currentSetting},
	"set_config":      {Signature: "text text bool => text", Kind: Volatile, Body: setConfig},
	"notify":          {Signature: "text text => text", Kind: Writing, Body: notify},
}

// Setting returns the value of a parameter, which the running statement may have changed.
func Setting(c Connection, name string) (value string, known bool) {
	for _, change := range c.Report().Settings {
		if change.Name == name {
			return change.Value, true
		}
	}
	return pgsetting.Value(c.Context().Settings, name)
}

// currentSettings returns the session's settings with the changes of the running statement.
func currentSettings(c Connection) map[string]string {
	if len(c.Report().Settings) == 0 {
		return c.Context().Settings
	}

	all := map[string]string{}
	maps.Copy(all, c.Context().Settings)
	for _, change := range c.Report().Settings {
		all[change.Name] = change.Value
	}
	return all
}

// OnPath returns a schema with the search path of the running statement.
func OnPath(c Connection, s *schema.Schema) *schema.Schema {
	path, _ := Setting(c, "search_path")
	return s.OnPath(path, c.Context().Settings[pgsetting.User])
}

// Override changes a parameter until restore is called.
func (r *Report) Override(name, value string) (restore func()) {
	named := func(c pgsetting.Change) bool { return c.Name == name }
	var before []pgsetting.Change
	if i := slices.IndexFunc(r.Settings, named); i >= 0 {
		before = append(before, r.Settings[i])
	}
	r.Settings = append(slices.DeleteFunc(r.Settings, named), pgsetting.Change{Name: name, Value: value})
	return func() { r.Settings = append(slices.DeleteFunc(r.Settings, named), before...) }
}

// CurrentSchema is the name by which current_setting returns the first existing schema of the search path,
// or "". Earlier releases would fail on a function of its own, but return NULL for an unknown name.
const CurrentSchema = "trivet.current_schema"

func currentSetting(c Connection, a builtin.Args) any {
	if a.Text(0) == CurrentSchema {
		return schemaOf(c).Path.Current()
	}

	value, known := Setting(c, strings.ToLower(a.Text(0)))
	if known {
		return value
	} else if a.Int(1) == 0 {
		pgsql.Abort(pgsetting.Unknown(a.Text(0)))
	}
	return nil
}

func setConfig(c Connection, a builtin.Args) any {
	if a.At(0) == nil {
		pgsql.Abort(pgsql.Errorf("22004", "SET requires parameter name"))
	}
	name, value := strings.ToLower(a.Text(0)), a.Text(1)
	if a.At(1) == nil {
		value, _ = pgsetting.Value(nil, name)
	}
	value = pgsql.Must(pgsetting.Check(name, value, c.Context().Settings[pgsetting.User]))
	// The session must not refuse the change once the statement has committed.
	if name == "timezone" {
		pgsql.Must(types.NamedZone(value))
	} else if strings.HasPrefix(name, "trivet.") {
		pgsql.Abort(pgsql.Unsupported("set_config() of "+name, "use SET"))
	}
	r := c.Report()
	r.Settings = slices.DeleteFunc(r.Settings, func(c pgsetting.Change) bool { return c.Name == name })
	if len(r.Settings)+len(c.Context().Settings) > pgsetting.MaxCount {
		pgsql.Abort(pgsql.Errorf("54000", "this connection holds too many settings"))
	}
	r.Settings = append(r.Settings, pgsetting.Change{Name: name, Value: value, Local: a.Int(2) != 0})
	return value
}
